/* consul_names.h: a compact, sorted list of key names, and the reader that
 * fills it from the JSON of a `?keys` answer while that arrives.
 *
 *   answer, piece by piece --> names_feed --> [keep?] --> names
 *
 * A name takes its own bytes and 24 more. */
#ifndef KV_CONSUL_NAMES_H
#define KV_CONSUL_NAMES_H

#include "store/base/slice.h"
#include "store/base/status.h"

/* An empty list is all zeros. */
struct consul_names {
	uint8_t *bytes;
	size_t n_bytes;
	size_t bytes_cap;
	struct consul_name {
		uint64_t index; /* of the key's last change; 0: not known */
		size_t start;	/* where the name begins in `bytes` */
		size_t len;
	} *names;
	size_t n;
	size_t names_cap;
};

static inline struct slice names_text(const struct consul_names *x,
				      const struct consul_name *name)
{
	/* `bytes` is NULL when all names are empty. */
	return name->len == 0 ? (struct slice){0}
			      : slice_of(x->bytes + name->start, name->len);
}

static inline struct slice names_at(const struct consul_names *x, size_t i)
{
	return names_text(x, &x->names[i]);
}

bool names_add(struct consul_names *x, struct slice name,
	       uint64_t index) KV_MUSTCHECK;
/* Sorts the names bytewise and removes duplicates. */
void names_sort(struct consul_names *x);
/* Frees the room that was reserved for more names: up to half of the memory. */
void names_trim(struct consul_names *x);
/* Returns the position of the first name >= key. */
size_t names_find(const struct consul_names *x, struct slice key);
/* Finds a prefix that covers the names from number `from` on and few others,
 * for one request that reads them all. Returns how many names it covers from
 * there: at least 1, at most `most`. Up to an eighth as many names before
 * `from` may have the prefix, too. *common is the length of the prefix, which
 * is that of name number `from`: at least `least` bytes. PRE: all names have
 * their first `least` bytes in common. */
size_t names_run(const struct consul_names *x, size_t from, size_t most,
		 size_t least, size_t *common);
void names_free(struct consul_names *x);

/* A list with a longer name is broken: no server takes one. */
#define NAMES_LONGEST ((size_t)16 << 20)

/* Decides whether a name is kept. */
typedef bool (*names_keep)(const void *ctx, struct slice name);

struct names_reader {
	struct consul_names *out;
	names_keep keep;
	const void *ctx;
	/* Consul writes an invalid byte as the escape of U+FFFD, and the
	 * character itself unescaped. Read the escape as STORE_GARBLED_BYTE. */
	bool flags_garbled;
	/* private */
	int state;
	int digits;    /* of \uXXXX, still to come */
	uint32_t code; /* the value of \uXXXX as far as it was read */
	uint32_t high; /* a high surrogate whose low one has not come yet */
	size_t
	    start; /* where the name that is being read begins in out->bytes */
	int status;
};

/* Reads the next piece of the answer. An error ends the reading: KV_BROKEN (not
 * a JSON array of strings) or KV_NO_MEMORY. */
int names_feed(struct names_reader *r, const uint8_t *p, size_t n);
/* Call it after the last piece. KV_BROKEN: the array has no end. */
int names_end(struct names_reader *r);

#endif /* KV_CONSUL_NAMES_H */

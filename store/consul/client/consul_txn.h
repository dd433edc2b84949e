/* consul_txn.h: writes the bodies of /v1/txn, which carry many operations, and
 * reads the answers. Pure, no I/O.
 *
 * The operation `check-index` is used as a probe: it is sent with the index
 * that a key is believed to have. When the key has another one, the error names
 * it; other errors say that the key is missing or may not be read. No value
 * travels. */
#ifndef KV_CONSUL_TXN_H
#define KV_CONSUL_TXN_H

#include "store/base/status.h"
#include "store/consul/client/consul_buf.h"

/* No key ever has this index. */
#define TXN_NO_INDEX ((uint64_t)1 << 62)

struct txn_op {
	const char *verb;
	struct slice key;
	bool has_value;
	struct slice value;
	uint64_t flags;
	uint64_t index; /* ModifyIndex to compare with; 0 counts, too */
	bool has_index;
	const char *session; /* NULL: none */
};

void txn_begin(struct consul_buf *b);
void txn_add(struct consul_buf *b, const struct txn_op *op);
void txn_end(struct consul_buf *b);

/* What the error of an operation means. */
enum txn_trouble {
	TXN_MISSING, /* the key does not exist, and the token may read it */
	/* The key has another index: `index`, or 0 when the text does not say.
	 */
	TXN_OTHER,
	TXN_DENIED,
	TXN_HELD,	/* another session holds the key, or none does */
	TXN_NO_SESSION, /* the session does not exist */
	TXN_DELAYED,	/* the key's last session was lost moments ago */
	TXN_STRANGE
};

struct txn_entry {
	struct slice key;
	struct slice value;
	uint64_t flags;
	uint64_t index;	      /* ModifyIndex */
	uint64_t created;     /* CreateIndex */
	struct slice session; /* that holds the key; empty: none */
	bool was_locked;      /* a session has held it at some time */
};

struct txn_error {
	size_t op;
	enum txn_trouble trouble;
	uint64_t index;
	struct slice text;
};

/* An answer: results or errors, never both. All of it is in the arena. */
struct txn_answer {
	struct txn_entry *entries;
	size_t n_entries;
	struct txn_error *errors;
	size_t n_errors;
};

/* Reads the answer to a transaction. KV_BROKEN: it is not one; KV_NO_MEMORY. */
int txn_parse(struct arena *a, struct slice body, struct txn_answer *out,
	      struct kv_err *err) KV_MUSTCHECK;

/* Reads the answer to `?recurse`, which is all pairs below a prefix, into
 * out->entries. Errors as above. */
int txn_parse_pairs(struct arena *a, struct slice body, struct txn_answer *out,
		    struct kv_err *err) KV_MUSTCHECK;

/* Tells what an error's text means. *index is set for TXN_OTHER. */
enum txn_trouble txn_trouble(struct slice text, uint64_t *index);

#endif /* KV_CONSUL_TXN_H */

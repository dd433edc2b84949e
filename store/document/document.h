/* document.h: turns the text of one file into keys and values. It reads no
 * files, and may be used on any thread. */
#ifndef KV_DOCUMENT_H
#define KV_DOCUMENT_H

#include "store/base/slice.h"
#include "store/base/status.h"

/* The largest configuration file. Exports have no limit. */
#define DOCUMENT_TEXT_MAX ((size_t)64 << 20)

enum document_format {
	/* Configuration files, which are expanded */
	DOCUMENT_YAML,
	DOCUMENT_JSON,
	DOCUMENT_PROPERTIES,
	DOCUMENT_ENV,
	/* Exports */
	DOCUMENT_CONSUL,
	DOCUMENT_ETCD,
	DOCUMENT_KVMIRROR,
	DOCUMENT_CONSUL_API,
	DOCUMENT_ETCD_V2
};

/* How YAML and JSON are expanded: the option `lists`. */
enum document_lists { DOCUMENT_LISTS_JSON, DOCUMENT_LISTS_NUMBERED };

/* What a top-level name such as "/a" means in a configuration file. */
enum document_names {
	DOCUMENT_NAMES_RELATIVE, /* "//a", as for a nested name */
	DOCUMENT_NAMES_FULL	 /* "/a", because the file is a whole store */
};

struct document_pair {
	/* In a configuration file: "/db/host", or empty if the whole file is
	 * one list. In an export: the name as the file has it, never
	 * empty. In kvmirror's, it is "." or begins with '/'. */
	struct slice key;
	struct slice value;
	struct slice attrs; /* kvmirror's; of a backend that is not named */
	uint64_t flags;	    /* Consul's */
	uint32_t line;	    /* from 1 */
	bool leased;	    /* it has a lease, a TTL or a session */
	bool unreadable; /* kvmirror's: as in store_pair; there is no value */
};

/* Fill it with zeros before the first use. */
struct document {
	struct arena arena;
	struct document_pair *pairs; /* sorted by key, and distinct */
	size_t n, cap;
	/* For document_warn() */
	enum document_format format;
	struct slice *empty_maps; /* the paths of those that gave no key */
	size_t n_empty_maps, cap_empty_maps;
	/* A directory of a v2 dump that may not be recursive; or empty. */
	struct slice maybe_unlisted;
};

static inline bool document_is_export(enum document_format format)
{
	return format >= DOCUMENT_CONSUL;
}

static inline bool document_is_from_consul(enum document_format format)
{
	return format == DOCUMENT_CONSUL || format == DOCUMENT_CONSUL_API;
}

/* Parses `text`, which is not needed afterwards. KV_BAD_ARGUMENT: the text is
 * invalid, empty, or beyond a limit; the error reads "line 3: ...".
 * KV_NO_MEMORY. After an error, the document is empty. */
int document_parse(enum document_format format, enum document_lists lists,
		   enum document_names names, struct slice text,
		   struct document *out, struct kv_err *err) KV_MUSTCHECK;

/* The format that a file's name or path shows, if any. The file may still turn
 * out to be an export. */
bool document_named(struct slice name, enum document_format *format);

/* Chooses the format of a file by its text and its name, which may be NULL.
 * KV_BAD_ARGUMENT: that is not possible, or the text is invalid. KV_NO_MEMORY.
 */
int document_guess(const char *name, enum document_lists lists,
		   struct slice text, enum document_format *format,
		   struct kv_err *err) KV_MUSTCHECK;

/* Logs what the document has lost among the names that begin with `tree`. */
void document_warn(const struct document *d, const char *file,
		   struct slice tree);

/* NULL: there is no such key. */
const struct document_pair *document_find(const struct document *d,
					  struct slice key);

void document_free(struct document *d);

#endif /* KV_DOCUMENT_H */

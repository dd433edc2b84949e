/* keys.h: the keys that a URI selects from a document. The calls run on the
 * store's worker. */
#ifndef KV_FILE_KEYS_H
#define KV_FILE_KEYS_H

#include "store/document/document.h"
#include "store/internal/export.h"
#include "store/relist.h"

struct file_keys {
	/* Set by the owner */
	const struct store *store;
	char *tree; /* see store_tree_prefix() */
	size_t tree_n;
	bool is_raw;	 /* `tree` is the option raw_prefix */
	bool has_format; /* otherwise each text's format is guessed */
	enum document_format format;
	enum document_lists lists;
	export_check_fn *check; /* see store_check_exports(); or NULL */
	char *target;

	struct document document;
};

/* Replaces the document. After an error there is none. */
int file_keys_parse(struct file_keys *k, struct slice text,
		    struct kv_err *err) KV_MUSTCHECK;

/* See `list` and `read` of struct relist_backend. */
int file_keys_list(const struct file_keys *k, struct relist_listing *out,
		   struct kv_err *err) KV_MUSTCHECK;
int file_keys_read(const struct file_keys *k, struct store_pair *pair,
		   bool names_only, struct arena *a,
		   struct kv_err *err) KV_MUSTCHECK;

/* The answer to store_scan.unslashed. NULL: memory is out. */
struct store_page *file_keys_unslashed(const struct file_keys *k) KV_MUSTCHECK;

#endif /* KV_FILE_KEYS_H */

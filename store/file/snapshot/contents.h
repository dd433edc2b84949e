/* contents.h: the keys and the history that a URI selects from etcd's database
 * file. The first call checks the whole file. The calls run on the store's
 * worker. */
#ifndef KV_SNAPSHOT_CONTENTS_H
#define KV_SNAPSHOT_CONTENTS_H

#include "store/file/snapshot/database.h"
#include "store/file/snapshot/index.h"
#include "store/internal/past.h"

struct contents {
	/* Set by the owner */
	const struct store *store;
	int fd;
	char *tree; /* see store_tree_prefix() */
	size_t tree_n;
	bool is_raw; /* `tree` is the option raw_prefix */
	/* To show. If it is 0, the first call sets it to the newest. */
	uint64_t revision;

	enum { CONTENTS_UNREAD, CONTENTS_CHECKED, CONTENTS_INDEXED } stage;
	struct database database;
	struct past_span span;
	struct index keys;
	struct index unslashed; /* see store_scan.unslashed */
	/* The last event of a page of the history. */
	struct record_place listed;
	uint8_t *key, *record; /* scratch space */
	size_t key_cap, record_cap;
};

/* These fill in the request, and return the status of req->err. A file that is
 * damaged gives KV_BROKEN with KV_TAG_DOCUMENT. */
int contents_scan(struct contents *c, struct store_scan *req) KV_MUSTCHECK;
int contents_history(struct contents *c,
		     struct store_history *req) KV_MUSTCHECK;

/* Frees everything but what the owner has set. */
void contents_free(struct contents *c);

/* ---- between contents.c, scan.c and history.c ---- */

/* Checks the file, if that has not been done, and indexes it if that is asked.
 */
int contents_load(struct contents *c, bool with_index,
		  struct kv_err *err) KV_MUSTCHECK;
/* Sets *key to the key of a stored name; empty if the URI leaves it out. It is
 * valid until the next call. */
int contents_key_of(struct contents *c, struct slice name, struct slice *key,
		    struct kv_err *err) KV_MUSTCHECK;
/* Ends a call with status `rv`: makes sure that the file is the one that was
 * checked, and names it in an error. */
int contents_finish(struct contents *c, int rv,
		    struct kv_err *err) KV_MUSTCHECK;
int contents_no_memory(struct kv_err *err);

#endif /* KV_SNAPSHOT_CONTENTS_H */

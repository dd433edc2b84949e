/* scratch.h: temporary tables, which are not part of the state file. */
#ifndef KV_STATE_SCRATCH_H
#define KV_STATE_SCRATCH_H

#include "state/state.h"

/* ---- the backlog
 *
 * The changes that arrive while a scan runs: the newest one of each key. It is
 * a temporary table, which SQLite keeps on disk when it is large, and which is
 * gone after state_close. */

struct state_backlog {
	struct slice key; /* the target's key */
	struct slice source_key;
	struct slice value;
	struct slice attrs; /* what the backend keeps beside the value */
	uint64_t index;
	/* Shows that the key was created again: see batch_item.created. The
	 * table keeps the greatest of all changes of the key. */
	uint64_t created;
	bool is_delete;
	/* No watch has reported it. Such a put has no value: its key is to be
	 * read again. */
	bool inferred;
	bool unreadable; /* the source does not tell the value */
	/* The source's key is leased (lease.h): put it with a lease; for a
	 * delete, the lease's end is its reason. */
	bool leased;
	struct key_lease lease;
	bool lacks_acl; /* `attrs` were made without reading the ACL */
};

int state_backlog_put(struct state *st, int64_t route,
		      const struct state_backlog *d, size_t n,
		      struct kv_err *err) KV_MUSTCHECK;
/* Reads the first rows in the order of (index, key): at least one, at most
 * `limit`, and about `max_bytes`. */
int state_backlog_page(struct state *st, int64_t route, size_t limit,
		       size_t max_bytes, struct arena *arena,
		       struct state_backlog **rows, size_t *n,
		       struct kv_err *err) KV_MUSTCHECK;
/* The same for the changes that the source has reported (not those that are
 * inferred) of keys between "/" and `below`. */
int state_backlog_passed(struct state *st, int64_t route, struct slice below,
			 size_t limit, size_t max_bytes, struct arena *arena,
			 struct state_backlog **rows, size_t *n,
			 struct kv_err *err) KV_MUSTCHECK;
/* Removes the rows whose index is not later than the given one. */
int state_backlog_drop(struct state *st, int64_t route,
		       const struct state_backlog *d, size_t n,
		       struct kv_err *err) KV_MUSTCHECK;
int state_backlog_clear(struct state *st, int64_t route,
			struct kv_err *err) KV_MUSTCHECK;

/* ---- sorted pairs
 *
 * For a source whose keys are in another order after mapping. It is a temporary
 * table like the backlog. */

struct state_sorted {
	struct slice key; /* the rows are in bytewise order of this key */
	struct slice source_key;
	struct slice value;
	struct slice attrs;
	uint64_t index;
	struct slice rest; /* whatever else the caller knows of the pair */
};

int state_sort_put(struct state *st, int64_t route,
		   const struct state_sorted *rows, size_t n,
		   struct kv_err *err) KV_MUSTCHECK;
/* Reads the rows behind the key `after` (empty: from the start) into the arena:
 * at least one, at most `limit`, and about `max_bytes`. *n == 0: there are no
 * more. */
int state_sort_page(struct state *st, int64_t route, struct slice after,
		    size_t limit, size_t max_bytes, struct arena *arena,
		    struct state_sorted **rows, size_t *n,
		    struct kv_err *err) KV_MUSTCHECK;
int state_sort_clear(struct state *st, int64_t route,
		     struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_SCRATCH_H */

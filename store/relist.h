/* relist.h: scans and watches for a store without a history, by listing it and
 * comparing the listings. store/dir is built on it.
 *
 *   the backend                      relist
 *   list: all keys and versions -->  a sorted table of keys  --> relist_scan
 *   read: one key               -->  with versions, indexes  --> relist_changes
 *   relist_moved, relist_wrote  -->  and recent deletes
 *
 * Indexes. A key gets a new index when it is seen with another version, or is
 * missing. That index is above all earlier ones of this store object, whatever
 * the versions are and whatever the clock does. All changes that one listing
 * finds have the same index, and a watch returns them as one transaction.
 *
 * Nothing is saved, so a new store object cannot know what changed before its
 * first listing, and gives every key a new index. Indexes follow the clock
 * (microseconds since 1970), so they normally grow across restarts as well, but
 * nothing depends on that: caps.local_indexes tells users not to compare the
 * indexes of two store objects. Versions do outlast a restart.
 *
 * Deletes are always inferred, and announced with `relisted`. The table keeps
 * the latest ones. A watch that resumes from an earlier index finds its deletes
 * by comparing with store_known; without that list it gets KV_HISTORY_LOST.
 *
 * Cost. All pages of a scan and all watches share one listing. Scans of named
 * keys and writes need none. The table takes about 90 bytes for each key plus
 * the key itself, and twice that during a listing. Values are not kept.
 *
 * To use it, make a `struct relist *` the first member of the backend's impl,
 * set it with relist_open(), and put RELIST_OPS into the backend's table.
 *
 * All keys here are relative to the prefix: "/a/b", or STORE_PREFIX_KEY. Call
 * all functions on the loop thread, except relist_add().
 */
#ifndef KV_RELIST_H
#define KV_RELIST_H

#include "store/base/worker.h"
#include "store/store_ops.h"

struct relist;
struct relist_listing;

/* What the backend supplies. The first three functions run on the worker's
 * thread. They return KV_OK, or an error with its text in `err`. An error fails
 * the scans and ends the watches that wait for the result; it never deletes a
 * key.
 *
 * A version must change whenever the value does, must not be all zeros, and
 * should stay the same across restarts. Versions need no order, but one with
 * the same `b` and a smaller `a` means that the store was restored from a
 * backup. If in doubt, let `b` change with every write. */
struct relist_backend {
	/* Calls relist_add() for every key, in any order. `watched`: a watch is
	 * open, so the backend must call relist_moved() for whatever changes
	 * after it was listed. A new watch always causes a listing. */
	int (*list)(struct store *st, struct relist_listing *out, bool watched,
		    struct kv_err *err);
	/* Optional. Called before each series of `read` calls. */
	int (*begin_reads)(struct store *st, struct kv_err *err);
	/* Reads pair->key. Sets pair->version and, unless `names_only`, the
	 * value that belongs to this version, in the arena. Or it sets only
	 * pair->unreadable. KV_KEY_NOT_FOUND: there is no such key. */
	int (*read)(struct store *st, struct store_pair *pair, bool names_only,
		    struct arena *a, struct kv_err *err);

	/* Optional, for versions that can change although the value does not.
	 * A key then keeps its index for as long as this returns the same
	 * number. It only computes, and may be called on any thread. */
	uint64_t (*digest)(struct store_version version);
	/* Optional. Called on the loop thread before scans and watches see a
	 * listing. `list` does not run meanwhile. False: memory is out. */
	bool (*listed)(struct store *st);

	/* After relist_moved(), a listing waits until nothing has moved for
	 * quiet_ms, but no longer than patience_ms. Until then, a listing
	 * during which something moves is discarded. */
	uint32_t quiet_ms;
	uint32_t patience_ms;
	/* While a watch is open, list at least this often; 0: never. */
	uint32_t rescan_ms;
	/* See store_origin. It must not change while keys come and go. */
	char identity[STORE_IDENTITY_MAX];
};

/* Call this in `open`, after filling in st->caps: it sets those that describe
 * scans and watches. `backend` is copied. The worker is the backend's, and its
 * writes must run there, too. NULL: memory is out. */
struct relist *relist_open(struct store *st, struct worker *worker,
			   const struct relist_backend *backend) KV_MUSTCHECK;
/* Call this when the worker has closed (see worker_close). NULL is allowed. */
void relist_free(struct relist *r);

/* For `list`: adds a key, which is copied. With a version of all zeros, the key
 * is unreadable, and nothing is known about the keys below it: none of them
 * counts as deleted. If a key is added twice, one of the two counts. False:
 * memory is out; return KV_NO_MEMORY. */
bool relist_add(struct relist_listing *l, struct slice key,
		struct store_version version) KV_MUSTCHECK;

/* Something may have changed. This is cheap, and a false alarm is harmless. */
void relist_moved(struct relist *r);

/* Call this in the `done` of a write's job, before store_done(). Every
 * operation must have its status, and a put that was done its version. Sets the
 * operations' indexes and req->origin. origin.epoch is always 1. */
void relist_wrote(struct relist *r, struct store_write *req);

/* The members of struct store_ops. */
#define RELIST_WATCH_SIZE sizeof(void *)
#define RELIST_OPS                                            \
	.watch_size = RELIST_WATCH_SIZE, .scan = relist_scan, \
	.changes = relist_changes, .wanted = relist_wanted,   \
	.confirm = relist_confirm, .unwatch = relist_unwatch, \
	.local_indexes = true
int relist_scan(struct store *st, struct store_scan *req);
int relist_changes(struct store_watch *w, struct store_next *req);
void relist_wanted(struct store_watch *w);
bool relist_confirm(struct store_watch *w);
void relist_unwatch(struct store_watch *w);
/* Ends a scan or a `changes` request at once, and ignores other requests. Call
 * it from the backend's `cancel`, or use it as that. */
void relist_cancel(struct store *st, struct store_req *req);

#endif /* KV_RELIST_H */

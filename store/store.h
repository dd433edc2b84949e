/* store.h: one interface to any key-value store. This header is for code that
 * uses a store. To write a backend, read store_ops.h as well.
 *
 * The calls are those of the libkv family, made asynchronous and resumable:
 *
 *   libkv/lainlet call      here
 *   register, open          store_register, store_open (by URI scheme)
 *   create_endpoints        store_create_endpoints (uri.h)
 *   normalize               store_normalize        (uri.h)
 *   get                     store_get
 *   get_tree                store_get_tree (paged)
 *   put, delete             store_put, store_delete (one key or recursive)
 *   exists, list            store_exists, store_list
 *   watch, watch_tree       store_watch_open + store_watch_next (pull)
 *   atomic_put/_delete      store_atomic_put, store_atomic_delete
 *   lock, unlock            store_lock, store_unlock
 *   close                   store_close
 *   put with a TTL          store_lease, then store_put with `leased`
 *
 * Requests. Every asynchronous call takes a request struct and follows the same
 * rules:
 *   - The caller owns the struct. Fill it with zeros, set the fields marked
 *     [in] and the callback `cb`, then make the call. Do not change the struct
 *     or anything it points to until the callback.
 *   - If the call returns an error (a KV_ code), the callback is never called,
 *     and req->err says why. If it returns KV_OK, the callback runs exactly
 *     once, on the loop thread, after the call has returned to the loop.
 *   - store_cancel() asks a request to end early. The callback still runs: with
 *     KV_CANCELED, or with the real result if the request finished first. A
 *     write that may have reached the server ends with KV_UNKNOWN_OUTCOME.
 *   - store_close() cancels all requests in this way, waits for their
 *     callbacks, then frees the store.
 *   - In the callback, the caller owns the struct again. It may be freed or
 *     used for another call.
 *
 * Keys are bytes. They are relative to the store's prefix and begin with '/'.
 * The key exactly at the prefix is not part of the tree (see STORE_PREFIX_KEY).
 * A directory is written like a key, `/a` or `/a/`; "" and "/" are the whole
 * tree. A directory holds whole segments: `/a` holds `/a/b`, but not `/ab`.
 *
 * An index is a position in the history of the whole store. The larger of two
 * indexes is the later one. Nothing else can be concluded from an index.
 *
 * This header includes the rest of the interface. libkv's calls also use the
 * types of the first two of these; the others can be read when they are needed.
 *
 *   pair.h      a key with its value, version and attrs
 *   scan.h      reading pairs page by page
 *   write.h     many guarded operations in one write; fences
 *   resume.h    resuming a watch, and how far it has got
 *   caps.h      what a backend can do, and its limits
 *   lease.h     keys that end with their owner
 *   place.h     which tree a URI names, and whether two trees overlap
 *   mirror.h    what a mirror asks about its two stores
 *   counters.h  ZooKeeper's counters of sequential names
 *
 * To read past values, include history.h as well.
 */
#ifndef KV_STORE_H
#define KV_STORE_H

#include "store/caps.h"
#include "store/counters.h"
#include "store/lease.h"
#include "store/mirror.h"
#include "store/pair.h"
#include "store/place.h"
#include "store/request.h"
#include "store/resume.h"
#include "store/scan.h"
#include "store/uri.h"
#include "store/write.h"

struct store;
struct store_watch;
struct store_ops;

/* ---- opening ------------------------------------------------------------- */

/* The backends that a program knows. Fill it with zeros, then call
 * store_register() for each. store_registry_free() does not affect open
 * stores. */
struct store_registry {
	const struct store_ops **ops;
	size_t n;
	size_t cap;
	struct share_table *shares; /* connections that its stores share */
};

/* Adds a backend with all its URI schemes. KV_BAD_ARGUMENT: another backend has
 * one of the schemes. KV_NO_MEMORY. */
int store_register(struct store_registry *r, const struct store_ops *ops,
		   struct kv_err *err) KV_MUSTCHECK;
void store_registry_free(struct store_registry *r);

/* Flags of store_open. Plain keys and values need only the first. */
enum store_flag {
	/* Create the file of an embedded store if it is missing. */
	STORE_CREATE = 1 << 0,
	/* Return and write attrs (see pair.h). Ignored by a backend that has
	 * none. */
	STORE_ATTRS = 1 << 1,
	/* Report which keys are leased. Ignored by a backend without leases. */
	STORE_LEASES = 1 << 2,
	/* A scan of the whole tree includes STORE_PREFIX_KEY. */
	STORE_PREFIX_VALUE = 1 << 3,
	/* With STORE_LEASES: a key that any session holds is reported as
	 * leased, even if it outlives the session (Consul's `release`). */
	STORE_HELD_IS_LEASED = 1 << 4,
	/* ZooKeeper: a znode with null data is a key even while it has
	 * children. */
	STORE_DIRECTORIES = 1 << 5,
	/* ZooKeeper: also show the keys that the options `data` and
	 * `ephemerals` leave out; see store_pair.hidden. */
	STORE_HIDDEN = 1 << 6,
	/* For copying changes back to the store that an application has left in
	 * a cutover: preserves what the application has set up there.
	 * Without STORE_ATTRS, the application's znodes
	 * with null data remain keys (hidden ones) while they have children,
	 * and its Consul keys keep their Flags. */
	STORE_WAY_BACK = 1 << 7,

	/* The rest is only for kvmirror itself. */

	/* In place of STORE_DIRECTORIES, if either end of a mirror has
	 * data=leaves or data=nonempty. No directory is a key then: it may
	 * stand for a znode with a value that the other end has left out. */
	STORE_SOME_DATA = 1 << 8,
	/* store_op.purge_from deletes only parents that kvmirror has made. */
	STORE_PURGES_OWN_PARENTS = 1 << 9,
	/* The caller predicts writes without sending them. */
	STORE_PREDICTS_WRITES = 1 << 10,
	/* A view of the past stays readable, even if writes prune it. */
	STORE_AS_SOURCE = 1 << 11,
	/* A file that this store creates accepts attributes. */
	STORE_AS_TARGET = 1 << 12,
	/* Attributes that are not kept are not reset to the defaults: a guarded
	 * put keeps the key's Flags, and a new znode inherits its ACL. */
	STORE_LEAVES_ATTRS = 1 << 13,
	/* With STORE_ATTRS, between two ZooKeepers: attrs may have ACLs. */
	STORE_COPIES_ACLS = 1 << 14,
	/* At most one of these says which attributes a backup keeps: see enum
	 * store_kept in internal/backup.h. */
	STORE_KEEPS_FLAGS = 1 << 15,
	STORE_KEEPS_ZNODES = 1 << 16,
	STORE_KEEPS_ACLS = 1 << 17,
	/* As acls=open in the URI, which the other end of a mirror has. */
	STORE_OPENS_ACLS = 1 << 18,
	/* Attrs may have an ACL, although the store does not copy those of all
	 * keys: after a scan `with_acls`, in an export, or in a put. */
	STORE_SHOWS_ACLS = 1 << 19,
	/* It has only kvmirror's own records. If a ZooKeeper hides a part of
	 * the ACL that they inherit, the rest and kvmirror's login are enough.
	 */
	STORE_FOR_RECORDS = 1 << 20,
	/* Consul: sends a token that no cluster has issued. It is accepted only
	 * if ACLs are off. PRE: the URI has no token. */
	STORE_TESTS_ACLS = 1 << 21,
	/* With STORE_LEASES, for a mirror that keeps leases:
	 *   - Files report leased keys too.
	 *   - A session that may not be read has an unknown TTL, and is no
	 * error.
	 *   - Keys without leases cost nothing extra. So a listing of names may
	 *     lack leases, and a put needs `unbind` to take a key off one. */
	STORE_MIRRORS_LEASES = 1 << 22,
	/* With STORE_LEASES: etcd looks up the TTL of each lease. */
	STORE_LEASE_TTLS = 1 << 23,
	/* Another mirror may copy from this target back to the source. */
	STORE_READ_BACK = 1 << 24
};

/* Opens the store that `uri` names. Free it with store_close(). This does not
 * wait for a server: if none can be reached, the first request fails.
 *
 * KV_BACKEND_NOT_SUPPORTED: unknown scheme (the text lists the known ones).
 * KV_BAD_ARGUMENT: the URI or one of its options is wrong. KV_KEY_NOT_FOUND:
 * the file of an embedded store is missing, and STORE_CREATE was not given.
 * KV_DENIED, KV_NO_MEMORY. */
int store_open(const struct store_registry *r, struct sched *s, const char *uri,
	       unsigned flags, struct store **out,
	       struct kv_err *err) KV_MUSTCHECK;

/* Cancels all requests, closes all watches, unlocks all locks and frees the
 * store. Then calls `closed`, which may be NULL. Call it once; the store
 * accepts no requests afterwards. */
void store_close(struct store *st, void (*closed)(void *ctx), void *ctx);

const struct uri *store_uri(const struct store *st);
struct sched *store_sched(const struct store *st);
/* The name of its backend, such as "etcd". */
const char *store_backend(const struct store *st);

/* Asks a request of any kind to end early (see "Requests" above). No
 * effect on a request that has ended. */
void store_cancel(struct store_req *req);

/* ---- one key ------------------------------------------------------------- */

/* A request about one key. The result `pair` is valid until the request is used
 * again or freed. Call store_single_free() when the result is no longer needed.
 */
struct store_single;
typedef void (*store_single_cb)(struct store_single *req);
struct store_single {
	struct store_req req;
	struct slice key;   /* [in] */
	struct slice value; /* [in] put */
	struct slice attrs; /* [in] put; see store_op */
	bool leased;	    /* [in] put: see store_op */
	/* [in] atomic calls: the pair as it was last read, or NULL */
	const struct store_pair *previous;
	bool recursive; /* [in] delete: the key and everything below it */
	/* [in] put, delete of one key: the lock that must still be held; see
	 * store_write */
	struct slice lock_key;
	uint64_t lock_token;
	store_single_cb cb;
	void *data;		/* the caller's */
	struct kv_err err;	/* out */
	bool found;		/* out: exists */
	struct store_pair pair; /* out: get, put, atomic_put. After a put it
				   has no value */
	uint64_t deleted;	/* out: delete: the number of deleted keys */
	struct store_origin origin; /* out */
	struct store_page *page;    /* private: the memory of `pair` */
	struct store_scan scan;	    /* private */
	struct store_write write;   /* private */
	struct store_op op;	    /* private */
};
/* Reads a key. KV_KEY_NOT_FOUND: it does not exist. KV_DENIED: the credentials
 * may not read it. */
int store_get(struct store *st, struct store_single *req) KV_MUSTCHECK;
/* Sets req->found. A missing key is not an error. KV_DENIED: the store does not
 * say whether the key exists. */
int store_exists(struct store *st, struct store_single *req) KV_MUSTCHECK;
/* Creates or overwrites a key. Missing parents are created. */
int store_put(struct store *st, struct store_single *req) KV_MUSTCHECK;
/* Deletes a key, or with `recursive` the key and everything below it.
 * KV_KEY_NOT_FOUND: there was nothing to delete. A recursive delete may take
 * several writes: keys that are written meanwhile may survive or be deleted. */
int store_delete(struct store *st, struct store_single *req) KV_MUSTCHECK;
/* Writes a key if it has not changed since `previous` was read.
 * KV_KEY_MODIFIED: it has changed or no longer exists. If `previous` is
 * NULL, creates the key; KV_KEY_EXISTS: it exists. */
int store_atomic_put(struct store *st, struct store_single *req) KV_MUSTCHECK;
/* Deletes a key if it has not changed since `previous` was read.
 * KV_PREVIOUS_NOT_SPECIFIED: `previous` is NULL. KV_KEY_NOT_FOUND: the key does
 * not exist. KV_KEY_MODIFIED: it has changed. */
int store_atomic_delete(struct store *st,
			struct store_single *req) KV_MUSTCHECK;
/* Frees the result of a request, but not the struct. The request must not be in
 * progress. */
void store_single_free(struct store_single *req);

/* ---- directories --------------------------------------------------------- */

/* Reads a page of the pairs below req->dir, like store_scan() in scan.h, but
 * the first page begins with the key `dir` itself, if it exists. (libkv's
 * get_tree.) KV_KEY_NOT_FOUND: there is neither the key nor anything below it.
 * The whole tree may be empty without an error. */
int store_get_tree(struct store *st, struct store_scan *req) KV_MUSTCHECK;

/* The names of all keys below `dir`, at any depth, without `dir` itself.
 * (libkv's list.) If `dir` is a key with nothing below it, the page is empty.
 * KV_KEY_NOT_FOUND: there is neither the key nor anything below it. */
int store_list(struct store *st, struct store_scan *req) KV_MUSTCHECK;

/* ---- watching ------------------------------------------------------------ */

/* What happened to a key. Names and values are those of libkv/lainlet. */
enum store_action {
	STORE_ERROR = -1,
	STORE_GET = 0,	  /* only in a watch of one key: its initial pair */
	STORE_SET = 1,	  /* a put; the key may or may not have existed */
	STORE_UPDATE = 2, /* a put to a key that existed */
	STORE_DELETE = 3,
	STORE_INIT = 4 /* the start of a watch: the index it continues from */
};

/* "error", "get", "set", "update", "delete", "init". */
const char *store_action_name(enum store_action action);

struct store_change {
	enum store_action action; /* GET, SET, UPDATE, DELETE */
	bool unreadable;	  /* with a SET: see store_pair */
	/* With a DELETE: the server did not report it. The key was missing when
	 * the backend read the tree again. It may have been deleted or lost. */
	bool inferred;
	bool tx_end; /* the last change of a transaction of the source */
	struct slice key;
	struct slice value;
	struct slice attrs; /* empty after a delete and without STORE_ATTRS */
	bool leased;	    /* see store_pair; false after a delete */
	struct key_lease lease; /* likewise */
	uint64_t index;
	struct store_version version; /* of the key after the change; 0 after
					 a delete */
	enum store_attr dropped;      /* see store_dropped */
	uint64_t acl_stamp;	      /* see store_pair */
	bool lacks_acl; /* likewise; a new znode comes with its ACL */
	/* The key is bound to a lease or session, whoever owns it. Unlike
	 * `leased`, this is set regardless of the flags of store_open. */
	bool any_lease;
	/* With a DELETE: a restore, rather than a client, may have removed the
	 * key. ZooKeeper sets this if a resumed watch finds that none of the
	 * known keys is left. */
	bool unwitnessed;
	/* With a put: the key was deleted and created again, and the watch has
	 * not reported that delete. Consul sets this. ZooKeeper shows it in
	 * version.b instead. */
	bool recreated;
};

/* The changes that one call of store_watch_next() returns. They are in the
 * order of their indexes, and no change is returned twice. A key may have
 * several changes in a batch. Do not modify a batch: several watches may share
 * it. */
struct store_batch {
	struct arena arena;
	/* This is the first batch of the watch. It has an origin and an index,
	 * and no changes. Exception: for a watch of one key it holds the
	 * current pair, as a GET, if the key exists. */
	bool init;
	struct store_change *changes;
	size_t n; /* 0: no changes, only a larger index */
	/* With this batch, all changes up to this index have been returned. To
	 * resume later, open a watch with `after` set to it. */
	uint64_t index;
	/* The last transaction (or the comparison with a tree that was read
	 * again) continues in the next batch. `index` is still the one from
	 * before it. */
	bool partial;
	/* Announces deletes, so that the caller can judge their number before
	 * the first one arrives. The backend has read the tree again, and found
	 * that `inferred_deletes` of its `known_keys` are missing. Only without
	 * caps.told_deletes. */
	bool relisted;
	/* Warns that the changes which begin with this batch may come from a
	 * restore: the backend has read the tree again, and no known key is as
	 * it was. It takes ten changed keys, or ten known keys of which more
	 * were changed than deleted. Only a store that can be restored while
	 * the watch runs (Consul) sets this. */
	bool rewritten;
	/* With `relisted` and STORE_HELD_IS_LEASED: ZooKeeper has lost all
	 * known keys, and got back only ephemeral znodes and their empty
	 * parents. */
	bool has_only_parents;
	uint64_t inferred_deletes;
	uint64_t known_keys;
	struct store_origin origin;
	/* A caller that has applied all batches so far knows every key that
	 * existed at `index`. Such a caller may set store_known.complete when
	 * it resumes from here. If false, a key may have existed at `index`
	 * that a later batch reports, with the value that it had then.
	 * store_ops.h (changes) says when a backend sets this. */
	bool settled;
	/* private to the store: see hub.h */
	unsigned refs;		   /* references beyond the first */
	struct store_batch *whole; /* this batch shares the changes of that
				      one */
	struct store_batch *later; /* the next batch in a hub's log */
};

/* Frees a batch. Call it on the loop thread. NULL is allowed. */
void store_batch_free(struct store_batch *batch);

struct store_watch_params {
	struct slice dir; /* watch this directory; "" is the whole tree */
	struct slice key; /* if not empty: watch this one key, ignore `dir` */
	/* Return the changes after this index. 0: from now on. */
	uint64_t after;
	/* NULL, or see resume.h. It must outlive the watch. */
	struct store_known *known;
	/* Optional. Reports the store's progress even while the watch is
	 * silent. The store asks its server for the latest index every two
	 * seconds, once for all watches that set this, and less often if the
	 * answers are slow. Each answer is passed on: everything that had
	 * happened by `asked_ms`, in the time of sched_now(), has an index up
	 * to `index`. */
	void (*asked)(void *ctx, uint64_t index, uint64_t asked_ms);
	/* With `asked`: called when store_watch_reached() has advanced without
	 * a batch. Neither callback may call any other store function. */
	void (*confirmed)(void *ctx);
	void *asked_ctx;
};

/* Creates a watch of a key or a directory. (libkv's watch and watch_tree.)
 * Sends nothing until the first store_watch_next(). The slices are copied.
 * Close the watch with store_watch_close(). Returns NULL if out of memory.
 *
 * Several watches of the same directory work independently. Where possible they
 * share one watch at the server: see hub.h. */
struct store_watch *
store_watch_open(struct store *st,
		 const struct store_watch_params *p) KV_MUSTCHECK;

/* Gets the next batch: the callback runs when there are changes, or when the
 * index has advanced. Call it again when you are ready for more. Until then the
 * backend buffers only a limited amount. A watch has one such request at a
 * time.
 *
 * After an error the watch has ended. Close it and open another one:
 *   KV_HISTORY_LOST   The server cannot report the changes after `after`: they
 *                     are too old, or it has a different history.
 *   KV_NOT_REACHABLE  The connection was lost, or there were more changes
 *                     between two calls than the store could buffer. Compare
 *                     the store's origin before you continue from the last
 *                     index.
 *   KV_DENIED, KV_CANCELED, KV_NO_MEMORY, KV_BROKEN */
struct store_next;
typedef void (*store_next_cb)(struct store_next *req);
struct store_next {
	struct store_req req;
	/* [in] 0, or an index of this store. As soon as everything up to this
	 * index has been returned, the callback runs, even if nothing has
	 * changed. If 0, the callback might not run while only keys outside the
	 * watch change. */
	uint64_t want;
	store_next_cb cb;
	void *data;	   /* the caller's */
	struct kv_err err; /* out */
	/* out, with KV_NOT_REACHABLE: the watch has reported nothing for a long
	 * time, although the store had changed. Only with
	 * store_watch_params.asked. */
	bool stalled;
	struct store_batch *batch; /* out: the callback must free it; NULL after
				      an error */
};
int store_watch_next(struct store_watch *w,
		     struct store_next *req) KV_MUSTCHECK;

/* Closes a watch. The caller must not use it afterwards. If a request is
 * waiting, its callback still runs, with KV_CANCELED.
 *
 * Watches end with their store: store_close() cancels their requests in the
 * same way, and frees the watches after the last callback. A watch may still be
 * closed in that callback, but not later. */
void store_watch_close(struct store_watch *w);

/* ---- locks --------------------------------------------------------------- */

/* A lock is named by a key, and has one holder at a time. The store renews a
 * lock until it is unlocked or lost, or until the store is closed, which
 * unlocks it. Without `at_key`, the key of that name is not touched, and may
 * hold data or not exist: the lock is stored below it (SQLite: in a separate
 * table). If another client deletes or overwrites the stored lock, it is lost,
 * and its holder is notified.
 *
 * A process may be paused for longer than its lock lasts, and continue without
 * knowing that it has lost the lock. Name the lock in each write that depends
 * on it (store_write.lock_key and lock_token). The server then refuses the
 * write if the lock is no longer held. */
struct store_lock_req;
struct lock_wait;
typedef void (*store_lock_cb)(struct store_lock_req *req);
struct store_lock_req {
	struct store_req req;
	struct slice key; /* [in] */
	/* [in] lock: describes the holder; others can read it */
	struct slice value;
	/* [in] lock: how long the lock lasts if it is not renewed; 0: 15 s. The
	 * minimum is 1 s. A backend may round it up. */
	uint32_t ttl_ms;
	bool try_only; /* [in] lock: if it is taken, fail immediately with
			  KV_CANNOT_LOCK */
	/* [in] lock: how long to wait while it is taken; 0: no limit. When the
	 * time is up, one last attempt is made. */
	uint32_t wait_ms;
	/* [in] lock: `value` can also be read at `key` while the lock is held,
	 * as in libkv. The key is created when the lock is taken, and deleted
	 * when it is released or expires. Do not write to it meanwhile. Holders
	 * with and without this flag exclude each other. */
	bool at_key;
	/* [in] lock: do not wait, but take the lock from its holder, ahead of
	 * those that wait for it. The holder loses it as if it had expired.
	 * Not with `at_key`; in ZooKeeper, not from such a holder either. */
	bool seize;
	/* [in] lock: all that depends on the lock is fenced, so it does no harm
	 * if it ends a little early. A server that ends locks late is then
	 * asked for less than ttl_ms: Consul for half, as it doubles the TTL,
	 * and ZooKeeper for a second less, as it rounds up to its tick. */
	bool fenced;
	/* [in] lock; or NULL. Called once if the lock is lost, or can no longer
	 * be confirmed as held. It runs on the loop thread after `cb`, and
	 * never after store_unlock() or store_close(). */
	void (*lost)(void *ctx, const struct kv_err *why);
	/* [in] lock; or NULL. Called just before `cb` and after each renewal:
	 * the lock is held at least until `until_ms` (in the time of
	 * sched_now()), unless another client breaks it. It must not call the
	 * store. */
	void (*kept)(void *ctx, uint64_t until_ms);
	void *lost_ctx; /* for `lost` and `kept` */
	store_lock_cb cb;
	void *data; /* the caller's */
	struct kv_err err;
	/* The fencing token. store_lock sets it; store_unlock needs it. Each
	 * holder of a lock gets a larger token than the holders before. */
	uint64_t token;
	struct lock_wait *wait;	  /* private */
	struct store_hold *hold;  /* private */
	struct sched_timer limit; /* private: of wait_ms */
	bool late;		  /* private: wait_ms has passed */
};

/* Acquires a lock. If another holder has it, waits until it is free, unless
 * `try_only` is set. `wait_ms` and store_cancel() end the wait.
 *
 * KV_CANNOT_LOCK: another holder has it (`try_only`, `wait_ms`), or this store
 * object does. KV_KEY_EXISTS, with `at_key`: the key holds data (ZooKeeper: or
 * has children), which is left as it is. KV_CALL_NOT_SUPPORTED: the backend has
 * no locks. Also the errors of a write. After KV_UNKNOWN_OUTCOME the lock may
 * stay taken, without a holder, for up to ttl_ms. */
int store_lock(struct store *st, struct store_lock_req *req) KV_MUSTCHECK;

/* Releases the lock that `key` and `token` name. KV_KEY_NOT_FOUND: this store
 * object does not hold it. After any other error the lock is no longer renewed,
 * and expires after its TTL. */
int store_unlock(struct store *st, struct store_lock_req *req) KV_MUSTCHECK;

#endif /* KV_STORE_H */

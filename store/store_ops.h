/* store_ops.h: what a backend implements. writing-a-backend.md shows how, step
 * by step. Code that only uses a store reads store.h.
 *
 *   user --> store.h --> store.c: checks --> a function of struct store_ops
 *   user <-- callback <-- store.c <-- store_done() <-- the backend
 *
 * What a backend can rely on:
 *   - Requests have been checked: keys begin with '/', are distinct, and are
 *     within the limits of st->caps.
 *   - A watch has at most one `changes` request at a time.
 *   - `cancel` is only called for requests that have not ended.
 *   - After `close` nothing else is called.
 *
 * What a backend must do:
 *   - If a function returns KV_OK for a request, call store_done() for it
 *     exactly once, on the loop thread. This may happen inside the function.
 *     Before it, set req->err and the fields marked `out`.
 *   - If a function returns an error, do not call store_done(). Say why in
 *     req->err.
 */
#ifndef KV_STORE_OPS_H
#define KV_STORE_OPS_H

#include "store/base/options.h"
#include "store/base/share.h"
#include "store/history.h"
#include "store/store.h"

struct export_keys;
struct roster;
struct slice_map;
struct store_acl_rules;
struct store_backup;
struct store_counter_listener;
struct store_files_visitor;
struct store_globs;
struct store_identify;
struct store_leases;
struct store_original;
struct store_peek;
struct store_revalidate;
struct store_space;

/* An open store. The library allocates it. */
struct store {
	const struct store_ops *ops;
	struct sched *sched;
	struct uri *uri;
	unsigned flags;		/* of store_open */
	struct store_caps caps; /* the backend fills this in `open` */
	void *impl;		/* the backend's: store_size bytes, zeroed */
	/* Server connections that the stores of one registry can share. */
	struct share_table *shares;
	struct store_fence *fence; /* see store_fence(); or NULL */
	/* Which of the URI's servers may be used; NULL if it has only one. */
	struct roster *roster;
	struct store_moment past; /* the backend sets it: see store_past() */
	bool keeps_history;	  /* the backend sets it */

	/* The backend sets these in both `check` and `open`. */
	bool has_flags; /* it is not Consul, but its attrs are Consul's Flags */
	bool is_stream; /* uri->path is standard input or a pipe */
	bool is_snapshot; /* it is a view even without the option `at` */
	/* NULL, or a static text that follows "URI can only be a source: ".
	 * Writes, and routes with this target, are then refused. */
	const char *only_source;

	/* Only for the backends of this library. The comments name headers in
	 * store/internal. */
	bool drops_extensions;			 /* files.h */
	bool wants_limits;			 /* limits.h */
	uint8_t logins;				 /* rights.h */
	uint32_t session_limit;			 /* session_limit.h */
	const struct slice_map *hiding_keys;	 /* unreadable.h */
	const struct store_acl_rules *acl_rules; /* acls.h; or NULL */

	/* private to store.c and its neighbours */
	struct store_measure *measure; /* or NULL */
	uint64_t measured_epoch;       /* the latest one that was measured */
	uint64_t answers;	       /* requests that have ended */
	struct list outstanding;       /* requests that have not */
	struct list watches;	       /* those of the users */
	struct list hubs;	       /* struct hub */
	size_t hub_batches;	       /* most batches in the log of a hub */
	struct list holds;	       /* struct store_hold: the locks */
	struct store_hold *lease;      /* the store's lease, or NULL */
	bool leasing;		       /* a store_lease is under way */
	uint64_t hold_ids;	       /* the last id given to a hold */
	void (*closed)(void *ctx);
	void *closed_ctx;
	struct sched_task close_task;
	uint8_t closing;
	struct store_question *question; /* see silence.c; or NULL */
	struct list question_link;
	void (*cancel)(struct store_req *req); /* for store_cancel() */
};

/* The lock that all writes of a store depend on. Stored keys include the prefix
 * of the store that holds the lock. */
struct store_fence {
	struct store_write_lock lock;
	/* The stored key that stands for the lock. Without ops->lock_dir: the
	 * stored key that the lock is named after. */
	struct slice record;
	char session[64]; /* see store_hold */
	/* private to store.c and its neighbours */
	struct slice tree;	/* what the stored keys of notes begin with */
	struct store_caps caps; /* what users see of the store's */
};

/* A lock that this store object holds, or its lease. store_hold.c calls `renew`
 * in time, and declares the hold lost if nothing has confirmed it for ttl_ms.
 */
struct store_hold {
	struct list link;
	struct store *store;
	uint64_t id;	  /* distinct within the store object */
	struct slice key; /* of the lock; empty: this is the lease */
	uint64_t token;
	uint32_t ttl_ms;
	bool at_key;	  /* see store_lock_req */
	uint64_t lease;	  /* the backend's: etcd lease id */
	char session[64]; /* the backend's: Consul session, znode */
	/* private to store.c and its neighbours */
	struct slice record; /* with ops->lock_dir: the key that stands for the
				lock */
	struct lock_guard *guard; /* watches that key; may be NULL */
	void (*lost)(void *ctx, const struct kv_err *why);
	void (*kept)(void *ctx, uint64_t until_ms);
	void *lost_ctx;
	struct sched_timer renew;
	struct sched_timer deadline;
	bool ending; /* being unlocked */
};

/* A watch at the backend. Users have a different handle (see hub.h), because
 * several of them may share one of these. */
struct store_watch {
	struct store *store;
	struct slice dir; /* "" or "/a", without a slash at the end */
	struct slice key; /* if not empty: watch only this key */
	uint64_t after;	  /* return the changes after this index; 0: from now */
	struct store_known *known; /* or NULL; see resume.h */
	/* 0, or an index for ops->confirm. */
	uint64_t confirm;
	void *impl; /* the backend's: watch_size bytes, zeroed */
	/* private to store.c and its neighbours */
	struct list link;
	struct store_next *next; /* the request that waits, or NULL */
	bool closing;
	bool ended; /* an error was returned */
};

/* The table of a backend. Functions marked "required" must be there; the others
 * may be NULL. */
struct store_ops {
	const char *name;	    /* "etcd" */
	const char *const *schemes; /* "etcd", "etcds", NULL */
	const struct option_row *options;
	const char *help; /* one line */
	size_t store_size;
	size_t watch_size;
	/* The backend has attrs (see pair.h). If false, store.c clears
	 * STORE_ATTRS in st->flags. Without that flag no put has attrs, and no
	 * result may have any. */
	bool has_attrs;
	/* Names of the options that choose what attrs contain, with a NULL at
	 * the end; or NULL. Both ends of a mirror must have the same values. */
	const char *const *attrs_options;
	/* Likewise the options that choose which keys the store shows. */
	const char *const *view_options;
	/* Keys of this backend can be leased, and with STORE_LEASES it reports
	 * which are. If false, store.c clears STORE_LEASES in st->flags. */
	bool has_leases;

	/* Required. Opens the store without waiting for a server. st->uri,
	 * sched, flags and impl are set, and the names and values of the URI's
	 * options have been checked. Fill in st->caps. After an error, leave
	 * nothing behind: `close` is not called. */
	int (*open)(struct store *st, struct kv_err *err);
	/* For store_name(): refuses a URI as `open` would, by the rules that
	 * hold on every machine. st->uri and impl are set. Log nothing, and
	 * leave nothing behind. NULL: `options` has all the rules. */
	int (*check)(struct store *st, struct kv_err *err);

	/* Required. Reads a page: see struct store_scan. `dir` is "" or "/a".
	 */
	int (*scan)(struct store *st, struct store_scan *req);
	/* `scan` supports store_scan.unslashed. */
	bool has_unslashed;

	/* Required. Returns the next batch of a watch, or waits for changes.
	 * The first batch has `init` set. Return it when no change after its
	 * index can be missed any more.
	 *
	 * Backends without caps.told_deletes may set batch->settled. (For the
	 * others store.c sets it.) Set it only if all of this is true:
	 *   - All changes up to batch->index have been returned.
	 *   - All later changes will be returned, even those that have been
	 *     returned already.
	 *   - w->known will not be used any more.
	 * If two watches of a directory are settled at the same index, store.c
	 * may close one of them and let the other serve both users. */
	int (*changes)(struct store_watch *w, struct store_next *req);

	/* w->next->want has changed while that request waits. NULL: the request
	 * goes on as it was. */
	void (*wanted)(struct store_watch *w);

	/* w->confirm was set while a request waits. Find out whether the watch
	 * has returned everything up to this index, and then call
	 * store_watch_confirmed(). Return changes as usual, but do not end the
	 * request if there are none. This is called again every few seconds
	 * while w->confirm is set.
	 *
	 * False: the watch is not silent, it reads what has changed or is being
	 * opened. If it is silent for long, and neither confirmed nor returns a
	 * change, store.c closes it, and its user opens another one. NULL: a
	 * silent watch looks as if it were behind when other keys of the store
	 * change. */
	bool (*confirm)(struct store_watch *w);

	/* Required. Ends a watch. It has no waiting request. store.c frees
	 * w->impl afterwards. */
	void (*unwatch)(struct store_watch *w);

	/* Required. See struct store_write. If req->lock.key is not empty, the
	 * write depends on that lock: see store_record_key(). If req->note_key
	 * is not empty, it also puts store_note_key(). With st->fence, st->caps
	 * has room for two more operations than the write has. */
	int (*write)(struct store *st, struct store_write *req);
	/* A put above caps.max_bytes is no transaction, so it cannot depend on
	 * a lock. */
	bool alone_is_bare;

	/* See store_room_behind(); `ahead` is under way. NULL: there is never
	 * room, and no write has `behind`. */
	uint32_t (*room_behind)(const struct store_write *ahead, bool deletes);
	/* store_turn() of this write, which is under way, has changed. NULL:
	 * the backend sends each write at once. */
	void (*turn)(struct store_write *req);

	/* Locks: `lock`, `unlock` and `renew`. Without the first two,
	 * store_lock fails with KV_CALL_NOT_SUPPORTED.
	 *
	 * lock: tries to get the lock. If it succeeds, set req->token and call
	 * store_lock_add() before store_done(). If another holder has the lock,
	 * fail with store_lock_taken(). store.c then watches `lock_dir` and
	 * tries again, unless lock_waits is set: then `lock` itself waits until
	 * the lock is free (if req->try_only is not set). With req->at_key,
	 * also create req->key so that it ends with the lock, or fail with
	 * store_lock_occupied(). With req->seize, never wait: remove the
	 * holder's lock, and take it.
	 *
	 * unlock: releases the lock req->hold. store.c frees the hold when the
	 * request has ended.
	 *
	 * renew: tells the server that the lock or lease is still in use. Comes
	 * after each third of ttl_ms, and more often if the last one was not
	 * confirmed. Report the result with store_hold_renewed() or
	 * store_hold_lost(). If that happens later, find the hold again with
	 * store_hold_by_id(), as it may have been freed. If the server does not
	 * answer, report nothing. */
	int (*lock)(struct store *st, struct store_lock_req *req);
	int (*unlock)(struct store *st, struct store_lock_req *req);
	void (*renew)(struct store *st, struct store_hold *hold);
	bool lock_waits;
	/* For backends that store a lock as a key: the directory for these
	 * keys, relative to the key that the lock is named after ("/_lock").
	 * Each time a lock is taken, its key there gets a name that was never
	 * used before, and the version of that key is the token. store.c then
	 * watches the key, and finds it for writes that depend on the lock
	 * (store_write.record). NULL: the backend does both itself. */
	const char *lock_dir;
	/* A lock or lease is lost, but the server may still have it: it was not
	 * confirmed within ttl_ms, or somebody overwrote its key. Clean up what
	 * is left at the server. After this call store.c notifies the holder
	 * and frees the hold. */
	void (*overdue)(struct store *st, struct store_hold *hold);

	/* Leases: both or none, and `renew` with them. They are only called if
	 * caps.leases is set.
	 *
	 * lease: takes over the lease that req->id names, or creates one if
	 * that is "" or does not exist any more. If it succeeds, set req->id
	 * and req->fresh and call store_lease_add() before store_done().
	 *
	 * lease_end: ends the lease st->lease. store.c frees it when the
	 * request has ended. */
	int (*lease)(struct store *st, struct store_lease_req *req);
	int (*lease_end)(struct store *st, struct store_lease_req *req);

	/* See struct store_counters; req->from is an open store of this
	 * backend. NULL: keys have no counters. */
	int (*counters)(struct store *st, struct store_counters *req);

	/* Required. Ends a request soon. store_done() must still come. A
	 * `changes` that waits must end at once. */
	void (*cancel)(struct store *st, struct store_req *req);

	/* Required. All requests have ended and all watches are closed. Release
	 * the locks in st->holds at the server, but not the lease st->lease,
	 * which ends when its time is over. (store.c frees the structs.) Free
	 * everything else, then call store_closed(), now or later. */
	void (*close)(struct store *st);

	/* Refuses names that this backend cannot store. Sizes are checked with
	 * st->caps. NULL: every name is good. */
	int (*check_key)(const struct store *st, struct slice key,
			 struct kv_err *err);

	/* Do two open stores of this backend use the same server or file? NULL:
	 * they do if they have an endpoint in common. */
	bool (*same_place)(const struct store *a, const struct store *b);
	/* For URIs with a file's path: do two paths mean the same file? It may
	 * not exist yet. NULL: they do if the texts are equal. */
	bool (*same_path)(const char *a, const char *b);
	/* For stores that are folders, one of which may be inside another: the
	 * folder that holds the keys of this URI and prefix, as a path from the
	 * root without links, and with a '/' at the end. It may not exist yet.
	 * Returns a new string, or NULL if memory is out. */
	char *(*tree_path)(const struct uri *u);
	/* Names of the options that choose one of several separate stores
	 * behind the same endpoint, with a NULL at the end; or NULL. If two
	 * URIs have different values for one of them, they name different
	 * stores. If one URI leaves it out, they may be the same. */
	const char *const *place_options;
	/* Likewise the options that choose different keys of the same store. */
	const char *const *tree_options;
	/* A URI must name a server. store_name() refuses one that does not,
	 * even if `check` cannot be called because a secret is missing. */
	bool has_servers;
	/* See store_caps. Here it is known without opening the store. */
	bool local_indexes;

	/* See struct store_history. NULL: the backend keeps no history. */
	int (*history)(struct store *st, struct store_history *req);

	/* Is a request waiting while the store loads its keys? That time then
	 * counts against no timeout. It also sets *percent. NULL: never. */
	bool (*is_loading)(const struct store *st, unsigned *percent);
	/* When a part of an answer last arrived, or 0. It is for a backend that
	 * needs many replies of its server for one request. May be NULL. */
	uint64_t (*progress_ms)(const struct store *st);

	/* The rest is only for the backends of this library. Each comment names
	 * the header in store/internal that describes the calls. */

	/* leases.h */
	int (*leases)(struct store *st, struct store_leases *req);
	bool shows_leases; /* it is a file, which knows what was leased */
	/* member.h */
	int (*identify)(struct store *st, struct store_identify *req);
	/* backup.h */
	int (*backup)(struct store *st, struct store_backup *req);
	int (*peek)(const struct store *st, struct store_peek *peek,
		    struct kv_err *err);
	unsigned kept; /* enum store_kept: what a backup keeps by default */
	/* It has STORE_PREFIX_KEY also without a prefix; see prefix_key.h. */
	bool has_prefix_slot;
	/* export.h */
	bool (*check_exports)(struct store *st,
			      int (*check)(const struct export_keys *keys,
					   const char *target,
					   struct kv_err *err),
			      const char *target);
	bool (*is_export)(const struct store *st);
	/* revalidate.h */
	int (*revalidate)(struct store *st, struct store_revalidate *req);
	/* space.h */
	int (*space)(struct store *st, struct store_space *req);
	uint64_t most_in_subtree; /* subtree.h */
	/* unreadable.h */
	const char *(*why_unreadable)(const struct store *st, struct slice key);
	const char *(*why_hiding)(const struct store *st);
	/* acls.h */
	void (*take_acls_from)(struct store *copy,
			       struct store_original original);
	struct store_node (*prefix_node)(const struct store *st);
	const char *(*why_acl_is_unfit)(const struct store *st,
					struct slice attrs);
	bool (*acl_is_copy)(const struct store *st, struct slice attrs,
			    struct slice original);
	/* source.h */
	void (*listen_to_counters)(struct store *st,
				   struct store_counter_listener *l);
	/* files.h. The first is only called if st->drops_extensions is set. */
	bool (*exclude_files)(struct store *st, struct store_globs globs);
	int (*find_excluded_file)(const struct store *st, struct slice key,
				  int which, char path[SLICE_PRINT_MAX]);
	void (*visit_excluded_files)(const struct store *st,
				     struct store_files_visitor visitor);
};

/* Kinds of requests (req->kind), for `cancel`. */
enum {
	STORE_REQ_SCAN = 1,
	STORE_REQ_WRITE,
	STORE_REQ_NEXT,
	STORE_REQ_LOCK,
	STORE_REQ_SINGLE,
	STORE_REQ_LEASE,
	STORE_REQ_COUNTERS,
	STORE_REQ_HISTORY,
	STORE_REQ_IDENTIFY,
	STORE_REQ_BACKUP,
	STORE_REQ_REVALIDATE,
	STORE_REQ_LEASES,
	STORE_REQ_SPACE
};

/* The error text, after "BACKEND: ", of a write that was not sent because the
 * connection of its `epoch` is lost. */
#define STORE_EPOCH_OVER                                                 \
	"the connection was lost after the keys were read; nothing was " \
	"written"

/* Ends a request. Its err and out fields are set. */
void store_done(struct store_req *req);

/* Ends `close`: the backend has freed everything. */
void store_closed(struct store *st);

/* The watch has returned everything up to this index, and its request waits.
 * No effect if w->confirm is 0 or later. */
void store_watch_confirmed(struct store_watch *w, uint64_t index);

/* ---- helpers for writes -------------------------------------------------- */

/* Sets the status of all operations. */
void store_set_statuses(struct store_write *req, int status);

/* ---- helpers for writes behind others ------------------------------------ */

enum store_turn {
	STORE_TURN_FIRST,  /* no write is ahead, or it was done */
	STORE_TURN_BEHIND, /* req->turn.ahead was sent and has no answer yet */
	STORE_TURN_WAIT,   /* it is not sent yet */
	STORE_TURN_LOST	   /* it has failed */
};
enum store_turn store_turn(const struct store_write *req);
/* The write was sent: the one behind it may follow. */
void store_turn_sent(struct store_write *req);
/* Sets the results of a write that was not done because of the one ahead. */
void store_turn_missed(struct store_write *req);

/* ---- helpers for writes that depend on a lock ---------------------------- */

/* The stored key that stands for the lock req->lock, and whose version is the
 * token. Without ops->lock_dir: the stored key that the lock is named after. It
 * is in the arena, with a NUL behind it. p is NULL if memory is out. */
struct slice store_record_key(const struct store_write *req,
			      struct arena *a) KV_MUSTCHECK;
/* Likewise the stored key of the write's note. PRE: it has one. */
struct slice store_note_key(const struct store_write *req,
			    struct arena *a) KV_MUSTCHECK;
/* Sets the results of a write whose lock is not held: KV_CANNOT_LOCK. */
void store_lock_missed(struct store_write *req);
/* Sets the results of a write whose note the server has refused. */
void store_note_refused(struct store_write *req, int status, const char *why);

/* ---- helpers for locks and leases ---------------------------------------- */

/* Sets req->err to KV_CANNOT_LOCK because another holder has the lock, and
 * returns that code. `who` is the text that the holder gave, or empty. */
int store_lock_taken(struct store_lock_req *req, struct slice who);
/* Sets req->err to KV_KEY_EXISTS because req->at_key is set and the key holds
 * data, and returns that code. */
int store_lock_occupied(struct store_lock_req *req);
/* The directory with the keys of one lock: `key` and ops->lock_dir. It is in
 * the arena and relative to the prefix. p is NULL if memory is out. */
struct slice store_lock_dir(const struct store *st, struct arena *a,
			    struct slice key) KV_MUSTCHECK;
/* Records that the store holds the lock of `req`. req->token must be set.
 *   name     the name of the lock's key in lock_dir; NULL without lock_dir
 *   ttl_ms   how long the lock lasts at the server
 *   sent_ms  when the request for it was sent (sched_now)
 * The backend then sets `lease` or `session` of the hold. NULL: memory is out;
 * release the lock at the server. */
struct store_hold *store_lock_add(struct store *st,
				  const struct store_lock_req *req,
				  const char *name, uint32_t ttl_ms,
				  uint64_t sent_ms) KV_MUSTCHECK;
/* Records that the store has the lease of `req`, likewise. NULL: memory is out;
 * end a new lease at the server, or let its time run out. */
struct store_hold *store_lease_add(struct store *st,
				   const struct store_lease_req *req,
				   uint32_t ttl_ms,
				   uint64_t sent_ms) KV_MUSTCHECK;
/* The lock or lease with this id. NULL: it was lost or released. */
struct store_hold *store_hold_by_id(struct store *st, uint64_t id);
/* The server has confirmed the hold, in answer to a request that was sent at
 * `sent_ms`. */
void store_hold_renewed(struct store_hold *hold, uint64_t sent_ms);
/* The hold does not exist any more. Notifies the holder and frees `hold`. */
void store_hold_lost(struct store_hold *hold, const struct kv_err *why);

/* ---- helpers for keys and results ---------------------------------------- */

static inline bool store_is_prefix_key(struct slice key)
{
	return key.n == 1 && key.p[0] == STORE_PREFIX_KEY[0];
}

/* The key with the store's prefix before it, in the arena. p is NULL if memory
 * is out. */
struct slice store_stored_key(const struct store *st, struct arena *a,
			      struct slice key) KV_MUSTCHECK;
/* The reverse: removes the prefix. The result points into `stored`. It is empty
 * if the stored key is outside of the prefix. */
struct slice store_relative_key(const struct store *st, struct slice stored);

/* A new empty page or batch. NULL: memory is out. */
struct store_page *store_page_new(void) KV_MUSTCHECK;
struct store_batch *store_batch_new(void) KV_MUSTCHECK;

/* Appends a pair or change, and copies key and value into the arena. The caller
 * then sets its other fields. `cap` is the size of the array: a variable of the
 * caller's that starts at 0. The pointer is valid until the next call. NULL:
 * memory is out. */
struct store_pair *store_page_add(struct store_page *p, size_t *cap,
				  struct slice key,
				  struct slice value) KV_MUSTCHECK;
struct store_change *store_batch_add(struct store_batch *b, size_t *cap,
				     struct slice key,
				     struct slice value) KV_MUSTCHECK;

/* Copies attrs into the arena of the page or batch that `to` belongs to. `to`
 * is pair->attrs or change->attrs. False: memory is out. */
bool store_attrs_set(struct arena *a, struct slice *to,
		     struct slice attrs) KV_MUSTCHECK;

#endif /* KV_STORE_OPS_H */

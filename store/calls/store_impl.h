/* store_impl.h: functions that the files of store/ share. Backends and users do
 * not include it.
 *
 * The states of a request:
 *
 *   IDLE --req_begin--> SUBMITTING --req_submitted(KV_OK)--> OUTSTANDING
 *                           |  \                              |
 *       req_submitted(rv)   |   `-- store_done (early) --.    | store_done
 *                           v                            v    v
 *                          IDLE <--deliver, later turn--- DONE
 *
 * Some calls (get, get_tree, a recursive delete, ...) are made of several
 * requests to the backend. The call's own request is never given to the
 * backend. It makes the inner requests one at a time, and ends with
 * req_finish() in the callback of the last one.
 */
#ifndef KV_STORE_IMPL_H
#define KV_STORE_IMPL_H

#include "store/store_ops.h"

enum req_state { REQ_IDLE, REQ_SUBMITTING, REQ_OUTSTANDING, REQ_DONE };

/* Kinds of requests that are made of several; the others are in store_ops.h. */
enum {
	STORE_REQ_TREE = 32,
	STORE_REQ_LOCK_WAIT,
	STORE_REQ_WATCH,
	STORE_REQ_FENCE,
	STORE_REQ_POLL
};

/* The phases of store_close(): see store.c. */
enum close_phase { STORE_OPEN, STORE_WAITING, STORE_BACKEND, STORE_GONE };

/* Starts a request. `deliver` is called when it has ended. Call req_submitted()
 * next. */
void req_begin(struct store *st, struct store_req *req, uint8_t kind,
	       void (*deliver)(struct store_req *req));

/* Call this with the result `rv` of the backend's function, or of the first
 * inner request. KV_OK: the request is under way. Else it is over, and err says
 * why. Returns rv. */
int req_submitted(struct store_req *req, int rv,
		  struct kv_err *err) KV_MUSTCHECK;

/* Notes in st->measure, which is set, that a backend's request has ended. */
void measure_done(struct store_req *req);

/* Ends a request that is made of several. Call the user's callback next. */
void req_finish(struct store_req *req);

/* KV_CANCELED: the store is closing and takes no more requests. */
int store_accepts(const struct store *st, struct kv_err *err) KV_MUSTCHECK;

/* If the store is closing and its last request has ended, continues to close
 * it. */
void store_maybe_close(struct store *st);

void watch_free(struct store_watch *w);

/* silence.c: ends what silence_start() has begun. Call it when the store has no
 * request any more. */
void silence_end(struct store *st);

/* A new hold: a lock, or a lease if `key` is empty. Its time counts from
 * `sent_ms`. Its timers run, unless the store is closing. It is in no list yet.
 * After the key's bytes it has space for `more` bytes. NULL: memory is out. */
struct store_hold *store_hold_new(struct store *st, struct slice key,
				  size_t more, uint32_t ttl_ms,
				  uint64_t sent_ms) KV_MUSTCHECK;
/* Stops the timers of a hold. Its holder is not notified any more. */
void store_hold_mute(struct store_hold *held);
void store_hold_free(struct store_hold *held);
/* The lock of this key that the store holds, or NULL. */
struct store_hold *store_hold_find(const struct store *st, struct slice key);

/* Starts to watch the key that stands for a lock (hold->record). If somebody
 * deletes or overwrites it, the lock is lost. NULL: memory is out. */
struct lock_guard *guard_start(const struct store_hold *held) KV_MUSTCHECK;
void guard_stop(struct lock_guard *guard);

/* Writes on condition that a lock is held. The lock may belong to another store
 * object: finds the key that stands for it, then gives the write to the
 * backend. Returns as ops->write does. */
int fence_write(struct store *st, struct store_write *req) KV_MUSTCHECK;
void fence_cancel(struct store_req *req);

/* store_turn.c: puts a write behind the one that it names, if any, and takes it
 * out when it has ended. KV_BAD_ARGUMENT: there is no room behind that one. */
int turn_begin(const struct store *st, struct store_write *req) KV_MUSTCHECK;
void turn_end(struct store_write *req);

/* These cancel the inner request of a request that is made of several. */
void single_cancel(struct store_req *req);
void lock_wait_cancel(struct store_req *req);
void poll_cancel(struct store_req *req);
void tree_cancel(struct store_req *req);
void watch_cancel(struct store_req *req);

/* Reads the first page of the whole tree, beginning with STORE_PREFIX_KEY. */
int scan_with_prefix(struct store *st, struct store_scan *req) KV_MUSTCHECK;
/* store_scan() without STORE_PREFIX_KEY. */
int scan_plain(struct store *st, struct store_scan *req) KV_MUSTCHECK;

/* Starts a recursive delete. If KV_OK, it ends with single_finish(). */
int purge_start(struct store *st, struct store_single *req) KV_MUSTCHECK;

/* If the server refused something for one key, makes the text of the error name
 * the key as the caller does: "etcd: permission denied" becomes "etcd: key /a:
 * permission denied". `what` is "key" or "lock". */
void name_key(const struct store *st, const char *what, struct slice key,
	      struct kv_err *err);

/* Ends the request and calls back. req->err and the out fields are set. */
void single_finish(struct store_single *req);

/* A directory as backends get it: "" or "/a". Removes one slash at the end. */
struct slice check_strip_dir(struct slice dir);
int check_dir(struct slice dir, struct kv_err *err) KV_MUSTCHECK;
int check_key(const struct store *st, struct slice key,
	      struct kv_err *err) KV_MUSTCHECK;
int check_scan(const struct store *st, const struct store_scan *req,
	       struct kv_err *err) KV_MUSTCHECK;
/* The operations that a fence adds to a write: its check, and a note. */
#define FENCE_OPS 2U
/* How many operations may the write have? 0: no limit. */
uint32_t check_most_ops(const struct store *st, const struct store_write *req);
/* Also sets the status of every operation: the wrong one has an error, the
 * others KV_CANCELED. */
int check_write(const struct store *st, struct store_write *req,
		struct kv_err *err) KV_MUSTCHECK;
/* Checks the page that a backend returned. KV_BROKEN: its keys do not ascend or
 * were not requested, or it promises more keys and has none to continue after.
 */
int check_page(const struct store_scan *req, struct kv_err *err) KV_MUSTCHECK;

/* The backend that has this scheme, or NULL. */
const struct store_ops *registry_find(const struct store_registry *r,
				      const char *scheme);
/* Fails with KV_BACKEND_NOT_SUPPORTED for a URI whose scheme no backend has.
 * The text lists the schemes, and suggests one if the URI is a server's
 * address. */
int registry_refuse(const struct store_registry *r, const struct uri *u,
		    struct kv_err *err);

#endif /* KV_STORE_IMPL_H */

/* client.h: a store for programs without an event loop. Each call blocks until
 * it has a result. Calls may be made from any thread, and from several at once:
 * the loop runs on an internal thread. store.h has the asynchronous versions,
 * and explains keys and errors. pair.h explains versions.
 *
 *   struct kv_client *c;
 *   struct kv_err err;
 *
 *   if (kv_open("etcd://127.0.0.1:2379/app", &c, &err) != KV_OK ||
 *       kv_put(c, "/name", "value", 5, &err) != KV_OK) {
 *       fprintf(stderr, "%s\n", err.text);
 *   }
 *   kv_close(c);
 *
 * All functions return KV_OK or the status that is also in *err. `err` may be
 * NULL. After an error, a function's output is empty; freeing it is allowed but
 * not required. Keys are strings here, relative to the prefix of the URI:
 * "/name".
 */
#ifndef KV_CLIENT_H
#define KV_CLIENT_H

#include "store/store.h"

struct kv_client;

/* For `wait_ms`: no limit. 0 does not wait at all. */
#define KV_FOREVER UINT32_MAX

/* Opens the store that `uri` names. The file of an embedded store is created if
 * it is missing. Does not wait for a server: if none can be reached, the first
 * call fails. After an error *out is NULL. */
int kv_open(const char *uri, struct kv_client **out,
	    struct kv_err *err) KV_MUSTCHECK;
/* Closes the store. NULL is allowed.
 *
 * Calls that are blocked in other threads, such as kv_next(), return
 * KV_CANCELED. Locks are released. Leases are left to expire. You must still
 * call kv_watch_close(), kv_unlock() and kv_lease_end() for each watch, lock
 * and lease, before or after this call. No other call may follow. */
void kv_close(struct kv_client *c);

/* A key with its value. Free it with kv_entry_free(). */
struct kv_entry {
	char *key;   /* NUL-terminated */
	char *value; /* `size` bytes and a NUL; NULL if access is denied */
	size_t size;
	uint64_t index;		      /* of the key's last change */
	struct store_version version; /* for kv_replace and kv_remove */
};
void kv_entry_free(struct kv_entry *e);

/* Reads a key. KV_KEY_NOT_FOUND: it does not exist. */
int kv_get(struct kv_client *c, const char *key, struct kv_entry *out,
	   struct kv_err *err) KV_MUSTCHECK;
int kv_exists(struct kv_client *c, const char *key, bool *found,
	      struct kv_err *err) KV_MUSTCHECK;
/* Creates or overwrites a key. */
int kv_put(struct kv_client *c, const char *key, const void *value, size_t size,
	   struct kv_err *err) KV_MUSTCHECK;
/* Deletes a key. KV_KEY_NOT_FOUND: it does not exist. */
int kv_delete(struct kv_client *c, const char *key,
	      struct kv_err *err) KV_MUSTCHECK;
/* Deletes a key and everything below it; "/" is the whole tree. *n (may be
 * NULL) is set to the number of deleted keys. */
int kv_delete_tree(struct kv_client *c, const char *dir, uint64_t *n,
		   struct kv_err *err) KV_MUSTCHECK;

/* Creates a key. KV_KEY_EXISTS: it already exists. */
int kv_create(struct kv_client *c, const char *key, const void *value,
	      size_t size, struct kv_err *err) KV_MUSTCHECK;
/* Overwrites a key if it has not changed since `last` was read.
 * KV_KEY_MODIFIED: it has changed. */
int kv_replace(struct kv_client *c, const struct kv_entry *last,
	       const void *value, size_t size, struct kv_err *err) KV_MUSTCHECK;
/* Deletes a key if it has not changed since `last` was read. */
int kv_remove(struct kv_client *c, const struct kv_entry *last,
	      struct kv_err *err) KV_MUSTCHECK;

/* All keys below a directory with their values, sorted; "/" is the whole tree.
 * Free the list with kv_list_free(). */
struct kv_entries {
	struct kv_entry *list;
	size_t n;
};
int kv_list(struct kv_client *c, const char *dir, struct kv_entries *out,
	    struct kv_err *err) KV_MUSTCHECK;
void kv_list_free(struct kv_entries *l);

/* ---- keys that expire ---------------------------------------------------- */

/* Creates or overwrites a key that the store deletes after `ttl_ms`, unless
 * this function is called for it again first. The TTL counts from the start of
 * the call. The key never expires early. The delay depends on the store:
 *   etcd       The TTL is rounded up to whole seconds, at least 2. The key
 *              expires within about a second after that.
 *   ZooKeeper  The server limits the TTL, by default to 4 to 40 s. The key
 *              expires within one tick (2 s by default) after that.
 *   Consul     The TTL is at least 10 s. The key may stay twice as long.
 *   SQLite     KV_CALL_NOT_SUPPORTED.
 * KV_BAD_ARGUMENT: `ttl_ms` is 0, or longer than the store allows.
 *
 * kv_put() makes it an ordinary key again. (Not in Consul: delete it first.) */
int kv_put_ttl(struct kv_client *c, const char *key, const void *value,
	       size_t size, uint32_t ttl_ms, struct kv_err *err) KV_MUSTCHECK;

/* A lease keeps any number of keys for as long as this program runs: the
 * library renews it. Use it to announce that a service is alive. Its keys are
 * deleted
 *   - immediately by kv_lease_end(), or
 *   - `ttl_ms` (0: 60 s) after the program exits without calling that, or loses
 *     its connection. See kv_put_ttl() for how each store treats the TTL.
 */
struct kv_lease;

int kv_lease(struct kv_client *c, uint32_t ttl_ms, struct kv_lease **out,
	     struct kv_err *err) KV_MUSTCHECK;
/* Creates or overwrites a key that belongs to the lease. KV_CANNOT_LOCK: the
 * lease is lost. */
int kv_lease_put(struct kv_lease *l, const char *key, const void *value,
		 size_t size, struct kv_err *err) KV_MUSTCHECK;
/* False if the lease and its keys were lost. End it and create a new one. */
bool kv_lease_is_held(const struct kv_lease *l);
/* Deletes the keys of the lease. Frees `l` even if it fails. */
int kv_lease_end(struct kv_lease *l, struct kv_err *err);

/* ---- watches ------------------------------------------------------------- */

struct kv_watch;

/* One change. Free it with kv_change_free(). */
struct kv_change {
	bool deleted;
	struct kv_entry entry; /* value is NULL for a delete */
};
void kv_change_free(struct kv_change *change);

/* Watches the keys below a directory. Every change that is made after this call
 * has returned will be reported. Only one thread at a time may use the watch.
 */
int kv_watch(struct kv_client *c, const char *dir, struct kv_watch **out,
	     struct kv_err *err) KV_MUSTCHECK;
/* Waits up to `wait_ms` for the next change.
 * KV_TIMED_OUT: there was none; call again. After any other error changes may
 * be missing: close the watch, open another one, and read the tree again. */
int kv_next(struct kv_watch *w, uint32_t wait_ms, struct kv_change *out,
	    struct kv_err *err) KV_MUSTCHECK;
/* NULL is allowed. */
void kv_watch_close(struct kv_watch *w);

/* ---- locks --------------------------------------------------------------- */

struct kv_lock;

/* Waits up to `wait_ms` for a lock, and holds it until kv_unlock().
 * KV_CANNOT_LOCK: another holder has it. */
int kv_lock(struct kv_client *c, const char *key, uint32_t wait_ms,
	    struct kv_lock **out, struct kv_err *err) KV_MUSTCHECK;
/* Like kv_lock(), but `value` can also be read at `key` while the lock is held.
 * The key is deleted with the lock. KV_KEY_EXISTS: the key holds data already.
 */
int kv_lock_at_key(struct kv_client *c, const char *key, const void *value,
		   size_t size, uint32_t wait_ms, struct kv_lock **out,
		   struct kv_err *err) KV_MUSTCHECK;
/* Is the lock still held, as far as this program knows? It is lost when the
 * store cannot be reached for too long, or when another client breaks it. */
bool kv_lock_is_held(const struct kv_lock *l);
/* Creates or overwrites a key if the lock is still held. KV_CANNOT_LOCK: it is
 * not, and nothing was done. The server checks this. Use this for every write
 * that requires the lock: a program that was paused may have lost the lock
 * without knowing it. */
int kv_lock_put(struct kv_lock *l, const char *key, const void *value,
		size_t size, struct kv_err *err) KV_MUSTCHECK;
/* Releases the lock. Frees `l` even if it fails. */
int kv_unlock(struct kv_lock *l, struct kv_err *err);

#endif /* KV_CLIENT_H */

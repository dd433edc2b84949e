/* store_h.c: what store.h offered at 8d2b462. Programs that were written for it
 * must compile today: this file does only while each call, value and member is
 * there with its type. store_calls.c checks what the calls do. */
#include "store/store.h"

/* Calls: a second declaration must agree with the first. */
const char *store_action_name(enum store_action action);
int store_register(struct store_registry *r, const struct store_ops *ops,
		   struct kv_err *err);
void store_registry_free(struct store_registry *r);
int store_open(const struct store_registry *r, struct sched *s, const char *uri,
	       unsigned flags, struct store **out, struct kv_err *err);
int store_attrs_flag(const struct store_registry *r, const char *uri_a,
		     const char *uri_b, unsigned *flag, struct kv_err *err);
int store_leases_check(const struct store_registry *r, const char *source,
		       const char *target, struct kv_err *err);
void store_close(struct store *st, void (*closed)(void *ctx), void *ctx);
const struct store_caps *store_capabilities(const struct store *st);
const struct uri *store_uri(const struct store *st);
char *store_view(const struct store *st);
struct sched *store_sched(const struct store *st);
bool store_carries_attrs(const struct store *st);
bool store_tells_leases(const struct store *st);
int store_check(const struct store *st, struct slice key, size_t value_size,
		struct kv_err *err);
int store_check_attrs(const struct store *st, struct slice key,
		      size_t value_size, size_t attrs_size, struct kv_err *err);
bool store_overlap(const struct store *a, const struct store *b);
bool store_same_tree(const struct store *a, const struct store *b);
int store_name(const struct store_registry *r, const char *uri,
	       struct store **out, struct kv_err *err);
void store_forget(struct store *st);
bool store_is_named(const struct store *st, const char *uri);
void store_page_free(struct store_page *page);
typedef void (*store_scan_cb)(struct store_scan *req);
int store_scan(struct store *st, struct store_scan *req);
int store_get_tree(struct store *st, struct store_scan *req);
int store_list(struct store *st, struct store_scan *req);
typedef void (*store_write_cb)(struct store_write *req);
int store_write(struct store *st, struct store_write *req);
typedef void (*store_single_cb)(struct store_single *req);
int store_get(struct store *st, struct store_single *req);
int store_exists(struct store *st, struct store_single *req);
int store_put(struct store *st, struct store_single *req);
int store_delete(struct store *st, struct store_single *req);
int store_atomic_put(struct store *st, struct store_single *req);
int store_atomic_delete(struct store *st, struct store_single *req);
void store_single_free(struct store_single *req);
void store_cancel(struct store_req *req);
void store_batch_free(struct store_batch *batch);
struct store_watch *store_watch_open(struct store *st,
				     const struct store_watch_params *p);
typedef void (*store_next_cb)(struct store_next *req);
int store_watch_next(struct store_watch *w, struct store_next *req);
void store_watch_close(struct store_watch *w);
typedef void (*store_lock_cb)(struct store_lock_req *req);
int store_lock(struct store *st, struct store_lock_req *req);
int store_unlock(struct store *st, struct store_lock_req *req);
typedef void (*store_lease_cb)(struct store_lease_req *req);
int store_lease(struct store *st, struct store_lease_req *req);
int store_lease_end(struct store *st, struct store_lease_req *req);
void store_lease_mute(struct store *st);

/* Values. */
#define VALUE(name, is) _Static_assert((name) == (is), #name)
VALUE(STORE_ERROR, -1);
VALUE(STORE_GET, 0);
VALUE(STORE_SET, 1);
VALUE(STORE_UPDATE, 2);
VALUE(STORE_DELETE, 3);
VALUE(STORE_INIT, 4);
VALUE(STORE_CREATE, 1);
VALUE(STORE_ATTRS, 2);
VALUE(STORE_LEASES, 4);
VALUE(STORE_OP_PUT, 0);
VALUE(STORE_OP_DELETE, 1);
VALUE(STORE_GUARD_NONE, 0);
VALUE(STORE_GUARD_ABSENT, 1);
VALUE(STORE_GUARD_VERSION, 2);

/* Members. */
#define MEMBER(of, name, type)                                           \
	_Static_assert(__builtin_types_compatible_p(                     \
			   __typeof__(((struct of *)NULL)->name), type), \
		       #of "." #name)
MEMBER(store_version, a, uint64_t);
MEMBER(store_version, b, uint64_t);
MEMBER(store_pair, key, struct slice);
MEMBER(store_pair, value, struct slice);
MEMBER(store_pair, attrs, struct slice);
MEMBER(store_pair, index, uint64_t);
MEMBER(store_pair, version, struct store_version);
MEMBER(store_pair, unreadable, bool);
MEMBER(store_pair, gone, bool);
MEMBER(store_pair, leased, bool);
MEMBER(store_pair, own_lease, bool);
MEMBER(store_origin, identity, char[64]);
MEMBER(store_origin, index, uint64_t);
MEMBER(store_origin, epoch, uint64_t);
MEMBER(store_caps, atomic, bool);
MEMBER(store_caps, resumable, bool);
MEMBER(store_caps, told_deletes, bool);
MEMBER(store_caps, ordered, bool);
MEMBER(store_caps, sorted_keys, bool);
MEMBER(store_caps, hierarchical, bool);
MEMBER(store_caps, utf8_keys, bool);
MEMBER(store_caps, leases, bool);
MEMBER(store_caps, read_only, bool);
MEMBER(store_caps, max_ops, uint32_t);
MEMBER(store_caps, max_bytes, size_t);
MEMBER(store_caps, max_value, size_t);
MEMBER(store_caps, max_key, size_t);
MEMBER(store_caps, max_alone, size_t);
MEMBER(store_caps, write_timeout_ms, uint32_t);
MEMBER(store_caps, resume_max, uint64_t);
MEMBER(store_caps, scan_page, uint32_t);
MEMBER(store_req, store, struct store *);
MEMBER(store_req, watch, struct store_watch *);
MEMBER(store_req, canceled, bool);
MEMBER(store_page, pairs, struct store_pair *);
MEMBER(store_page, n, size_t);
MEMBER(store_page, more, bool);
MEMBER(store_page, at, uint64_t);
MEMBER(store_page, origin, struct store_origin);
MEMBER(store_scan, req, struct store_req);
MEMBER(store_scan, dir, struct slice);
MEMBER(store_scan, after, struct slice);
MEMBER(store_scan, keys, const struct slice *);
MEMBER(store_scan, n_keys, size_t);
MEMBER(store_scan, limit, uint32_t);
MEMBER(store_scan, max_bytes, size_t);
MEMBER(store_scan, at, uint64_t);
MEMBER(store_scan, names_only, bool);
MEMBER(store_scan, local, bool);
MEMBER(store_scan, with_gone, bool);
MEMBER(store_scan, cb, store_scan_cb);
MEMBER(store_scan, data, void *);
MEMBER(store_scan, err, struct kv_err);
MEMBER(store_scan, page, struct store_page *);
MEMBER(store_op, guard, enum store_guard);
MEMBER(store_op, expect, struct store_version);
MEMBER(store_op, key, struct slice);
MEMBER(store_op, value, struct slice);
MEMBER(store_op, attrs, struct slice);
MEMBER(store_op, leased, bool);
MEMBER(store_op, status, int);
MEMBER(store_op, version, struct store_version);
MEMBER(store_op, index, uint64_t);
MEMBER(store_write, req, struct store_req);
MEMBER(store_write, ops, struct store_op *);
MEMBER(store_write, n_ops, size_t);
MEMBER(store_write, epoch, uint64_t);
MEMBER(store_write, lock_key, struct slice);
MEMBER(store_write, lock_token, uint64_t);
MEMBER(store_write, cb, store_write_cb);
MEMBER(store_write, data, void *);
MEMBER(store_write, err, struct kv_err);
MEMBER(store_write, origin, struct store_origin);
MEMBER(store_single, req, struct store_req);
MEMBER(store_single, key, struct slice);
MEMBER(store_single, value, struct slice);
MEMBER(store_single, attrs, struct slice);
MEMBER(store_single, previous, const struct store_pair *);
MEMBER(store_single, recursive, bool);
MEMBER(store_single, cb, store_single_cb);
MEMBER(store_single, data, void *);
MEMBER(store_single, err, struct kv_err);
MEMBER(store_single, found, bool);
MEMBER(store_single, pair, struct store_pair);
MEMBER(store_single, deleted, uint64_t);
MEMBER(store_single, origin, struct store_origin);
MEMBER(store_change, action, enum store_action);
MEMBER(store_change, unreadable, bool);
MEMBER(store_change, inferred, bool);
MEMBER(store_change, tx_end, bool);
MEMBER(store_change, key, struct slice);
MEMBER(store_change, value, struct slice);
MEMBER(store_change, attrs, struct slice);
MEMBER(store_change, leased, bool);
MEMBER(store_change, index, uint64_t);
MEMBER(store_change, version, struct store_version);
MEMBER(store_batch, init, bool);
MEMBER(store_batch, changes, struct store_change *);
MEMBER(store_batch, n, size_t);
MEMBER(store_batch, index, uint64_t);
MEMBER(store_batch, partial, bool);
MEMBER(store_batch, relisted, bool);
MEMBER(store_batch, inferred_deletes, uint64_t);
MEMBER(store_batch, known_keys, uint64_t);
MEMBER(store_batch, origin, struct store_origin);
MEMBER(store_batch, settled, bool);
MEMBER(store_batch, refs, unsigned);
MEMBER(store_batch, whole, struct store_batch *);
MEMBER(store_batch, later, struct store_batch *);
MEMBER(store_known, complete, bool);
MEMBER(store_known, next,
       void (*)(struct store_known *known, struct slice after,
		void (*page)(void *ctx, int status, struct store_page *page),
		void *ctx));
MEMBER(store_watch_params, dir, struct slice);
MEMBER(store_watch_params, key, struct slice);
MEMBER(store_watch_params, after, uint64_t);
MEMBER(store_watch_params, known, struct store_known *);
MEMBER(store_next, req, struct store_req);
MEMBER(store_next, want, uint64_t);
MEMBER(store_next, cb, store_next_cb);
MEMBER(store_next, data, void *);
MEMBER(store_next, err, struct kv_err);
MEMBER(store_next, batch, struct store_batch *);
MEMBER(store_lock_req, req, struct store_req);
MEMBER(store_lock_req, key, struct slice);
MEMBER(store_lock_req, value, struct slice);
MEMBER(store_lock_req, ttl_ms, uint32_t);
MEMBER(store_lock_req, try_only, bool);
MEMBER(store_lock_req, lost, void (*)(void *ctx, const struct kv_err *why));
MEMBER(store_lock_req, lost_ctx, void *);
MEMBER(store_lock_req, cb, store_lock_cb);
MEMBER(store_lock_req, data, void *);
MEMBER(store_lock_req, err, struct kv_err);
MEMBER(store_lock_req, token, uint64_t);
MEMBER(store_lease_req, req, struct store_req);
MEMBER(store_lease_req, id, char[128]);
MEMBER(store_lease_req, ttl_ms, uint32_t);
MEMBER(store_lease_req, lost, void (*)(void *ctx, const struct kv_err *why));
MEMBER(store_lease_req, lost_ctx, void *);
MEMBER(store_lease_req, cb, store_lease_cb);
MEMBER(store_lease_req, data, void *);
MEMBER(store_lease_req, err, struct kv_err);
MEMBER(store_lease_req, fresh, bool);

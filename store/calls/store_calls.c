/* store_calls.c: store_scan and store_write, which a backend implements
 * directly.
 *
 *   check the request (store_check.c) --> ops->scan or ops->write
 *   check the result                  --> callback
 */
#include "store/calls/store_impl.h"
#include "store/internal/prefix_key.h"
#include "store/internal/source.h"

static void deliver_scan(struct store_req *r)
{
	struct store_scan *req = kv_container_of(r, struct store_scan, req);

	PRE((req->err.status == KV_OK) == (req->page != NULL));
	if (req->page != NULL && check_page(req, &req->err) != KV_OK) {
		store_page_free(req->page);
		req->page = NULL;
	}
	name_key(r->store, "key", req->dir, &req->err);
	req->cb(req);
}

/* Is `after` before every key of the directory? Then the scan begins at the
 * start, and the backend gets no `after`. (Keys that are not in `/a` can sort
 * between `/a` and its first key: `/a` < `/a!` < `/a/`.) */
static bool is_before(struct slice after, struct slice dir)
{
	return slice_cmp(after, dir) <= 0 ||
	       (slice_starts(after, dir) && after.p[dir.n] < '/');
}

int scan_plain(struct store *st, struct store_scan *req)
{
	int rv;

	PRE(req->cb != NULL);
	kv_err_clear(&req->err);
	req->page = NULL;
	rv = store_accepts(st, &req->err);
	if (rv != KV_OK) {
		return rv;
	}
	rv = check_scan(st, req, &req->err);
	if (rv != KV_OK) {
		return rv;
	}
	if (req->unslashed && !st->ops->has_unslashed) {
		return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
			       "scan: all names of backend %s begin with '/'",
			       st->ops->name);
	}
	req->dir = check_strip_dir(req->dir);
	if (is_before(req->after, req->dir)) {
		req->after = slice_of(NULL, 0);
	}
	req_begin(st, &req->req, STORE_REQ_SCAN, deliver_scan);
	rv = st->ops->scan(st, req);
	return req_submitted(&req->req, rv, &req->err);
}

bool store_carries_prefix_value(const struct store *st)
{
	return (st->flags & STORE_PREFIX_VALUE) != 0 &&
	       store_has_prefix_key(st);
}

int store_scan(struct store *st, struct store_scan *req)
{
	bool whole = !req->origin_only && req->keys == NULL &&
		     req->after.n == 0 && check_strip_dir(req->dir).n == 0 &&
		     !req->unslashed;

	if (!whole || !store_carries_prefix_value(st)) {
		return scan_plain(st, req);
	}
	PRE(req->cb != NULL);
	kv_err_clear(&req->err);
	req->page = NULL;
	return store_accepts(st, &req->err) == KV_OK ? scan_with_prefix(st, req)
						     : req->err.status;
}

/* If the whole write succeeded, so did each operation. Only an unguarded delete
 * may have found no key. */
static void assert_write(const struct store_write *req)
{
	size_t i;

	for (i = 0; i < req->n_ops; i++) {
		const struct store_op *op = &req->ops[i];

		ERGO(req->err.status == KV_OK,
		     op->status == KV_OK || (op->status == KV_KEY_NOT_FOUND &&
					     op->kind == STORE_OP_DELETE &&
					     op->guard == STORE_GUARD_NONE));
		(void)op;
	}
}

static void deliver_write(struct store_req *r)
{
	struct store_write *req = kv_container_of(r, struct store_write, req);

	assert_write(req);
	req->cb(req);
}

/* Checks lock_key and note_key, and sets the lock that the write depends on. */
static int check_fence(const struct store *st, struct store_write *req,
		       struct kv_err *err)
{
	if (st->fence != NULL ? req->lock_key.n > 0 : req->note_key.n > 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "write: a note needs store_fence(), and a "
			       "lock_key cannot be combined with it");
	}
	if (st->fence != NULL) {
		req->lock = st->fence->lock;
		return check_dir(req->note_key, err);
	}
	req->lock = (struct store_write_lock){req->lock_key, req->lock_token};
	if (req->lock_key.n == 0) {
		return KV_OK;
	}
	if (st->ops->lock == NULL) {
		return kv_fail(err, KV_CALL_NOT_SUPPORTED,
			       "write: backend %s has no locks to rely on",
			       st->ops->name);
	}
	if (st->caps.max_ops > 0 && req->n_ops >= check_most_ops(st, req)) {
		return kv_fail(
		    err, KV_TOO_LARGE,
		    "write: %zu operations and the lock are over the "
		    "limit of %u",
		    req->n_ops, check_most_ops(st, req));
	}
	return check_key(st, req->lock_key, err);
}

int store_write(struct store *st, struct store_write *req)
{
	int rv;

	PRE(req->cb != NULL);
	kv_err_clear(&req->err);
	memset(&req->origin, 0, sizeof req->origin);
	req->out_of_turn = false;
	req->settled = false;
	req->lacks_lease = false;
	rv = store_accepts(st, &req->err);
	if (rv != KV_OK) {
		return rv;
	}
	rv = store_check_writable(st, &req->err);
	if (rv != KV_OK) {
		return rv;
	}
	rv = check_write(st, req, &req->err);
	if (rv != KV_OK) {
		return rv;
	}
	rv = check_fence(st, req, &req->err);
	if (rv != KV_OK) {
		return rv;
	}
	rv = turn_begin(st, req);
	if (rv != KV_OK) {
		return rv;
	}
	req->record = slice_of(NULL, 0);
	req_begin(st, &req->req, STORE_REQ_WRITE, deliver_write);
	rv = req->lock_key.n > 0 && st->ops->lock_dir != NULL
		 ? fence_write(st, req)
		 : st->ops->write(st, req);
	if (rv != KV_OK) {
		turn_end(req);
	}
	return req_submitted(&req->req, rv, &req->err);
}

void store_set_statuses(struct store_write *req, int status)
{
	for (size_t i = 0; i < req->n_ops; i++) {
		req->ops[i].status = status;
	}
}

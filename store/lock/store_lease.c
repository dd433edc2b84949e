/* store_lease.c: gives a store its lease, and ends it.
 *
 *   store_lease       ops->lease takes a lease over, or creates one, and calls
 *                     store_lease_add. store_hold.c then renews it
 *   store_write       binds the keys of ops with `leased` to it
 *   store_lease_end   ops->lease_end ends it; the server deletes its keys
 */
#include "store/base/point.h"
#include "store/calls/store_impl.h"

#define TTL_DEFAULT 60000
#define TTL_LEAST 1000

struct store_hold *store_lease_add(struct store *st,
				   const struct store_lease_req *req,
				   uint32_t ttl_ms, uint64_t sent_ms)
{
	struct store_hold *h =
	    store_hold_new(st, slice_of(NULL, 0), 0, ttl_ms, sent_ms);

	PRE(st->lease == NULL && st->leasing);
	if (h != NULL) {
		h->lost = req->lost;
		h->lost_ctx = req->lost_ctx;
		st->lease = h;
	}
	return h;
}

static int check_lease(struct store *st, struct store_lease_req *req,
		       const char *call)
{
	PRE(req->cb != NULL);
	kv_err_clear(&req->err);
	req->fresh = false;
	if (!st->caps.leases) {
		return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
			       "%s: this %s store has no leases", call,
			       st->ops->name);
	}
	return store_accepts(st, &req->err);
}

static void deliver_lease(struct store_req *r)
{
	struct store_lease_req *req =
	    kv_container_of(r, struct store_lease_req, req);

	ERGO(req->err.status == KV_OK, req->id[0] != '\0');
	r->store->leasing = false;
	if (req->err.status == KV_OK) {
		POINT("lease.taken");
		/* NULL: it was lost again meanwhile. */
		req->granted_ms =
		    r->store->lease == NULL ? 0 : r->store->lease->ttl_ms;
	}
	req->cb(req);
}

int store_lease(struct store *st, struct store_lease_req *req)
{
	int rv = check_lease(st, req, "lease");

	req->granted_ms = 0;
	if (rv != KV_OK) {
		return rv;
	}
	if (memchr(req->id, '\0', sizeof req->id) == NULL) {
		return kv_fail(&req->err, KV_BAD_ARGUMENT,
			       "lease: its id has no NUL at the end");
	}
	if (st->lease != NULL || st->leasing) {
		return kv_fail(&req->err, KV_CANNOT_LOCK,
			       "lease: this store already has one");
	}
	req->ttl_ms =
	    req->ttl_ms == 0 ? TTL_DEFAULT : KV_MAX(req->ttl_ms, TTL_LEAST);
	st->leasing = true;
	req_begin(st, &req->req, STORE_REQ_LEASE, deliver_lease);
	rv = req_submitted(&req->req, st->ops->lease(st, req), &req->err);
	st->leasing = rv == KV_OK;
	return rv;
}

void store_lease_mute(struct store *st)
{
	PRE(!st->leasing);
	if (st->lease != NULL) {
		st->lease->lost = NULL;
	}
}

static void deliver_end(struct store_req *r)
{
	struct store_lease_req *req =
	    kv_container_of(r, struct store_lease_req, req);

	store_hold_free(r->store->lease);
	req->cb(req);
}

int store_lease_end(struct store *st, struct store_lease_req *req)
{
	int rv = check_lease(st, req, "lease_end");

	if (rv != KV_OK) {
		return rv;
	}
	if (st->lease == NULL || st->lease->ending) {
		return kv_fail(&req->err, KV_KEY_NOT_FOUND,
			       "lease_end: this store has no lease");
	}
	store_hold_mute(st->lease);
	st->lease->ending = true;
	req_begin(st, &req->req, STORE_REQ_LEASE, deliver_end);
	rv = req_submitted(&req->req, st->ops->lease_end(st, req), &req->err);
	if (rv != KV_OK) {
		store_hold_free(st->lease);
	}
	return rv;
}

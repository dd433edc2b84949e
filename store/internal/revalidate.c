/* revalidate.c: the part of store_revalidate() that all backends share. */
#include "store/internal/revalidate.h"

#include "store/calls/store_impl.h"

static void deliver(struct store_req *r)
{
	struct store_revalidate *req =
	    kv_container_of(r, struct store_revalidate, req);

	/* Another connection may lead to another store, or to a restored one,
	 * in which the same indexes mean other values. */
	if (req->err.status != KV_OK ||
	    req->origin.epoch != req->listing->epoch ||
	    req->origin.index < req->listing->at) {
		req->is_current = false;
	}
	req->cb(req);
}

int store_revalidate(struct store *st, struct store_revalidate *req)
{
	const struct store_listing *l = req->listing;

	PRE(req->cb != NULL && l->n > 0 && l->dir.n > 1);
	if (store_accepts(st, &req->err) != KV_OK) {
		return req->err.status;
	}
	if (st->ops->revalidate == NULL) {
		return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
			       "backend %s cannot revalidate a listing",
			       st->ops->name);
	}
	if (l->newest > l->at) {
		return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
			       "the directory changed while it was listed");
	}
	req_begin(st, &req->req, STORE_REQ_REVALIDATE, deliver);
	return req_submitted(&req->req, st->ops->revalidate(st, req),
			     &req->err);
}

/* space.c: the part of store_space() that all backends share. */
#include "store/internal/space.h"

#include "store/calls/store_impl.h"

static void deliver(struct store_req *r)
{
	struct store_space *req = kv_container_of(r, struct store_space, req);

	req->cb(req);
}

int store_space(struct store *st, struct store_space *req)
{
	PRE(req->cb != NULL);
	if (store_accepts(st, &req->err) != KV_OK) {
		return req->err.status;
	}
	if (st->ops->space == NULL) {
		return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
			       "backend %s does not report its size",
			       st->ops->name);
	}
	req_begin(st, &req->req, STORE_REQ_SPACE, deliver);
	return req_submitted(&req->req, st->ops->space(st, req), &req->err);
}

/* history.c: the calls of history.h. */
#include "store/calls/store_impl.h"

bool store_is_past(const struct store *st)
{
	return uri_option(st->uri, "at") != NULL || st->is_snapshot;
}

struct store_moment store_past(const struct store *st)
{
	return st->past;
}

static void deliver(struct store_req *r)
{
	struct store_history *req =
	    kv_container_of(r, struct store_history, req);
	struct arena arena = req->arena;

	req->cb(req);
	arena_free(&arena);
}

int store_history(struct store *st, struct store_history *req)
{
	int rv;

	PRE(req->cb != NULL);
	kv_err_clear(&req->err);
	req->arena = (struct arena){0};
	req->events = NULL;
	req->n = 0;
	req->more = false;
	rv = store_accepts(st, &req->err);
	if (rv == KV_OK && st->ops->history == NULL) {
		rv = kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
			     "backend %s keeps no history; mirror the store "
			     "into sqlite:FILE?history=30d to get one",
			     st->ops->name);
	}
	if (rv == KV_OK && req->key.n > 0) {
		rv = check_key(st, req->key, &req->err);
	}
	if (rv != KV_OK) {
		return rv;
	}
	req_begin(st, &req->req, STORE_REQ_HISTORY, deliver);
	return req_submitted(&req->req, st->ops->history(st, req), &req->err);
}

/* member.c: the calls of member.h, except store_open_member(), which is in
 * store.c. */
#include "store/member.h"

#include "store/store_impl.h"

struct roster *store_roster(const struct store *st)
{
	return st->roster;
}

struct roster *store_roster_of(const struct store_registry *r, struct sched *s,
			       const struct uri *u)
{
	if (u->n_endpoints < 2) {
		return NULL;
	}
	return roster_get(r->shares, s, u->endpoints, u->n_endpoints);
}

static void deliver(struct store_req *r)
{
	struct store_identify *req =
	    kv_container_of(r, struct store_identify, req);

	req->cb(req);
}

int store_identify(struct store *st, struct store_identify *req)
{
	PRE(req->cb != NULL && st->roster == NULL);
	kv_err_clear(&req->err);
	req->cluster[0] = '\0';
	req->index = 0;
	if (store_accepts(st, &req->err) != KV_OK) {
		return req->err.status;
	}
	if (st->ops->identify == NULL) {
		return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
			       "backend %s has no clusters", st->ops->name);
	}
	req_begin(st, &req->req, STORE_REQ_IDENTIFY, deliver);
	return req_settle(&req->req, st->ops->identify(st, req), &req->err);
}

/* member.c: the calls of member.h, except store_open_member(), which is in
 * store.c. */
#include "store/internal/member.h"

#include <stdio.h>

#include "store/calls/store_impl.h"

struct roster *store_roster(const struct store *st)
{
	return st->roster;
}

const char *store_roster_area(const struct uri *u)
{
	const char *dc = uri_option(u, "dc");

	return dc == NULL ? "" : dc;
}

struct roster *store_roster_of(const struct store_registry *r, struct sched *s,
			       const struct uri *u)
{
	char kind[256];

	if (u->n_endpoints < 2) {
		return NULL;
	}
	/* The scheme chooses the default port. */
	(void)snprintf(kind, sizeof kind, "%s %s", u->scheme,
		       store_roster_area(u));
	return roster_get(r->shares, s, kind, u->endpoints, u->n_endpoints);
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
	return req_submitted(&req->req, st->ops->identify(st, req), &req->err);
}

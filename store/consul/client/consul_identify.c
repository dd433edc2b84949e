/* consul_identify.c: tells the agents of different clusters apart. A Consul
 * cluster has no ID, but all its agents name the same leader, and need no token
 * for that. */
#include <stdio.h>

#include "store/consul/client/consul_impl.h"
#include "store/internal/member.h"

static void end_call(struct store_identify *req)
{
	struct http_call *call = req->req.impl;

	http_cancel(call);
	http_call_reset(call);
	kv_free(call);
	store_done(&req->req);
}

/* The answer is an address in quotes, which are empty without a leader. */
static void answered(struct http_call *call)
{
	struct store_identify *req = call->ctx;
	const char *reply = (const char *)call->reply.p;
	const char *end = NULL;

	if (http_check(call, false) == KV_OK && call->reply.n > 2) {
		end = memchr(reply + 1, '"', call->reply.n - 1);
	}
	if (end == NULL || end == reply + 1) {
		(void)kv_fail(&req->err, KV_NOT_REACHABLE,
			      "consul: the agent names no leader");
	} else {
		(void)snprintf(req->cluster, sizeof req->cluster, "leader %.*s",
			       (int)(end - reply - 1), reply + 1);
	}
	end_call(req);
}

int consul_identify(struct store *st, struct store_identify *req)
{
	struct consul *c = consul_of(st);
	struct http_call *call = kv_calloc(1, sizeof *call);

	if (call == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "consul: no memory for a call");
	}
	buf_str(&call->path, "/v1/status/leader");
	if (c->dc != NULL) {
		buf_str(&call->path, "?dc=");
		buf_url(&call->path, slice_str(c->dc));
	}
	call->max_reply = 1024;
	call->done = answered;
	call->ctx = req;
	req->req.impl = call;
	http_start(c->http, call);
	return KV_OK;
}

void consul_identify_cancel(struct store_req *r)
{
	struct store_identify *req =
	    kv_container_of(r, struct store_identify, req);

	(void)kv_fail(&req->err, KV_CANCELED, "consul: canceled");
	end_call(req);
}

/* consul_datacenter.c: explains why a session was refused for a missing node.
 *
 * A session belongs to the node of the agent that is asked. The agent's own
 * datacenter registers that node soon after the start, but another one never
 * does. Both give the same answer, so the agent is asked where it is.
 *
 * /v1/agent/self would need a right that kvmirror's token lacks. The list of
 * datacenters needs none. It is sorted by distance, so the agent's own comes
 * first. */
#include <jansson.h>

#include "store/consul/lock/consul_lock.h"

#define MISSING_NODE "Missing node registration"

static bool lacks_node(struct http_call *call)
{
	return http_check(call, false) != KV_OK && call->reply.n > 0 &&
	       memmem(call->reply.p, call->reply.n, MISSING_NODE,
		      strlen(MISSING_NODE)) != NULL;
}

/* Without a usable list, the refusal stays an error that is retried. */
static void on_datacenters(struct http_call *call)
{
	struct session_call *l = call->ctx;
	json_t *list = NULL;
	const char *own;

	if (http_check(call, false) == KV_OK) {
		list = json_loadb((const char *)call->reply.p, call->reply.n, 0,
				  NULL);
	}
	own = json_string_value(json_array_get(list, 0));
	call->err = l->refusal;
	if (own != NULL && strcmp(own, l->c->dc) != 0) {
		(void)kv_fail_tagged(
		    &call->err, KV_BAD_ARGUMENT, KV_TAG_REMEDY,
		    "consul: an agent of %.64s cannot create a session in "
		    "%.64s; name an agent of datacenter %.64s in the URI",
		    own, l->c->dc, l->c->dc);
	}
	json_decref(list);
	l->created(call);
}

void session_check_datacenter(struct http_call *call)
{
	struct session_call *l = call->ctx;

	if (l->c->dc != NULL && lacks_node(call)) {
		l->refusal = call->err;
		buf_str(&call->path, "/v1/catalog/datacenters");
		session_send(l, false, on_datacenters);
	} else {
		l->created(call);
	}
}

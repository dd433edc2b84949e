/* consul_answer.c: what an answer means: the status that a caller gets, and the
 * sentence that names the server and what it said. */
#include "store/consul/client/consul_http.h"

#include <stdio.h>

static bool says(const struct http_call *call, const char *what)
{
	return call->reply.n > 0 &&
	       memmem(call->reply.p, call->reply.n, what, strlen(what)) != NULL;
}

/* Since 1.21.5, Consul refuses some names in paths, with status 500. */
static bool refuses_name(const struct http_call *call)
{
	return call->code == 500 && says(call, "invalid key name");
}

bool http_is_refused(const struct http_call *call)
{
	if (call->err.status != KV_OK || call->probing) {
		return false;
	}
	return call->code == 400 || refuses_name(call);
}

bool http_demands_strict(const struct http_call *call)
{
	return says(call, "keys should respect");
}

/* rpc_rate answers 429. request_limits answers 429, or 503 for what only the
 * leader can do; an agent that does not know that error passes it on as 500. */
bool http_is_limited(const struct http_call *call)
{
	return call->code == 429 ||
	       (call->code >= 500 && says(call, "rate limit exceeded"));
}

bool http_lacks_rights(const struct http_call *call)
{
	return call->code == 403 && says(call, "Permission denied");
}

bool http_verifier_failed(const struct http_call *call)
{
	return call->code == 500 && says(call, "updating verifier state");
}

bool http_lost_leadership(const struct http_call *call)
{
	return call->code == 500 && says(call, "leadership lost");
}

enum http_excess http_excess_of(const struct http_call *call)
{
	if (call->code != 413) {
		return HTTP_EXCESS_NONE;
	}
	if (says(call, "Value for key")) {
		return HTTP_EXCESS_VALUE;
	}
	return says(call, "too many operations") ? HTTP_EXCESS_OPS
						 : HTTP_EXCESS_BYTES;
}

/* Consul also uses status 500 for requests that every server would refuse. */
static bool blames_request(const struct http_call *call)
{
	static const char *const texts[] = {
	    "Permission denied",	 "ACL not found",   "invalid key name",
	    "invalid session",		 "Invalid Session", "session lookup",
	    "Missing node registration", "does not exist"};

	for (size_t i = 0; i < KV_COUNT(texts); i++) {
		if (call->code == 500 && says(call, texts[i])) {
			return true;
		}
	}
	return http_verifier_failed(call);
}

/* Could the error come from another datacenter? An agent puts "rpc error"
 * before the errors of requests that it has forwarded. */
static bool may_be_remote(const struct http_call *call)
{
	if (memmem(call->path.p, call->path.n, "dc=", 3) == NULL) {
		return false;
	}
	return call->head.no_leader || says(call, "rpc error") ||
	       says(call, "No path to datacenter") || says(call, "Remote DC");
}

/* Has the roster found that other servers work, and this one does not? */
static bool do_only_others_work(const struct http_call *call)
{
	const struct servers *s = &call->client->servers;

	return roster_is_partly_down(s->roster) &&
	       servers_standing(s, call->server) != ROSTER_ADMITTED;
}

bool http_is_unavailable(const struct http_call *call)
{
	bool is_result = call->code == 200 || call->code == 404;
	bool has_failed = is_result ? call->head.no_leader : call->code >= 500;

	if (!has_failed || call->oversized || http_is_limited(call) ||
	    blames_request(call)) {
		return false;
	}
	return !may_be_remote(call) || do_only_others_work(call);
}

/* Does the server not know the token yet, because it has just started? */
static bool is_starting(const struct http_call *call)
{
	const struct http_client *c = call->client;

	return c->served && c->failed_ms != 0 &&
	       sched_now(c->sched) - c->failed_ms < HTTP_START_MS &&
	       says(call, "ACL not found");
}

/* The status for a 5xx answer: was a write surely not done? */
static int server_trouble(const struct http_call *call)
{
	if (says(call, "Permission denied") || says(call, "ACL not found")) {
		return KV_DENIED;
	}
	if (!call->mutates || call->probing ||
	    says(call, "No cluster leader")) {
		return KV_NOT_REACHABLE;
	}
	return KV_UNKNOWN_OUTCOME;
}

static struct slice trimmed(struct slice s)
{
	while (s.n > 0 && s.p[0] <= ' ') {
		s = slice_of(s.p + 1, s.n - 1);
	}
	while (s.n > 0 && s.p[s.n - 1] <= ' ') {
		s.n--;
	}
	return s;
}

/* Is the answer a web page? Consul sends none: it comes from a proxy. */
static bool is_page(const struct http_call *call)
{
	struct slice s = trimmed(slice_of(call->reply.p, call->reply.n));

	return call->head.index == 0 && s.n > 0 && s.p[0] == '<';
}

/* The text of an answer in one line; of a web page its title. */
static const char *said(const struct http_call *call, char *buf, size_t cap)
{
	static const char needle[] = "<title>";
	struct slice s = trimmed(slice_of(call->reply.p, call->reply.n));
	char title[SLICE_PRINT_MAX / 2] = "without a title";
	const uint8_t *from, *to;

	if (!is_page(call)) {
		return slice_print(s, buf, cap);
	}
	from = memmem(s.p, s.n, needle, sizeof needle - 1);
	if (from != NULL) {
		from += sizeof needle - 1;
		to = memchr(from, '<', s.n - (size_t)(from - s.p));
		s = slice_of(from, to == NULL ? 0 : (size_t)(to - from));
		(void)slice_print(trimmed(s), title, sizeof title);
	}
	(void)snprintf(buf, cap,
		       "a web page (%s), so this is not Consul but a proxy",
		       title);
	return buf;
}

int http_check(struct http_call *call, bool empty_ok)
{
	const char *server = call->client->bases[call->server];
	bool wrote = call->mutates && !call->probing;
	char text[SLICE_PRINT_MAX];
	int status;

	if (call->err.status != KV_OK) {
		return call->err.status;
	}
	if (call->code == 200 && is_page(call)) {
		status = wrote ? KV_UNKNOWN_OUTCOME : KV_BROKEN;
		return kv_fail(&call->err, status, "consul: %s answers %s",
			       server, said(call, text, sizeof text));
	}
	empty_ok = empty_ok && !is_page(call);
	if (call->code == 200 || (call->code == 404 && empty_ok)) {
		if (!call->head.no_leader) {
			return KV_OK;
		}
		status = wrote ? KV_UNKNOWN_OUTCOME : KV_NOT_REACHABLE;
		return kv_fail(&call->err, status, "consul: %s has no leader",
			       server);
	}
	if (call->code == 400 && says(call, "Consul Enterprise feature")) {
		return kv_fail(
		    &call->err, KV_BAD_ARGUMENT,
		    "consul: %s is not Consul Enterprise, and has no "
		    "namespaces or partitions: remove the options "
		    "namespace and partition from the URI",
		    server);
	}
	if (call->code == 400 && says(call, "HTTPS")) {
		return kv_fail(&call->err, KV_BROKEN,
			       "consul: %s uses TLS; write consuls://", server);
	}
	if (http_is_limited(call)) {
		return kv_fail_tagged(
		    &call->err, KV_NOT_REACHABLE, KV_TAG_CLIENT_REFUSED,
		    "consul: %s answers %ld: a rate limit is blocking all "
		    "requests; raise %s",
		    server, call->code,
		    is_page(call) ? "the proxy's limit"
				  : "its rpc_rate or request_limits");
	}
	if (is_starting(call)) {
		status = KV_NOT_REACHABLE;
	} else if (call->code == 401 || call->code == 403) {
		status = KV_DENIED;
	} else if (call->code == 413) {
		status = KV_TOO_LARGE;
	} else if (call->code >= 500 && !refuses_name(call)) {
		status = server_trouble(call);
	} else {
		status = KV_BROKEN;
	}
	return kv_fail_tagged(&call->err, status,
			      says(call, "Permission denied") ? KV_TAG_RIGHTS
							      : 0,
			      "consul: %s answers %ld: %s", server, call->code,
			      said(call, text, sizeof text));
}

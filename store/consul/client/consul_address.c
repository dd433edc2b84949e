/* consul_address.c: gives curl the addresses of the servers' names, so that it
 * never looks one up itself: it would wait for that on the loop.
 *
 *   address_submit --addresses are known------------> curl
 *          `--------resolve_start --> resolved_cb --> curl, or the call fails
 *
 * curl decides by itself when it opens a connection, so every call carries the
 * addresses. They are kept until a call or a connection to that server fails,
 * or until its last connection is closed. The URL has the name, for TLS and the
 * Host header.
 */
#include "store/consul/client/consul_loop.h"

#include <stdio.h>

static struct http_host *host_of(const struct http_call *call)
{
	return &call->client->hosts[call->server];
}

bool address_init(struct http_client *c)
{
	struct addresses unused;

	c->hosts = kv_calloc(c->servers.n, sizeof *c->hosts);
	for (size_t i = 0; c->hosts != NULL && i < c->servers.n; i++) {
		c->hosts[i].is_name =
		    !addresses_parse(c->servers.all[i].host, &unused);
	}
	return c->hosts != NULL;
}

/* "name:port:address,[address]", which replaces what curl knows of the name.
 * NULL: no memory. */
static struct curl_slist *entry_for_curl(const struct net_server *server,
					 const struct addresses *addresses)
{
	struct consul_buf b = {0};
	struct curl_slist *entry = NULL;
	char text[ADDRESS_TEXT_MAX];

	buf_str(&b, server->host);
	buf_str(&b, ":");
	buf_str(&b, server->port);
	for (size_t i = 0; i < addresses->n; i++) {
		const union address *a = &addresses->all[i];
		bool v6 = a->any.sa_family == AF_INET6;

		/* curl would refuse the whole entry for an interface. */
		text[strcspn(address_text(a, text), "%")] = '\0';
		buf_str(&b, i == 0 ? ":" : ",");
		buf_str(&b, v6 ? "[" : "");
		buf_str(&b, text);
		buf_str(&b, v6 ? "]" : "");
	}
	buf_end(&b);
	if (!b.failed) {
		entry = curl_slist_append(NULL, (const char *)b.p);
	}
	buf_free(&b);
	return entry;
}

static bool give_to_curl(struct http_call *call)
{
	const struct http_client *c = call->client;
	const struct http_host *host = host_of(call);

	if (host->is_name) {
		call->addresses = entry_for_curl(&c->servers.all[call->server],
						 &host->resolved.addresses);
		if (call->addresses == NULL ||
		    curl_easy_setopt(call->easy, CURLOPT_RESOLVE,
				     call->addresses) != CURLE_OK) {
			return false;
		}
	}
	if (curl_multi_add_handle(c->multi, call->easy) != CURLM_OK) {
		return false;
	}
	http_submitted(call);
	return true;
}

static void resolved_cb(void *ctx, const struct resolved *r)
{
	struct http_call *call = ctx;
	struct http_host *host = host_of(call);

	call->lookup = NULL;
	if (r->addresses.n == 0) {
		(void)snprintf(call->why, sizeof call->why, "%s", r->trouble);
		http_finished(call, CURLE_COULDNT_RESOLVE_HOST);
		return;
	}
	if (!host->known) {
		host->known = true;
		host->resolved = *r;
		loop_drop_moved(call->client, call->server);
	}
	if (!give_to_curl(call)) {
		http_finished(call, CURLE_OUT_OF_MEMORY);
	}
}

bool address_submit(struct http_call *call, uint64_t timeout_ms)
{
	const struct http_client *c = call->client;
	const struct http_host *host = host_of(call);

	if (!host->is_name || host->known) {
		return give_to_curl(call);
	}
	call->looked_up = true;
	call->lookup =
	    resolve_start(c->sched, c->servers.all[call->server].host,
			  timeout_ms, resolved_cb, call);
	return call->lookup != NULL;
}

void address_release(struct http_call *call)
{
	resolve_cancel(call->lookup);
	call->lookup = NULL;
	curl_slist_free_all(call->addresses);
	call->addresses = NULL;
}

void address_avoid(const struct http_call *call)
{
	struct http_host *host = host_of(call);

	/* Only the first of several calls that have met the same address. */
	if (host->known) {
		resolved_note_silent(
		    &host->resolved,
		    call->client->servers.all[call->server].host, 0);
	}
	host->known = false;
}

void address_failed(struct http_call *call, CURLcode rc)
{
	struct http_host *host = host_of(call);

	if (rc == CURLE_OPERATION_TIMEDOUT) {
		address_avoid(call);
	}
	host->known = false;
	if (rc != CURLE_COULDNT_RESOLVE_HOST) {
		resolved_explain(&host->resolved, call->err.text,
				 sizeof call->err.text);
	}
	if (rc == CURLE_COULDNT_CONNECT && host->is_name && !call->looked_up) {
		/* The server may have moved. That does not count as an attempt.
		 */
		call->looked_up = true;
		call->attempts++;
	}
}

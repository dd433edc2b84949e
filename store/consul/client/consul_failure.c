/* consul_failure.c: the status and the text for a call that got no answer. */
#include "store/consul/client/consul_failure.h"

#include <uv.h>

#include "store/net/client_cert.h"
#include "store/store_ops.h"

void failure_set_epoch(struct http_call *call)
{
	(void)kv_fail(&call->err, KV_NOT_REACHABLE, "consul: %s",
		      call->mutates
			  ? STORE_EPOCH_OVER
			  : "the connection that the watch relied on was lost");
}

static bool is_trust(CURLcode rc)
{
	return rc == CURLE_PEER_FAILED_VERIFICATION ||
	       rc == CURLE_SSL_CERTPROBLEM || rc == CURLE_SSL_CACERT_BADFILE ||
	       rc == CURLE_SSL_ISSUER_ERROR;
}

/* curl's own text repeats the address, and leaves out the cause. */
static const char *why_not_connected(const struct http_call *call,
				     const char *curl_text)
{
	long os_errno = 0;

	(void)curl_easy_getinfo(call->easy, CURLINFO_OS_ERRNO, &os_errno);
	if (os_errno == 0) {
		return curl_text;
	}
	return uv_strerror(uv_translate_sys_error((int)os_errno));
}

bool failure_is_certificate_page(const struct http_call *call)
{
	/* "The SSL certificate error", "No required SSL certificate was sent"
	 */
	static const char words[] = " SSL certificate ";
	long code = 0;

	(void)curl_easy_getinfo(call->easy, CURLINFO_RESPONSE_CODE, &code);
	return code == 400 && call->reply.n > 0 && call->reply.p[0] == '<' &&
	       memmem(call->reply.p, call->reply.n, words, sizeof words - 1) !=
		   NULL;
}

/* If a reset follows an alert, curl may report only the reset. It reads the
 * alert while it closes the connection, and its next handshake discards it. */
void failure_note_close(struct http_client *c, size_t server)
{
	c->hosts[server].has_alert =
	    c->servers.use_tls && client_cert_take_alert(c->servers.tls.cert);
}

/* Has the server refused our certificate? */
static bool is_refused(const struct http_call *call, CURLcode rc)
{
	const struct servers *s = &call->client->servers;

	if (rc == CURLE_HTTP_RETURNED_ERROR ||
	    client_cert_is_refused(s->tls.cert, call->why)) {
		return true;
	}
	/* This is how curl reports the alert "certificate expired" in TLS 1.2.
	 * If the server's certificate is at fault, it names the problem. */
	if (strcmp(call->why, "SSL certificate verification failed") == 0) {
		return true;
	}
	return rc == CURLE_SEND_ERROR &&
	       call->client->hosts[call->server].has_alert;
}

static void set_refused(struct http_call *call)
{
	const struct http_client *c = call->client;

	(void)kv_fail_tagged(
	    &call->err, KV_NOT_REACHABLE, KV_TAG_CLIENT_REFUSED,
	    "consul: %s refuses the TLS connection", c->bases[call->server]);
	client_cert_explain(c->servers.tls.cert, &call->err);
}

void failure_translate(struct http_call *call, CURLcode rc)
{
	const struct http_client *c = call->client;
	const char *why =
	    call->why[0] != '\0' ? call->why : curl_easy_strerror(rc);
	const char *hint = "";
	int status = KV_NOT_REACHABLE;
	unsigned tags = 0;

	if (call->wrong_epoch) {
		failure_set_epoch(call);
		return;
	}
	if (call->data_status != KV_OK) {
		(void)kv_fail(&call->err, call->data_status,
			      "consul: %s: cannot accept a response: %s",
			      c->bases[c->cur],
			      call->too_long
				  ? "it is larger than any valid response"
				  : kv_status_text(call->data_status));
		return;
	}
	if (is_refused(call, rc)) {
		set_refused(call);
		return;
	}
	if (rc == CURLE_OUT_OF_MEMORY) {
		status = KV_NO_MEMORY;
	} else if (is_trust(rc)) {
		status = KV_DENIED;
		tags = KV_TAG_CERTIFICATE;
		hint = " (the server's certificate: options ca and "
		       "server_name)";
	} else if (rc == CURLE_SSL_CONNECT_ERROR &&
		   strstr(why, "wrong version") != NULL) {
		tags = KV_TAG_REMEDY;
		why = "this port does not use TLS; write consul://";
	} else if (rc == CURLE_COULDNT_CONNECT) {
		why = why_not_connected(call, why);
	} else if (rc == CURLE_OPERATION_TIMEDOUT) {
		status = KV_TIMED_OUT;
	} else if (rc == CURLE_SEND_ERROR) {
		/* curl may say no more than "select/poll returned error". */
		hint = " (the connection was lost)";
	}
	(void)kv_fail_tagged(&call->err, status, tags, "consul: %s: %s%s",
			     c->bases[c->cur], why, hint);
}

void failure_set_outcome(struct http_call *call)
{
	if (call->mutates && call->sent && !call->wrong_epoch &&
	    call->err.status != KV_OK) {
		call->err.status = KV_UNKNOWN_OUTCOME;
	}
}

/* consul_transfer.c: sets up curl's transfer for one attempt of a call: the
 * options, and the callbacks that send the body and take the answer. */
#include <stdio.h>

#include "store/base/files/ca_bundle.h"
#include "store/base/text/decimal.h"
#include "store/consul/client/consul_loop.h"

/* ---- curl's callbacks ---------------------------------------------------- */

static size_t on_read(char *to, size_t size, size_t n, void *ctx)
{
	struct http_call *call = ctx;
	size_t left = call->body.n - call->body_at;
	size_t part = KV_MIN(left, size * n);

	if (call->need_epoch != 0 && call->need_epoch != call->client->epoch) {
		call->wrong_epoch = true;
		return CURL_READFUNC_ABORT;
	}
	call->sent = true;
	http_note_moved(call);
	memcpy(to, call->body.p + call->body_at, part);
	call->body_at += part;
	return part;
}

/* curl must not send a write twice. */
static int on_seek(void *ctx, curl_off_t offset, int origin)
{
	struct http_call *call = ctx;

	if (origin != SEEK_SET || offset != 0 ||
	    (call->mutates && call->body_at > 0)) {
		return CURL_SEEKFUNC_FAIL;
	}
	call->body_at = 0;
	return CURL_SEEKFUNC_OK;
}

static size_t on_write(char *p, size_t size, size_t n, void *ctx)
{
	struct http_call *call = ctx;
	size_t most = call->max_reply != 0 ? call->max_reply : HTTP_REPLY_MAX;
	long code = 0;

	n *= size;
	http_note_moved(call);
	(void)curl_easy_getinfo(call->easy, CURLINFO_RESPONSE_CODE, &code);
	if (call->data != NULL && code == 200) {
		call->data_status = call->data(call, (uint8_t *)p, n);
		return call->data_status == KV_OK ? n : 0;
	}
	if (n > most - call->reply.n) {
		call->data_status = KV_BROKEN;
		call->too_long = true;
		return 0;
	}
	buf_add(&call->reply, p, n);
	if (call->reply.failed) {
		call->data_status = KV_NO_MEMORY;
		return 0;
	}
	return n;
}

/* Empty if there is no such header. */
static struct slice header_value(CURL *easy, const char *name)
{
	struct curl_header *h;

	if (curl_easy_header(easy, name, 0, CURLH_HEADER, -1, &h) !=
	    CURLHE_OK) {
		return slice_str("");
	}
	return slice_str(h->value);
}

static bool header_is(CURL *easy, const char *name, const char *value)
{
	return slice_eq(header_value(easy, name), slice_str(value));
}

static struct http_head read_head(CURL *easy)
{
	struct http_head h = {
	    .whole = true,
	    .no_leader = header_is(easy, "X-Consul-KnownLeader", "false"),
	    .closes = header_is(easy, "Connection", "close"),
	    .filtered =
		header_is(easy, "X-Consul-Results-Filtered-By-ACLs", "true")};

	(void)decimal_parse(header_value(easy, "X-Consul-Index"), &h.index);
	return h;
}

static size_t on_header(char *line, size_t size, size_t n, void *ctx)
{
	struct http_call *call = ctx;

	n *= size;
	http_note_moved(call);
	if (slice_starts(slice_of(line, n), slice_str("HTTP/"))) {
		/* An interim answer may have come before. */
		call->head = (struct http_head){0};
	} else if (n <= strlen("\r\n")) {
		call->head = read_head(call->easy);
	}
	if (call->head.closes) {
		loop_expect_close(call);
	}
	return n;
}

/* ---- options ------------------------------------------------------------- */

#define SET(call, option, value)                                             \
	((void)((call)->data_status == KV_OK &&                              \
		curl_easy_setopt((call)->easy, option, value) != CURLE_OK && \
		((call)->data_status = KV_NO_MEMORY)))

static void set_tls(struct http_call *call)
{
	const struct http_client *c = call->client;
	const char *bundle = ca_bundle_path();

	if (c->servers.tls.skip_verify) {
		SET(call, CURLOPT_SSL_VERIFYPEER, 0L);
		SET(call, CURLOPT_SSL_VERIFYHOST, 0L);
	}
	if (c->servers.tls.ca != NULL) {
		SET(call, CURLOPT_CAINFO, c->servers.tls.ca);
		SET(call, CURLOPT_CAPATH, NULL);
	} else if (bundle != NULL) {
		SET(call, CURLOPT_CAINFO, bundle);
	}
	if (c->servers.tls.cert != NULL) {
		SET(call, CURLOPT_SSLCERT, c->servers.tls.cert);
		SET(call, CURLOPT_SSLKEY,
		    c->servers.tls.key != NULL ? c->servers.tls.key
					       : c->servers.tls.cert);
	}
#if LIBCURL_VERSION_NUM >= 0x075700
	/* otherwise curl would use a CA file that was replaced for a day */
	SET(call, CURLOPT_CA_CACHE_TIMEOUT, 0L);
#endif
	SET(call, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
}

/* See http_call.oversized. The length is 1 TiB. */
static void set_oversized(struct http_call *call)
{
	if (call->lines == NULL ||
	    curl_slist_append(call->lines, "Content-Length: 1099511627776") ==
		NULL) {
		call->data_status = KV_NO_MEMORY;
	}
	SET(call, CURLOPT_FRESH_CONNECT, 1L);
	SET(call, CURLOPT_FORBID_REUSE, 1L);
}

static void set_body(struct http_call *call)
{
	if (call->oversized) {
		set_oversized(call);
	}
	SET(call, CURLOPT_UPLOAD, 1L);
	SET(call, CURLOPT_INFILESIZE_LARGE, (curl_off_t)call->body.n);
	SET(call, CURLOPT_READFUNCTION, on_read);
	SET(call, CURLOPT_READDATA, call);
	SET(call, CURLOPT_SEEKFUNCTION, on_seek);
	SET(call, CURLOPT_SEEKDATA, call);
}

/* With a server_name the URL has that name, and "name:port:host:port" tells
 * curl to connect to the server's own address. */
static void set_url(struct http_call *call)
{
	const struct http_client *c = call->client;
	const struct consul_buf *path =
	    call->was_strict ? &call->strict_path : &call->path;
	const char *base = c->bases[c->cur];
	struct consul_buf url = {0};
	struct consul_buf to = {0};
	const char *host = strstr(base, "://") + 3;
	const char *port = strrchr(base, ':');

	buf_add(&url, base, (size_t)(host - base));
	if (c->servers.tls.server_name != NULL) {
		buf_str(&url, c->servers.tls.server_name);
		buf_str(&url, port);
		buf_str(&to, "::");
		buf_str(&to, host);
		buf_end(&to);
	} else {
		buf_str(&url, host);
	}
	buf_str(&url, c->base_path != NULL ? c->base_path : "");
	if (call->probing) {
		place_probe_path(call, &url);
	} else {
		buf_add(&url, path->p, path->n);
	}
	buf_end(&url);
	if (url.failed || to.failed) {
		call->data_status = KV_NO_MEMORY;
	} else {
		SET(call, CURLOPT_URL, url.p);
		if (to.n > 0) {
			call->to = curl_slist_append(NULL, (const char *)to.p);
			SET(call, CURLOPT_CONNECT_TO, call->to);
		}
	}
	buf_free(&url);
	buf_free(&to);
}

static void set_lines(struct http_call *call)
{
	call->secrets_n = http_secrets_n(call->client);
	call->lines = http_lines(call->client);
	if (call->lines == NULL) {
		call->data_status = KV_NO_MEMORY;
	} else {
		SET(call, CURLOPT_HTTPHEADER, call->lines);
	}
}

uint64_t http_connect_ms(const struct http_client *c)
{
	return KV_MAX(c->servers.timeout_ms / c->servers.n, 1);
}

void http_set_options(struct http_call *call)
{
	struct http_client *c = call->client;

	set_url(call);
	SET(call, CURLOPT_PRIVATE, call);
	SET(call, CURLOPT_NOSIGNAL, 1L);
	SET(call, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	SET(call, CURLOPT_PROTOCOLS_STR, "http,https");
	SET(call, CURLOPT_PROXY, "");
	set_lines(call);
	SET(call, CURLOPT_ERRORBUFFER, call->why);
	SET(call, CURLOPT_WRITEFUNCTION, on_write);
	SET(call, CURLOPT_WRITEDATA, call);
	SET(call, CURLOPT_HEADERFUNCTION, on_header);
	SET(call, CURLOPT_HEADERDATA, call);
	SET(call, CURLOPT_CONNECTTIMEOUT_MS, (long)http_connect_ms(c));
	SET(call, CURLOPT_MAXAGE_CONN, HTTP_IDLE_S);
	SET(call, CURLOPT_TCP_KEEPALIVE, 1L);
	SET(call, CURLOPT_TCP_KEEPIDLE, 15L);
	SET(call, CURLOPT_TCP_KEEPINTVL, 5L);
	if (call->gzip || (call->values && line_packs(&c->line))) {
		SET(call, CURLOPT_ACCEPT_ENCODING, "gzip");
	}
	if (call->body.n > 0 && !call->probing) {
		set_body(call);
	}
	set_tls(call);
	loop_watch_sockets(call);
}

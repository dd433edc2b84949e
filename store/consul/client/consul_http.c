/* consul_http.c: starts, repeats and ends HTTP calls to the Consul servers.
 * consul_transfer.c sets up each attempt, and consul_loop.c connects curl with
 * the loop. */
#include "store/consul/client/consul_http.h"

#include "store/consul/client/consul_failure.h"
#include "store/consul/client/consul_loop.h"

static void end_call(struct http_call *call)
{
	struct http_client *c = call->client;

	call->going = false;
	c->n_queued -= call->queued;
	call->queued = false;
	list_remove(&call->turn);
	list_remove(&call->undecided);
	if (call->counted) {
		call->counted = false;
		c->waits--;
		c->short_waits -= call->wait_ms <= HTTP_WAIT_SHORT_MS;
		loop_set_limit(c);
		sched_post(c->sched, &c->drain); /* the next one may wait now */
	}
	buf_free(&call->path);
	buf_free(&call->strict_path);
	buf_free(&call->if_denied.path);
	buf_free(&call->if_denied.strict_path);
	buf_free(&call->body);
}

static void drop_easy(struct http_call *call)
{
	sched_timer_stop(&call->silence);
	if (call->easy != NULL) {
		(void)curl_multi_remove_handle(call->client->multi, call->easy);
		curl_easy_cleanup(call->easy);
		call->easy = NULL;
	}
	curl_slist_free_all(call->lines);
	curl_slist_free_all(call->to);
	call->lines = call->to = NULL;
	address_release(call);
}

/* Ends a transfer before its answer. A server that is waiting for a change does
 * not notice, and keeps the connection. */
static void abandon(struct http_call *call)
{
	if (call->easy != NULL && call->wait_ms > 0 && call->fd >= 0 &&
	    !call->head.whole && !loop_peer_left(call->fd)) {
		admit_abandon(call);
	}
	drop_easy(call);
}

/* ---- starting ------------------------------------------------------------ */

/* A write cannot be repeated at another server. So a read goes ahead of it,
 * until the server is known to work. */
static bool must_find_server(const struct http_call *call)
{
	const struct http_client *c = call->client;

	return call->mutates && c->servers.n > 1 && !c->is_available;
}

/* Starts one attempt. False: it could not begin, and call->err says why. */
static bool attempt(struct http_call *call)
{
	call->body_at = 0;
	call->code = 0;
	call->reply.n = 0;
	call->too_long = false;
	call->needs_lookup = false;
	call->head = (struct http_head){0};
	call->data_status = KV_OK;
	call->why[0] = '\0';
	call->was_strict = call->client->strict && call->strict_path.n > 0;
	call->probing = place_needs_probe(call) || must_find_server(call);
	call->server = call->client->cur;
	call->born = call->client->epoch;
	call->easy = curl_easy_init();
	if (call->easy == NULL) {
		(void)kv_fail(&call->err, KV_NO_MEMORY,
			      "consul: no memory for a call");
		return false;
	}
	call->fd = -1;
	http_set_options(call);
	if (call->data_status != KV_OK ||
	    !address_submit(call, http_connect_ms(call->client))) {
		drop_easy(call);
		(void)kv_fail(&call->err, KV_NO_MEMORY,
			      "consul: no memory for a call");
		return false;
	}
	return true;
}

void http_fail_later(struct http_call *call)
{
	list_remove(&call->link);
	list_push_back(&call->client->failed, &call->link);
	sched_post(call->client->sched, &call->client->drain);
}

static bool attempt_again(struct http_call *call)
{
	if (call->again != NULL) {
		call->again(call);
	}
	kv_err_clear(&call->err);
	if (call->need_epoch != 0 && call->need_epoch != call->client->epoch) {
		failure_set_epoch(call);
		return false;
	}
	return admit_server(call) ? attempt(call) : call->err.status == KV_OK;
}

void http_send(struct http_call *call)
{
	if (!attempt_again(call)) {
		http_fail_later(call);
	}
}

/* Did memory run out while the request was put together? */
static bool is_incomplete(const struct http_call *call)
{
	return call->path.failed || call->strict_path.failed ||
	       call->if_denied.path.failed ||
	       call->if_denied.strict_path.failed || call->body.failed;
}

void http_start(struct http_client *c, struct http_call *call)
{
	PRE(!call->going && call->done != NULL);
	kv_err_clear(&call->err);
	call->client = c;
	call->going = true;
	call->sent = false;
	call->wrong_epoch = false;
	call->attempts = c->servers.n;
	call->looked_up = false;
	call->code = 0;
	place_operations(call);
	call->body_bytes = call->body.n;
	buf_end(&call->path);
	list_init(&call->link);
	list_init(&call->turn);
	list_init(&call->undecided);
	if (is_incomplete(call)) {
		(void)kv_fail(&call->err, KV_NO_MEMORY,
			      "consul: no memory for a call");
		http_fail_later(call);
	} else if (call->need_epoch != 0 && call->need_epoch != c->epoch) {
		failure_set_epoch(call);
		http_fail_later(call);
	} else {
		admit_call(call);
	}
}

void http_cancel(struct http_call *call)
{
	if (!call->going) {
		return;
	}
	list_remove(&call->link);
	loop_leave(call);
	call->client->we_close = true;
	abandon(call);
	call->client->we_close = false;
	end_call(call);
}

bool http_going(const struct http_call *call)
{
	return call->going;
}

void http_call_reset(struct http_call *call)
{
	PRE(!call->going);
	buf_free(&call->reply);
}

/* ---- ending -------------------------------------------------------------- */

static bool try_next(struct http_call *call)
{
	bool safe = !call->mutates || !call->sent;

	if (call->attempts <= 1 || !safe || call->wrong_epoch ||
	    call->data_status != KV_OK || call->err.status == KV_NO_MEMORY) {
		return false;
	}
	call->attempts--;
	return attempt_again(call);
}

/* A call that was denied was not done. If the secrets were replaced since, it
 * is sent again with the new ones. */
static bool try_secrets(struct http_call *call)
{
	struct http_client *c = call->client;

	if ((call->code != 401 && call->code != 403) ||
	    (call->secrets_n == http_secrets_n(c) && !http_secrets_renew(c))) {
		return false;
	}
	call->sent = false;
	return attempt_again(call);
}

/* The server refuses the name in the path: strict_path takes over. Other
 * calls keep their paths unless they would be refused too, because a strict
 * path may list far more names. */
static bool try_strict(struct http_call *call)
{
	if (call->strict_path.n == 0 || call->was_strict ||
	    !http_is_refused(call)) {
		return false;
	}
	if (http_demands_strict(call)) {
		call->client->strict = true;
	}
	buf_free(&call->path);
	call->path = call->strict_path;
	call->strict_path = (struct consul_buf){0};
	return attempt_again(call);
}

/* The token lacks the rights for the call, or its name is refused: the paths of
 * if_denied take over. */
static bool try_if_denied(struct http_call *call)
{
	bool is_denied = http_lacks_rights(call) || http_is_refused(call);

	if (call->if_denied.path.n == 0 || !is_denied) {
		return false;
	}
	buf_free(&call->path);
	buf_free(&call->strict_path);
	call->path = call->if_denied.path;
	call->strict_path = call->if_denied.strict_path;
	call->if_denied.path = (struct consul_buf){0};
	call->if_denied.strict_path = (struct consul_buf){0};
	return attempt_again(call);
}

/* The probe was answered. If the server has accepted it, the request
 * follows; otherwise the call ends with the probe's error. The token need not
 * have rights to the probe's key. */
static bool try_after_probe(struct http_call *call)
{
	if (!call->probing || call->err.status != KV_OK ||
	    (!http_lacks_rights(call) && http_check(call, true) != KV_OK)) {
		return false;
	}
	if (place_needs_probe(call) && call->server == call->client->cur) {
		call->client->enterprise_epoch = call->client->epoch;
	}
	call->code = 0;
	return attempt_again(call);
}

/* True: the server's answer has led to another attempt. */
static bool try_after_answer(struct http_call *call)
{
	if (http_is_unavailable(call) && try_next(call)) {
		return true;
	}
	return try_secrets(call) || try_strict(call) || try_if_denied(call) ||
	       try_after_probe(call);
}

/* Begins a new epoch at the next server, unless another call that failed there
 * has done so. */
static void leave_server(const struct http_call *call, uint64_t epoch)
{
	struct http_client *c = call->client;
	bool is_first =
	    c->servers.n > 1 ? call->server == c->cur : epoch == c->epoch;

	c->failed_ms = sched_now(c->sched);
	loop_drop_idle(call);
	if (is_first) {
		http_raise(c);
		c->is_available = false;
		c->cur = (c->cur + 1) % c->servers.n;
		c->line = (struct consul_line){0};
	}
}

static void on_failure(struct http_call *call, CURLcode rc, uint64_t epoch)
{
	failure_translate(call, rc);
	if (call->wrong_epoch || call->data_status != KV_OK ||
	    call->err.status == KV_NO_MEMORY) {
		return;
	}
	if (call->needs_lookup) {
		call->attempts++; /* the server was not tried */
		return;
	}
	address_failed(call, rc);
	leave_server(call, epoch);
}

/* Counts a complete answer in the estimate of the line. libcurl takes its
 * PRETRANSFER time after it has sent the request, and on a busy machine the
 * answer may have come by then. So the time counts from the end of the
 * handshakes. */
static void note_line(const struct http_call *call)
{
	struct http_client *c = call->client;
	curl_off_t tcp = 0, tls = 0, took = 0;

	if (call->wait_ms > 0) {
		return; /* its time is that of the server's wait */
	}
	(void)curl_easy_getinfo(call->easy, CURLINFO_CONNECT_TIME_T, &tcp);
	(void)curl_easy_getinfo(call->easy, CURLINFO_APPCONNECT_TIME_T, &tls);
	(void)curl_easy_getinfo(call->easy, CURLINFO_TOTAL_TIME_T, &took);
	took -= KV_MAX(tcp, tls);
	line_note(&c->line, (uint64_t)KV_MAX(took, 0),
		  call->values ? call->bytes : 0);
}

static void on_answer(struct http_call *call, uint64_t epoch)
{
	(void)curl_easy_getinfo(call->easy, CURLINFO_RESPONSE_CODE,
				&call->code);
	call->epoch = epoch;
	kv_err_clear(&call->err);
	if (http_is_unavailable(call)) {
		address_avoid(call);
		leave_server(call, epoch);
		return;
	}
	call->client->is_available |= call->server == call->client->cur;
	call->client->served |= call->code == 200;
	note_line(call);
	loop_note_answer(call);
}

void http_finished(struct http_call *call, CURLcode rc)
{
	uint64_t epoch = loop_epoch_of(call);
	curl_off_t bytes = 0;

	if (rc == CURLE_OK && !call->head.whole) {
		/* When an answer ends within its header, curl takes it for a
		 * complete one without a body. */
		rc = CURLE_PARTIAL_FILE;
	} else if (rc == CURLE_OK && failure_is_certificate_page(call)) {
		rc = CURLE_HTTP_RETURNED_ERROR;
	}
	(void)curl_easy_getinfo(call->easy, CURLINFO_SIZE_DOWNLOAD_T, &bytes);
	call->bytes = (uint64_t)bytes;
	call->client->bytes += call->bytes;
	if (rc == CURLE_OK) {
		on_answer(call, epoch);
	} else {
		on_failure(call, rc, epoch);
	}
	drop_easy(call);
	loop_set_limit(call->client);
	if (rc == CURLE_OK && !http_is_limited(call)) {
		http_speed_up(call);
	} else if (rc == CURLE_OK && admit_refused(call)) {
		return;
	}
	if (rc == CURLE_OK ? try_after_answer(call) : try_next(call)) {
		return;
	}
	failure_set_outcome(call);
	list_remove(&call->link);
	end_call(call);
	call->done(call);
}

void http_failed(struct http_call *call)
{
	list_remove(&call->link);
	abandon(call);
	if (call->err.status == KV_OK) {
		failure_set_epoch(call);
	}
	end_call(call);
	call->done(call);
}

int http_drop_body(struct http_call *call KV_UNUSED, const uint8_t *p KV_UNUSED,
		   size_t n KV_UNUSED)
{
	return KV_OK;
}

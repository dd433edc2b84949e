/* consul_pipe.c: see consul_pipe.h. */
#include "store/consul/consul_pipe.h"

#include "store/base/log.h"

/* A pipe with nothing to do is closed before proxies do it, as that would look
 * like a restart of the server. */
#define IDLE_MS 25000
#define PAUSE_LEAST_MS ((uint64_t)500)
#define PAUSE_MOST_MS ((uint64_t)5 * 60 * 1000)
/* Requests leave in pieces, each of which shows that the line moves. */
#define PIECE_BYTES ((size_t)32 * 1024)

/* ---- the end ------------------------------------------------------------- */

/* The server may go on with up to `most` of the calls that have no answer. */
static void note_unanswered(struct consul_pipe *p, size_t most)
{
	uint64_t until = sched_now(p->client->sched);

	for (const struct list *l = p->calls.next; l != &p->calls && most > 0;
	     l = l->next, most--) {
		until += PIPE_REQUEST_MS;
	}
	p->lands_until_ms = KV_MAX(p->lands_until_ms, until);
}

/* Ends the connection. Calls without an answer end with `status` when the wire
 * is closed. */
static void drop_connection(struct consul_pipe *p, int status, const char *why)
{
	struct http_client *c = p->client;

	if (p->phase == PIPE_CLOSED || p->phase == PIPE_CLOSING) {
		return;
	}
	(void)kv_fail(&p->why, status, "consul: %s: %s", c->bases[p->server],
		      why);
	LOG_DEBUG("consul: each transaction waits for the one before it",
		  LOG_S("why", p->why.text));
	/* The server notices the end when its second answer cannot be sent. */
	note_unanswered(p, 2);
	p->phase = PIPE_CLOSING;
	sched_timer_stop(&p->silence);
	wire_close(p->wire);
}

/* The same after a failure: the server may be another one from here on. */
static void lose_connection(struct consul_pipe *p, const char *why)
{
	if (p->phase == PIPE_UP) {
		http_note_failure(p->client, p->epoch);
	}
	drop_connection(p, KV_UNKNOWN_OUTCOME, why);
}

static void on_closed(void *ctx)
{
	struct consul_pipe *p = ctx;
	struct list *l;

	buf_free(&p->sending);
	buf_free(&p->waiting);
	reply_reset(&p->reply);
	while ((l = list_pop_front(&p->calls)) != NULL) {
		struct http_call *call =
		    kv_container_of(l, struct http_call, link);

		call->piped = false;
		call->err = p->why;
		call->done(call);
	}
	p->wire = NULL;
	p->sent = 0;
	p->phase = PIPE_CLOSED;
	p->client->pipes--;
	if (p->closed != NULL) {
		p->closed(p);
	}
}

static void on_down(void *ctx, const struct kv_err *err)
{
	lose_connection(ctx, err->text);
}

static bool is_idle(const struct consul_pipe *p)
{
	return p->phase == PIPE_UP && list_empty(&p->calls);
}

static void on_silence(struct sched_timer *t)
{
	struct consul_pipe *p = kv_container_of(t, struct consul_pipe, silence);

	if (is_idle(p)) {
		drop_connection(p, KV_CANCELED, "there is nothing to write");
	} else {
		/* The server may not hear that we give up. */
		note_unanswered(p, SIZE_MAX);
		lose_connection(p, "nothing was sent or received in time");
	}
}

static void note_moved(struct consul_pipe *p)
{
	sched_timer_start(p->client->sched, &p->silence,
			  is_idle(p) ? IDLE_MS : p->client->servers.timeout_ms);
}

/* ---- requests ------------------------------------------------------------ */

static void send_more(struct consul_pipe *p)
{
	while (!wire_is_busy(p->wire)) {
		size_t n;

		if (p->sent == p->sending.n) {
			buf_free(&p->sending);
			p->sending = p->waiting;
			p->waiting = (struct consul_buf){0};
			p->sent = 0;
		}
		n = KV_MIN(p->sending.n - p->sent, PIECE_BYTES);
		if (n == 0) {
			return;
		}
		wire_send(p->wire, p->sending.p + p->sent, n);
		p->sent += n;
	}
}

static void on_drained(void *ctx)
{
	note_moved(ctx);
	send_more(ctx);
}

/* Adds a PUT, or without a body a GET, to the requests that wait. False: no
 * memory. */
static bool add_request(struct consul_pipe *p, const struct consul_buf *path,
			const struct consul_buf *body)
{
	const struct http_client *c = p->client;
	const char *base = c->bases[p->server];
	const char *name = c->servers.tls.server_name;
	struct curl_slist *lines = http_lines(c);
	struct consul_buf *b = &p->waiting;

	if (lines == NULL) {
		return false;
	}
	buf_str(b, body != NULL ? "PUT " : "GET ");
	buf_str(b, c->base_path != NULL ? c->base_path : "");
	buf_add(b, path->p, path->n);
	buf_str(b, " HTTP/1.1\r\nHost: ");
	buf_str(b, name != NULL ? name : "");
	buf_str(b, name != NULL ? strrchr(base, ':') : strstr(base, "://") + 3);
	/* The first line is meant for curl. */
	for (const struct curl_slist *l = lines->next; l != NULL; l = l->next) {
		buf_str(b, "\r\n");
		buf_str(b, l->data);
	}
	curl_slist_free_all(lines);
	if (body == NULL) {
		buf_str(b, "\r\n\r\n");
		return !b->failed && !path->failed;
	}
	buf_str(b, "\r\nContent-Length: ");
	buf_num(b, body->n);
	buf_str(b, "\r\n\r\n");
	buf_add(b, body->p, body->n);
	return !b->failed && !path->failed && !body->failed;
}

void pipe_start(struct consul_pipe *p, struct http_call *call)
{
	bool was_idle = is_idle(p);
	bool added;

	PRE(p->phase == PIPE_UP && call->mutates && !call->piped);
	place_operations(call);
	added = add_request(p, &call->path, &call->body);
	buf_free(&call->path);
	buf_free(&call->body);
	kv_err_clear(&call->err);
	call->client = p->client;
	call->code = 0;
	call->piped = true;
	call->sent = true;
	list_init(&call->link);
	list_push_back(&p->calls, &call->link);
	if (!added) {
		drop_connection(p, KV_UNKNOWN_OUTCOME, "no memory for a call");
		return;
	}
	if (was_idle) {
		note_moved(p);
	}
	send_more(p);
}

void pipe_cancel(struct consul_pipe *p, struct http_call *call)
{
	if (call->piped) {
		drop_connection(p, KV_UNKNOWN_OUTCOME,
				"a write on the same connection was canceled");
		call->piped = false;
		list_remove(&call->link);
	}
}

/* ---- answers ------------------------------------------------------------- */

/* TRYING: one of the two reads was answered. */
static void judge_try(struct consul_pipe *p)
{
	uint64_t now = sched_now(p->client->sched);

	if (p->reply.head.index == 0 || p->reply.head.closes) {
		drop_connection(p, KV_CANCELED,
				"a read was refused, or ended the connection");
	} else if (p->answered_ms == 0) {
		p->answered_ms = now;
	} else if ((now - p->answered_ms) * 3 > p->answered_ms - p->asked_ms) {
		drop_connection(p, KV_CANCELED,
				"two requests at once are no faster");
	} else {
		p->phase = PIPE_UP;
	}
}

static void end_first_call(struct consul_pipe *p)
{
	struct http_call *call =
	    kv_container_of(list_pop_front(&p->calls), struct http_call, link);

	call->piped = false;
	call->code = p->reply.code;
	call->head = p->reply.head;
	call->epoch = p->epoch;
	buf_free(&call->reply);
	call->reply = p->reply.body;
	p->reply.body = (struct consul_buf){0};
	if (http_is_limited(call)) {
		http_slow_down(call);
	}
	if (call->head.closes) {
		/* HTTP forbids a server to handle any later request then. */
		drop_connection(
		    p, KV_NOT_REACHABLE,
		    "the server accepts no more requests on this connection");
	} else if (call->code >= 500 && !http_is_limited(call)) {
		/* Without a leader, each of the others would take seconds. */
		drop_connection(p, KV_UNKNOWN_OUTCOME,
				"the previous write failed at the server");
	} else {
		p->pause_ms = PAUSE_LEAST_MS;
		p->next_try_ms = 0;
	}
	call->done(call);
}

static void on_data(void *ctx, const uint8_t *bytes, size_t n)
{
	struct consul_pipe *p = ctx;
	struct slice in = slice_of(bytes, n);

	while (in.n > 0 && p->phase != PIPE_CLOSING) {
		reply_take(&p->reply, &in);
		if (p->reply.part == REPLY_BROKEN || is_idle(p)) {
			lose_connection(p, "an answer was not understood");
		} else if (p->reply.part == REPLY_DONE) {
			if (p->phase == PIPE_UP) {
				end_first_call(p);
			} else {
				judge_try(p);
			}
			reply_reset(&p->reply);
		}
	}
	if (p->phase != PIPE_CLOSING) {
		note_moved(p);
	}
}

/* ---- opening and closing ------------------------------------------------- */

static void on_up(void *ctx)
{
	struct consul_pipe *p = ctx;

	p->phase = PIPE_TRYING;
	p->asked_ms = sched_now(p->client->sched);
	p->answered_ms = 0;
	on_drained(p);
}

static const struct wire_events events = {.up = on_up,
					  .data = on_data,
					  .drained = on_drained,
					  .down = on_down,
					  .closed = on_closed};

void pipe_init(struct consul_pipe *p, struct http_client *client)
{
	*p = (struct consul_pipe){.client = client, .pause_ms = PAUSE_LEAST_MS};
	p->silence.fire = on_silence;
	list_init(&p->calls);
}

bool pipe_is_due(const struct consul_pipe *p)
{
	const struct http_client *c = p->client;

	return p->phase == PIPE_CLOSED && c->pipes < PIPES_MAX &&
	       line_is_far(&c->line) && sched_now(c->sched) >= p->next_try_ms;
}

void pipe_open(struct consul_pipe *p, const struct consul_buf *path)
{
	struct http_client *c = p->client;
	const struct wire_params params = {
	    .sched = c->sched,
	    .host = c->servers.all[c->cur].host,
	    .port = c->servers.all[c->cur].port,
	    .tls = c->servers.use_tls ? &c->servers.tls : NULL,
	    .timeout_ms = c->servers.timeout_ms,
	    .events = &events,
	    .ctx = p};
	bool added = true;

	PRE(p->phase == PIPE_CLOSED);
	p->server = c->cur;
	p->epoch = c->epoch;
	p->next_try_ms = sched_now(c->sched) + p->pause_ms;
	p->pause_ms = KV_MIN(2 * p->pause_ms, PAUSE_MOST_MS);
	for (int i = 0; i < 2; i++) {
		added = added && add_request(p, path, NULL);
	}
	if (!added || wire_open(&params, &p->wire, &p->why) != KV_OK) {
		buf_free(&p->waiting);
		return;
	}
	p->phase = PIPE_CONNECTING;
	c->pipes++;
}

bool pipe_is_up(struct consul_pipe *p)
{
	if (is_idle(p) && p->epoch != p->client->epoch) {
		drop_connection(p, KV_CANCELED, "another connection was lost");
	}
	/* Behind a rate limit, writes take their turns in consul_admit.c. */
	return p->phase == PIPE_UP && p->epoch == p->client->epoch &&
	       p->client->paces[1].gap_us == 0;
}

void pipe_close(struct consul_pipe *p, void (*closed)(struct consul_pipe *p))
{
	PRE(list_empty(&p->calls));
	if (p->phase == PIPE_CLOSED) {
		closed(p);
		return;
	}
	p->closed = closed;
	drop_connection(p, KV_CANCELED, "the store is closed");
}

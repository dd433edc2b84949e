/* etcd_client.c: calls to an etcd cluster; see etcd_client.h.
 *
 *   waiting --> connect to server `cur` --up--> get a token --> active --> done
 *      ^                |
 *      |              down: one attempt less, next server
 *      |                |
 *      `-attempts left--+--none left--> failed
 *
 * `pump` starts whatever can be started. It may be called at any time, as it
 * never calls `done`. Calls that fail in it go to the list `failed`, and
 * task_cb ends them on a later turn of the loop.
 */
#include "store/etcd/client/etcd_client.h"

#include <stdio.h>
#include <string.h>

#include "store/base/log.h"
#include "store/store_ops.h"

#define KV_WINDOW (8u * 1024 * 1024)
/* By default a server accepts a PING every 5 s while a stream is open. */
#define PING_AFTER_MS 10000

static void pump(struct etcd_client *c);

/* ---- servers ------------------------------------------------------------- */

struct net_server *etcd_client_server(const struct etcd_client *c, size_t at)
{
	return &c->servers.all[at % c->servers.n];
}

void etcd_client_note(struct etcd_client *c, size_t at,
		      const struct kv_err *why)
{
	etcd_client_server(c, at)->last = *why;
}

int etcd_client_unreachable(const struct etcd_client *c, struct kv_err *err)
{
	return servers_unreachable(&c->servers, "etcd", err);
}

int etcd_client_dial(struct etcd_client *c, size_t at, uint32_t window,
		     const struct grpc_events *events, void *ctx,
		     struct grpc **out, struct kv_err *err)
{
	const struct net_server *e = etcd_client_server(c, at);
	struct grpc_params p = {
	    .sched = c->sched,
	    .host = e->host,
	    .port = e->port,
	    .tls = c->servers.use_tls ? &c->servers.tls : NULL,
	    .connect_ms = servers_connect_ms(&c->servers),
	    .has_worked = c->epoch > 0,
	    .ping_ms = &c->ping_ms,
	    .stream_window = window,
	    .events = events,
	    .ctx = ctx,
	};
	int rv;

	if (servers_is_shunned(&c->servers, at, err)) {
		return err->status;
	}
	rv = grpc_open(&p, out, err);
	if (rv == KV_OK) {
		c->connections++;
	}
	return rv;
}

void etcd_client_hung_up(struct etcd_client *c)
{
	PRE(c->connections > 0);
	c->connections--;
	if (c->closing) {
		sched_post(c->sched, &c->task);
	}
}

/* ---- ends of a call ------------------------------------------------------ */

/* Ends a call and calls `done`. Only from the loop, never from a function of
 * etcd_client.h. */
static void finish_call(struct etcd_call *call)
{
	sched_timer_stop(&call->deadline);
	list_remove(&call->link);
	kv_free(call->frame);
	call->frame = NULL;
	if (call->err.status != KV_OK) {
		kv_free(call->reply);
		call->reply = NULL;
	}
	call->client = NULL;
	call->done(call);
}

/* Ends a failed call on a later turn of the loop. */
static void finish_call_later(struct etcd_call *call)
{
	struct etcd_client *c = call->client;

	PRE(call->err.status != KV_OK);
	sched_timer_stop(&call->deadline);
	list_remove(&call->link);
	list_push_back(&c->failed, &call->link);
	sched_post(c->sched, &c->task);
}

void etcd_client_fail_waiting(struct etcd_client *c, const struct kv_err *err)
{
	struct list *l;
	struct etcd_call *call;

	while ((l = list_first(&c->waiting)) != NULL) {
		call = kv_container_of(l, struct etcd_call, link);
		call->err = *err;
		finish_call_later(call);
	}
}

/* A connection has failed. The waiting calls have one attempt less, except
 * those that started after it was opened. */
static void spend_attempt(struct etcd_client *c, const struct kv_err *why)
{
	struct list again, *l;
	struct etcd_call *call;

	etcd_client_note(c, c->cur, why);
	list_init(&again);
	while ((l = list_pop_front(&c->waiting)) != NULL) {
		call = kv_container_of(l, struct etcd_call, link);
		list_push_back(&again, l);
		if (call->born >= c->dials) {
			continue;
		}
		if (call->attempts > 0) {
			call->attempts--;
		}
		if (call->attempts == 0) {
			(void)etcd_client_unreachable(c, &call->err);
			finish_call_later(call);
		}
	}
	list_splice_back(&c->waiting, &again);
}

/* A connection could not be opened, or was lost: the next server is tried. */
static void connection_failed(struct etcd_client *c, const struct kv_err *why)
{
	spend_attempt(c, why);
	c->cur = (c->cur + 1) % c->servers.n;
}

void etcd_client_end_epoch(struct etcd_client *c)
{
	c->kv_retiring = c->kv_up;
}

void etcd_client_retire(struct etcd_client *c, const struct kv_err *why)
{
	c->kv_retiring = true;
	spend_attempt(c, why);
	sched_post(c->sched, &c->task);
}

static void requeue(struct etcd_call *call)
{
	struct etcd_client *c = call->client;

	kv_free(call->reply);
	call->reply = NULL;
	list_remove(&call->link);
	list_push_back(&c->waiting, &call->link);
	sched_post(c->sched, &c->task);
}

/* Repeats a call, on the next connection if this one ends. False: it may not be
 * repeated, or has no attempts left. */
static bool try_again(struct etcd_call *call)
{
	if (call->need_epoch != 0 || call->attempts == 0) {
		return false;
	}
	call->attempts--;
	call->born = call->client->dials; /* this connection is counted */
	requeue(call);
	return true;
}

/* The token of the call, or its user, was refused. Is there a reason to try
 * with another token? */
static bool has_other_token(struct etcd_call *call, const struct etcd_fault *f)
{
	struct etcd_client *c = call->client;

	if (f->remedy == ETCD_REMEDY_TOKEN) {
		return true;
	}
	if (f->status != KV_DENIED) {
		return false;
	}
	return c->token == NULL || c->token_gen != call->token_gen ||
	       etcd_auth_renew(c);
}

/* The server answered with an error. */
static void call_refused(struct etcd_call *call)
{
	struct etcd_client *c = call->client;
	const struct grpc_call *g = &call->grpc;
	struct etcd_fault f = etcd_fault_find(g->code, g->text, call->mutates);

	call->remedy = f.remedy;
	if (f.remedy == ETCD_REMEDY_REFRESH) {
		call->sent = false; /* the server has done nothing */
		etcd_client_drop_token(c, call->token_gen);
		if (call->refreshes++ < ETCD_REFRESHES_MAX) {
			requeue(call);
			return;
		}
	}
	if (c->user.text != NULL && !call->reauthenticated &&
	    has_other_token(call, &f)) {
		call->reauthenticated = true;
		c->auth_off = false;
		etcd_client_drop_token(c, call->token_gen);
		requeue(call);
		return;
	}
	if (f.remedy == ETCD_REMEDY_ROTATE) {
		c->kv_retiring = true;
		/* With KV_NOT_REACHABLE, nothing was written. */
		if (f.status == KV_NOT_REACHABLE && try_again(call)) {
			return;
		}
	}
	(void)etcd_fault_err(f, g->code, g->text, &call->err);
	finish_call(call);
}

/* The connection or the stream was lost before the answer. `unseen`: the server
 * has certainly not handled the call. */
static void call_lost(struct etcd_call *call, bool unseen)
{
	const char *why = call->grpc.text;

	call->sent = call->grpc.sent && !unseen;
	if (call->sent && call->mutates) {
		(void)kv_fail(&call->err, KV_UNKNOWN_OUTCOME,
			      "etcd: the connection was lost before the answer "
			      "to a write came: %s",
			      why);
		finish_call(call);
		return;
	}
	if ((!call->sent || !call->repeated) && try_again(call)) {
		call->repeated |= call->sent;
		return;
	}
	(void)kv_fail(&call->err, KV_NOT_REACHABLE, "etcd: %s", why);
	finish_call(call);
}

/* LeaseKeepAlive is a stream. `etcd grpc-proxy` cancels it as soon as our side
 * ends, so that must wait for the answers. */
static bool is_stream(const struct etcd_call *call)
{
	return strcmp(call->path, ETCD_KEEP_ALIVE) == 0;
}

static bool is_answered_stream(const struct etcd_call *call)
{
	return is_stream(call) && call->has_all_answers;
}

static void grpc_message_cb(struct grpc_call *g, uint8_t *p, size_t n)
{
	struct etcd_call *call = kv_container_of(g, struct etcd_call, grpc);

	kv_free(call->reply);
	call->reply = p;
	call->reply_n = n;
	if (g->stream && (call->answered == NULL || call->answered(call))) {
		call->has_all_answers = true;
		grpc_end_requests(g);
	}
}

static void grpc_left_cb(struct grpc_call *g)
{
	struct etcd_call *call = kv_container_of(g, struct etcd_call, grpc);

	call->left(call);
}

static void grpc_done_cb(struct grpc_call *g)
{
	struct etcd_call *call = kv_container_of(g, struct etcd_call, grpc);
	struct etcd_client *c = call->client;

	if (c->kv_retiring) {
		sched_post(c->sched, &c->task);
	}
	call->sent = g->sent;
	switch (g->end) {
	case GRPC_END_STATUS:
		if (g->code != 0 && !is_answered_stream(call)) {
			call_refused(call);
			return;
		}
		if (call->reply == NULL) {
			(void)kv_fail(
			    &call->err,
			    call->mutates ? KV_UNKNOWN_OUTCOME : KV_BROKEN,
			    "etcd: %s got an empty answer", call->path);
		}
		break;
	case GRPC_END_REFUSED:
		call_lost(call, true);
		return;
	case GRPC_END_LOST:
		call_lost(call, false);
		return;
	case GRPC_END_TOO_BIG:
		call->announced = g->announced;
		(void)kv_fail(&call->err,
			      call->mutates ? KV_UNKNOWN_OUTCOME : KV_TOO_LARGE,
			      "etcd: an answer of %zu bytes is too large",
			      g->announced);
		break;
	case GRPC_END_NO_MEMORY:
		(void)kv_fail(&call->err,
			      call->mutates ? KV_UNKNOWN_OUTCOME : KV_NO_MEMORY,
			      "no memory for an answer of etcd");
		break;
	}
	finish_call(call);
}

static void deadline_cb(struct sched_timer *t)
{
	struct etcd_call *call = kv_container_of(t, struct etcd_call, deadline);
	struct etcd_client *c = call->client;
	unsigned long long ms = (unsigned long long)call->silence_ms;
	uint64_t moved, late;
	struct kv_err err;

	if (!grpc_call_is_open(&call->grpc)) {
		(void)etcd_client_unreachable(c, &call->err);
		finish_call(call);
		return;
	}
	moved = grpc_moved(&call->grpc);
	late = moved + call->silence_ms;
	if (late > sched_now(c->sched)) {
		sched_timer_start(c->sched, t, late - sched_now(c->sched));
		return;
	}
	call->sent = call->grpc.sent;
	grpc_cancel(&call->grpc);
	etcd_client_drop_token(c, call->token_gen);
	(void)kv_fail(
	    &call->err,
	    call->sent && call->mutates ? KV_UNKNOWN_OUTCOME : KV_TIMED_OUT,
	    "etcd: no answer from %s:%s within %llu ms",
	    c->servers.all[c->cur].host, c->servers.all[c->cur].port, ms);
	if (grpc_last_heard(c->kv) <= moved) {
		/* The server has sent nothing at all: no other call on this
		 * connection will be answered either. */
		(void)kv_fail(&err, KV_NOT_REACHABLE,
			      "%s:%s: no response for %llu ms",
			      c->servers.all[c->cur].host,
			      c->servers.all[c->cur].port, ms);
		grpc_abort(c->kv, &err);
	} else {
		/* The server answers other calls. This happens while it is
		 * defragmented or waits for its disk. Let those calls finish,
		 * but use another server for the next ones. */
		etcd_client_retire(c, &call->err);
	}
	finish_call(call);
}

/* ---- the connection ------------------------------------------------------ */

static void kv_up_cb(void *ctx)
{
	struct etcd_client *c = ctx;

	c->kv_up = true;
	c->opened_in_ms = sched_now(c->sched) - c->dialed_ms;
	c->epoch++;
	c->auth_off = false;
	kv_err_clear(&c->servers.all[c->cur].last);
	LOG_DEBUG("etcd connected", LOG_S("host", c->servers.all[c->cur].host),
		  LOG_S("port", c->servers.all[c->cur].port));
	pump(c);
}

static void close_kv(struct etcd_client *c)
{
	grpc_close(c->kv);
	c->kv = NULL;
	c->kv_up = c->kv_retiring = false;
	/* etcd's simple tokens contain an index of its log. If a server comes
	 * back with a shorter log, it does not refuse the token, but waits
	 * until the log has reached that index. Every call would hang. */
	etcd_client_drop_token(c, c->token_gen);
}

static void kv_down_cb(void *ctx, const struct kv_err *why)
{
	struct etcd_client *c = ctx;

	LOG_DEBUG("etcd connection lost", LOG_S("reason", why->text));
	close_kv(c);
	roster_note_loss(c->servers.roster);
	connection_failed(c, why);
	pump(c);
}

static void kv_closed_cb(void *ctx)
{
	etcd_client_hung_up(ctx);
}

static const struct grpc_events kv_events = {
    .up = kv_up_cb, .down = kv_down_cb, .closed = kv_closed_cb};

static void connect_kv(struct etcd_client *c)
{
	struct kv_err err;

	while (c->kv == NULL && !list_empty(&c->waiting)) {
		enum servers_choice choice =
		    servers_choose(&c->servers, &c->cur);

		if (choice == SERVERS_NONE) {
			(void)etcd_client_unreachable(c, &err);
			etcd_client_fail_waiting(c, &err);
		}
		if (choice != SERVERS_CHOSEN) {
			return;
		}
		c->dials++;
		c->dialed_ms = sched_now(c->sched);
		if (etcd_client_dial(c, c->cur, KV_WINDOW, &kv_events, c,
				     &c->kv, &err) != KV_OK) {
			connection_failed(c, &err);
		}
	}
}

/* The connection is retiring: closes it if its calls have ended, and connects
 * to the next server. */
static void maybe_leave(struct etcd_client *c)
{
	if (list_empty(&c->active) && !grpc_call_is_open(&c->auth)) {
		close_kv(c);
		c->cur = (c->cur + 1) % c->servers.n;
		connect_kv(c);
	}
}

static void send_call(struct etcd_client *c, struct etcd_call *call)
{
	struct grpc_call *g = &call->grpc;

	memset(g, 0, sizeof *g);
	g->path = call->path;
	g->stream = is_stream(call);
	g->token = c->token;
	g->needs_leader = !call->stale_ok;
	g->max_message = call->max_reply;
	g->out = call->frame;
	g->out_n = call->frame_n;
	g->message = grpc_message_cb;
	g->done = grpc_done_cb;
	g->left = call->left != NULL ? grpc_left_cb : NULL;
	call->token_gen = c->token_gen;
	call->epoch = c->epoch;
	list_remove(&call->link);
	list_push_back(&c->active, &call->link);
	if (grpc_start(c->kv, g) != KV_OK) {
		(void)kv_fail(&call->err, KV_NO_MEMORY, "no memory to send");
		finish_call_later(call);
	}
}

/* If the call needs a certain connection, is that one still open? If not, sets
 * call->err. */
static bool right_epoch(const struct etcd_client *c, struct etcd_call *call)
{
	if (call->need_epoch == 0 ||
	    (c->kv_up && c->epoch == call->need_epoch)) {
		return true;
	}
	(void)kv_fail(&call->err, KV_NOT_REACHABLE, "etcd: " STORE_EPOCH_OVER);
	return false;
}

static void pump(struct etcd_client *c)
{
	struct list *l;
	struct etcd_call *call;

	if (c->closing || list_empty(&c->waiting)) {
		return;
	}
	if (c->kv == NULL) {
		connect_kv(c);
		return;
	}
	if (!c->kv_up) {
		return;
	}
	if (c->kv_retiring || grpc_is_leaving(c->kv)) {
		c->kv_retiring = true;
		maybe_leave(c);
		return;
	}
	if (!grpc_is_usable(c->kv)) {
		return; /* kv_down_cb follows */
	}
	if (etcd_client_lacks_token(c)) {
		etcd_auth_maybe_start(c);
		return;
	}
	while ((l = list_first(&c->waiting)) != NULL && grpc_is_usable(c->kv)) {
		call = kv_container_of(l, struct etcd_call, link);
		if (right_epoch(c, call)) {
			send_call(c, call);
		} else {
			finish_call_later(call);
		}
	}
}

static void roster_cb(struct sched_task *task)
{
	struct etcd_client *c =
	    kv_container_of(task, struct etcd_client, roster.task);
	struct kv_err why;

	if (c->kv != NULL && servers_is_shunned(&c->servers, c->cur, &why)) {
		grpc_abort(c->kv, &why);
	} else {
		pump(c);
	}
}

void etcd_client_free(struct etcd_client *c)
{
	servers_free(&c->servers);
	secret_free(&c->password);
	secret_free(&c->user);
	kv_free(c->token);
	memset(c, 0, sizeof *c);
}

static void task_cb(struct sched_task *task)
{
	struct etcd_client *c = kv_container_of(task, struct etcd_client, task);
	struct list *l;

	if (c->closing) {
		if (c->connections == 0) {
			void (*closed)(void *) = c->closed;
			void *ctx = c->closed_ctx;

			etcd_client_free(c);
			closed(ctx);
		}
		return;
	}
	/* Take the first one each time, as `done` may cancel others. */
	while ((l = list_first(&c->failed)) != NULL) {
		finish_call(kv_container_of(l, struct etcd_call, link));
	}
	pump(c);
}

/* ---- the functions of etcd_client.h -------------------------------------- */

void etcd_call_start(struct etcd_client *c, struct etcd_call *call)
{
	PRE(call->frame != NULL && call->done != NULL && !c->closing);
	call->client = c;
	call->attempts = c->servers.n;
	call->born = c->dials;
	call->deadline.fire = deadline_cb;
	kv_err_clear(&call->err);
	call->remedy = ETCD_REMEDY_NONE;
	call->reply = NULL;
	call->refreshes = 0;
	call->sent = call->reauthenticated = call->repeated = false;
	call->has_all_answers = false;
	memset(&call->grpc, 0, sizeof call->grpc);
	list_init(&call->link);
	list_push_back(&c->waiting, &call->link);
	call->silence_ms = c->servers.timeout_ms;
	sched_timer_start(c->sched, &call->deadline, call->silence_ms);
	if (!right_epoch(c, call)) {
		finish_call_later(call);
		return;
	}
	pump(c);
}

bool etcd_call_send(struct etcd_client *c, struct etcd_call *call,
		    const char *path, const ProtobufCMessage *m, bool mutates,
		    void (*done)(struct etcd_call *call))
{
	*call =
	    (struct etcd_call){.path = path, .mutates = mutates, .done = done};
	call->frame = etcd_pack(m, &call->frame_n);
	if (call->frame == NULL) {
		return false;
	}
	etcd_call_start(c, call);
	return true;
}

void etcd_call_cancel(struct etcd_call *call)
{
	struct etcd_client *c = call->client;

	PRE(c != NULL);
	sched_timer_stop(&call->deadline);
	list_remove(&call->link);
	if (grpc_call_is_open(&call->grpc)) {
		call->sent = call->grpc.sent;
		grpc_cancel(&call->grpc);
	}
	kv_free(call->frame);
	kv_free(call->reply);
	call->frame = call->reply = NULL;
	call->client = NULL;
	if (c->kv_retiring) {
		sched_post(c->sched, &c->task);
	}
}

void etcd_client_init(struct etcd_client *c)
{
	PRE(c->servers.n > 0 && c->servers.timeout_ms > 0);
	list_init(&c->waiting);
	list_init(&c->active);
	list_init(&c->failed);
	list_init(&c->lines);
	c->line_room = ETCD_LINE_RIDERS;
	c->ping_ms = PING_AFTER_MS;
	c->task.run = task_cb;
	c->roster.task.run = roster_cb;
	roster_watch_start(c->servers.roster, &c->roster);
	etcd_auth_init(c);
}

void etcd_client_close(struct etcd_client *c, void (*closed)(void *ctx),
		       void *ctx)
{
	PRE(list_empty(&c->waiting) && list_empty(&c->active) &&
	    list_empty(&c->failed) && list_empty(&c->lines) && !c->closing);
	c->closing = true;
	c->closed = closed;
	c->closed_ctx = ctx;
	roster_watch_stop(&c->roster);
	etcd_auth_stop(c);
	if (c->kv != NULL) {
		grpc_close(c->kv);
		c->kv = NULL;
	}
	sched_post(c->sched, &c->task);
}

/* consul_call.c: creates, renews and destroys the sessions of locks and of the
 * lease; see consul_lock.h.
 *
 * A session ends only when its TTL is over, whatever the health of the node,
 * and its keys can be locked again at once (LockDelay 0). */
#include <stdio.h>

#include "store/consul/lock/consul_lock.h"

/* The shortest TTL that Consul accepts, in seconds. */
#define TTL_MIN_S 10
/* How long closing a store waits for background calls. After that, their
 * sessions are left to expire. */
#define CLOSE_MS 2000

struct session_call *session_call_new(struct consul *c, struct store_req *req,
				      const char *session)
{
	struct session_call *l = kv_calloc(1, sizeof *l);

	if (l == NULL) {
		return NULL;
	}
	l->c = c;
	l->call.ctx = l;
	l->req = req;
	(void)snprintf(l->session, sizeof l->session, "%s", session);
	list_init(&l->link);
	if (req == NULL) {
		list_push_back(&c->locks, &l->link);
	} else {
		req->impl = l;
	}
	return l;
}

void session_call_free(struct session_call *l)
{
	http_cancel(&l->call);
	http_call_reset(&l->call);
	list_remove(&l->link);
	arena_free(&l->arena);
	kv_free(l);
}

void session_call_end(struct session_call *l)
{
	struct store_req *req = l->req;
	struct consul *c = l->c;

	session_call_free(l);
	if (req != NULL) {
		store_done(req);
	} else if (sched_timer_running(&c->locks_end) &&
		   list_empty(&c->locks)) {
		sched_timer_stop(&c->locks_end);
		c->locks_closed(c);
	}
}

void session_send(struct session_call *l, bool mutates,
		  void (*done)(struct http_call *call))
{
	http_call_reset(&l->call);
	l->call.mutates = mutates;
	l->call.done = done;
	l->sent_ms = sched_now(l->c->st->sched);
	http_start(l->c->http, &l->call);
}

void session_put(struct session_call *l, const char *what,
		 void (*done)(struct http_call *call))
{
	consul_session_path(l->c, &l->call.path, what, slice_str(l->session),
			    CONSUL_WRITE);
	if (l->call.body.n == 0) {
		buf_str(&l->call.body, "{}");
	}
	session_send(l, true, done);
}

/* ---- creating and destroying --------------------------------------------- */

void session_create(struct session_call *l, uint32_t ttl_ms,
		    void (*done)(struct http_call *call))
{
	uint32_t s = (uint32_t)(((uint64_t)ttl_ms + 999) / 1000);

	s = KV_MIN(KV_MAX(s, TTL_MIN_S), CONSUL_TTL_MAX_S);
	l->ttl_ms = s * 1000;
	l->session[0] = '\0';
	buf_str(&l->call.body,
		"{\"Name\":\"kvmirror\",\"Behavior\":\"delete\","
		"\"LockDelay\":\"0s\",\"NodeChecks\":[],\"TTL\":\"");
	buf_num(&l->call.body, s);
	buf_str(&l->call.body, "s\"}");
	l->created = done;
	session_put(l, "create", session_check_datacenter);
}

int session_take_grant(struct session_call *l, struct consul_grant *grant,
		       struct kv_err *err)
{
	struct http_call *call = &l->call;
	int rv;

	if (http_check(call, false) != KV_OK) {
		*err = call->err;
		/* It does not matter whether the call was applied, because no
		 * key depends on it yet. */
		if (err->status == KV_UNKNOWN_OUTCOME) {
			err->status = KV_NOT_REACHABLE;
		}
		return err->status;
	}
	rv = consul_read_grant(slice_of(call->reply.p, call->reply.n), grant,
			       err);
	if (rv == KV_OK) {
		memcpy(l->session, grant->id, sizeof l->session);
	}
	return rv;
}

static void on_destroyed(struct http_call *call)
{
	session_call_end(call->ctx);
}

void session_destroy(struct consul *c, const char *session)
{
	struct session_call *l = session_call_new(c, NULL, session);

	if (l != NULL) {
		session_put(l, "destroy/", on_destroyed);
	}
}

/* ---- renewing ------------------------------------------------------------ */

static void on_renewed(struct http_call *call)
{
	struct session_call *l = call->ctx;
	struct store_hold *h = store_hold_by_id(l->c->st, l->hold_id);
	char key[SLICE_PRINT_MAX];
	struct kv_err err;

	if (h != NULL && call->err.status == KV_OK && call->code == 200) {
		store_hold_renewed(h, l->sent_ms);
	} else if (h != NULL && call->err.status == KV_OK &&
		   call->code == 404) {
		(void)kv_fail(&err, KV_CANNOT_LOCK,
			      "consul: %s%s: its session has expired",
			      h->key.n > 0 ? "lock " : "lease",
			      slice_print(h->key, key, sizeof key));
		store_hold_lost(h, &err);
	}
	session_call_end(l);
}

/* A failed call is not reported: the next renewal follows, and the store gives
 * up when the TTL is over. */
void consul_renew(struct store *st, struct store_hold *held)
{
	struct session_call *l =
	    session_call_new(consul_of(st), NULL, held->session);

	if (l != NULL) {
		/* If the server hangs, there must be time for two others. */
		if (l->c->http->servers.n > 1) {
			l->call.timeout_ms = KV_MIN(
			    l->c->http->servers.timeout_ms, held->ttl_ms / 4);
		}
		l->hold_id = held->id;
		session_put(l, "renew/", on_renewed);
	}
}

void consul_overdue(struct store *st, struct store_hold *held)
{
	if (held->key.n > 0) {
		session_destroy(consul_of(st), held->session);
	}
}

/* ---- closing ------------------------------------------------------------- */

static void close_fire(struct sched_timer *t)
{
	struct consul *c = kv_container_of(t, struct consul, locks_end);
	struct list *l;

	while ((l = list_first(&c->locks)) != NULL) {
		session_call_free(
		    kv_container_of(l, struct session_call, link));
	}
	c->locks_closed(c);
}

void consul_lock_init(struct consul *c)
{
	list_init(&c->locks);
	c->locks_end.fire = close_fire;
}

void session_calls_close(struct consul *c)
{
	if (list_empty(&c->locks)) {
		c->locks_closed(c);
	} else {
		sched_timer_start(c->st->sched, &c->locks_end, CLOSE_MS);
	}
}

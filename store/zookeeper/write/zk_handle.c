/* zk_handle.c: opens sessions of libzookeeper_mt, replaces them when they end,
 * and closes them.
 *
 *   open_session --worker: zookeeper_init2--> opened --(CONNECTED)--> up
 *        ^                                      |          |  ^
 *        |                                      |     lost v  | back: the same
 *        |                                      |        down-+ session
 *        +--(loop: gone)-- zookeeper_close <----+----------+ expired, refused
 *                          on the worker        handle closed
 *
 * The library gets addresses instead of names (zk_hosts.h). While it has no
 * connection, the names are looked up again and again. If the addresses
 * change, the library is closed, and opened again for the same session.
 * zoo_set_servers cannot be used for that: it may close a socket that the
 * library's thread is using, without failing the requests that were sent over
 * it.
 *
 * The library's threads send answers and states through the mailbox, which
 * keeps their order. zookeeper_close ends these threads. The item that is sent
 * behind it is the last one of a session.
 */
#include "store/zookeeper/write/zk_handle_impl.h"

#include <errno.h>
#include <string.h>

#include "store/base/log.h"

/* How long a closing handle waits for answers. */
#define DRAIN_MS 1000
/* The time between two lookups while there is no connection. */
#define AGAIN_MS 1000
/* A session is given up after it had no server for this many times its timeout.
 * It has expired by then at any server that knows it. When the ensemble was
 * rebuilt, or restored from an older state, the servers close the library's
 * connections without an answer, and it would try for ever. */
#define AWAY_TIMEOUTS 2

static void open_session(struct zk_lib_handle *h);

/* ---- on the library's threads -------------------------------------------- */

static void on_log(const char *message)
{
	LOG_DEBUG("libzookeeper", LOG_S("line", message));
}

static void on_session(zhandle_t *zh, int type, int state, const char *path,
		       void *ctx)
{
	struct zk_lib_session *s = ctx;

	(void)zh;
	(void)path;
	if (type != ZOO_SESSION_EVENT) {
		return;
	}
	/* Only the last state counts: no state follows an end. */
	atomic_store(&s->state, state);
	if (!atomic_exchange(&s->posted, true)) {
		list_init(&s->post.link);
		mailbox_send(s->h->mailbox, &s->post.link);
	}
}

/* ---- on the worker ------------------------------------------------------- */

static void init_work(struct worker_job *job)
{
	struct zk_lib_session *s =
	    kv_container_of(job, struct zk_lib_session, job);

	errno = 0;
	s->zh = zookeeper_init2(s->addresses, on_session, (int)s->h->session_ms,
				&s->h->resume, s, 0, on_log);
	s->problem = s->zh == NULL ? errno : 0;
	if (s->zh != NULL) {
		/* Otherwise it parses the addresses for each request. */
		(void)zoo_set_servers_resolution_delay(s->zh, -1);
	}
}

static void close_work(struct worker_job *job)
{
	struct zk_lib_session *s =
	    kv_container_of(job, struct zk_lib_session, job);

	s->h->resume = *zoo_client_id(s->zh);
	(void)zookeeper_close(s->zh);
}

/* ---- on the loop --------------------------------------------------------- */

static void notify(struct zk_lib_handle *h)
{
	if (!h->closing) {
		h->changed(h->ctx);
	}
}

/* Sends the last item of the session, behind those of the library's threads. */
static void close_done(struct worker_job *job)
{
	struct zk_lib_session *s =
	    kv_container_of(job, struct zk_lib_session, job);

	s->gone.kind = ZK_POST_GONE;
	list_init(&s->gone.link);
	mailbox_send(s->h->mailbox, &s->gone.link);
}

static void close_session(struct zk_lib_session *s)
{
	/* Until then, the worker may still write zh. */
	if (s->closing || !s->h->opened) {
		return;
	}
	s->closing = true;
	s->job.work = close_work;
	s->job.done = close_done;
	worker_submit(s->h->worker, &s->job);
}

static void mailbox_closed(void *ctx)
{
	struct zk_lib_handle *h = ctx;
	void (*closed)(void *ctx) = h->closed;
	void *closed_ctx = h->closed_ctx;

	kv_free(h);
	if (closed != NULL) {
		closed(closed_ctx);
	}
}

static void worker_closed(void *ctx)
{
	struct zk_lib_handle *h = ctx;

	mailbox_close(h->mailbox, mailbox_closed);
}

void zk_handle_maybe_close(struct zk_lib_handle *h)
{
	if (!h->closing) {
		return;
	}
	if (h->session == NULL) {
		sched_timer_stop(&h->timer);
		worker_close(h->worker, worker_closed, h);
	} else if (list_empty(&h->session->calls)) {
		close_session(h->session);
	}
}

static void free_session(struct zk_lib_handle *h)
{
	kv_free(h->session->addresses);
	kv_free(h->session);
	h->session = NULL;
	h->opened = false;
}

/* Looks the servers up, now and until the handle is up. */
static void look_up(struct zk_lib_handle *h)
{
	if (!h->closing) {
		zk_hosts_look_up(h->hosts);
		sched_timer_start(h->sched, &h->timer, AGAIN_MS);
	}
}

/* The library has closed the session. Ends the calls that it has not answered,
 * and opens another session. */
static void session_gone(struct zk_lib_session *s)
{
	struct zk_lib_handle *h = s->h;
	struct list *l;

	PRE(h->session == s);
	while ((l = list_first(&s->calls)) != NULL) {
		struct zk_lib *c = kv_container_of(l, struct zk_lib, link);

		c->rc = ZCLOSING;
		zk_lib_answer(c);
	}
	if (!s->moving) {
		h->resume = (clientid_t){0};
	}
	free_session(h);
	if (h->closing) {
		zk_handle_maybe_close(h);
		return;
	}
	open_session(h);
	look_up(h);
	notify(h);
}

/* The session cannot be used any more, and h->err says why. Closes it. */
static void session_dead(struct zk_lib_session *s)
{
	LOG_WARN("zookeeper: session for writing ended",
		 LOG_S("reason", s->h->base.err.text));
	sched_timer_stop(&s->h->away);
	s->dead = true;
	s->up = false;
	close_session(s);
}

static void session_ended(struct zk_lib_session *s, int state)
{
	struct zk_lib_handle *h = s->h;

	if (state == ZOO_AUTH_FAILED_STATE) {
		(void)kv_fail(&h->base.err, KV_DENIED,
			      "zookeeper: the server refuses the credentials");
	} else {
		(void)kv_fail(&h->base.err, KV_NOT_REACHABLE,
			      "zookeeper: the session has expired");
	}
	session_dead(s);
}

/* The session has no server: starts the timer that gives it up. */
static void session_away(struct zk_lib_session *s)
{
	struct zk_lib_handle *h = s->h;
	uint32_t granted = (uint32_t)zoo_recv_timeout(s->zh);

	sched_timer_start(h->sched, &h->away, AWAY_TIMEOUTS * granted);
}

static void away_fire(struct sched_timer *t)
{
	struct zk_lib_handle *h =
	    kv_container_of(t, struct zk_lib_handle, away);

	(void)kv_fail(&h->base.err, KV_NOT_REACHABLE,
		      "zookeeper: no server accepts the session for writing "
		      "any more");
	session_dead(h->session);
	notify(h);
}

static void state_changed(struct zk_lib_session *s, int state)
{
	struct zk_lib_handle *h = s->h;
	bool up = state == ZOO_CONNECTED_STATE;

	if (s->dead) {
		return;
	}
	if (state == ZOO_EXPIRED_SESSION_STATE ||
	    state == ZOO_AUTH_FAILED_STATE) {
		session_ended(s, state);
	} else if (up && !s->up) {
		sched_timer_stop(&h->away);
		if (!h->closing) {
			sched_timer_stop(&h->timer);
		}
		s->up = true;
		kv_err_clear(&h->base.err);
	} else if (!up && s->up) {
		s->up = false;
		if (h->opened && !h->closing) {
			session_away(s);
		}
		look_up(h);
		(void)kv_fail(&h->base.err, KV_NOT_REACHABLE,
			      "zookeeper: the connection for writing was lost");
	}
	notify(h);
}

static void add_auth(struct zk_lib_session *s)
{
	const char *digest = s->h->digest->text;
	int rc;

	if (digest == NULL) {
		return;
	}
	s->h->digest_n = s->h->digest->n;
	rc = zoo_add_auth(s->zh, "digest", digest, (int)strlen(digest), NULL,
			  NULL);
	if (rc != ZOK) {
		LOG_WARN("zookeeper: credentials not sent",
			 LOG_S("reason", zerror(rc)));
	}
}

/* A request was refused for want of rights. When the digest has been replaced
 * since, sends the present one, and reports the request as one to be sent
 * again. */
static void check_refusal(struct zk_lib *c)
{
	struct zk_lib_session *s = c->session;
	int rc = c->failed != ZK_NO_NODE ? c->failed_rc : c->rc;

	if (rc == ZNOAUTH && !s->dead &&
	    secret_is_newer(s->h->digest, s->h->digest_n)) {
		add_auth(s);
		c->rc = ZSESSIONMOVED;
		c->failed = ZK_NO_NODE;
	}
}

static void receive(void *ctx, struct list *item)
{
	struct zk_lib_handle *h = ctx;
	struct zk_post *post = kv_container_of(item, struct zk_post, link);
	struct zk_lib_session *s;
	struct zk_lib *c;

	switch (post->kind) {
	case ZK_POST_DONE:
		c = kv_container_of(post, struct zk_lib, post);
		check_refusal(c);
		zk_lib_answer(c);
		zk_handle_maybe_close(h);
		break;
	case ZK_POST_STATE:
		s = kv_container_of(post, struct zk_lib_session, post);
		atomic_store(&s->posted, false);
		state_changed(s, atomic_load(&s->state));
		break;
	case ZK_POST_GONE:
		session_gone(
		    kv_container_of(post, struct zk_lib_session, gone));
		break;
	}
}

static void init_done(struct worker_job *job)
{
	struct zk_lib_session *s =
	    kv_container_of(job, struct zk_lib_session, job);
	struct zk_lib_handle *h = s->h;

	if (s->zh == NULL) {
		(void)kv_fail(&h->base.err, KV_NOT_REACHABLE,
			      "zookeeper: %s: cannot create a session: %s",
			      s->addresses, strerror(s->problem));
		free_session(h);
		zk_handle_maybe_close(h);
		notify(h);
		return;
	}
	h->opened = true;
	add_auth(s);
	if (s->dead) {
		close_session(s);
	} else if (!s->up && !h->closing) {
		session_away(s);
	}
	zk_handle_maybe_close(h);
	notify(h);
}

static void open_session(struct zk_lib_handle *h)
{
	struct zk_lib_session *s = kv_calloc(1, sizeof *s);

	PRE(h->session == NULL);
	if (s == NULL) {
		(void)kv_fail(&h->base.err, KV_NO_MEMORY,
			      "zookeeper: no memory for a session");
		return;
	}
	if (zk_hosts_take(h->hosts, &s->addresses, &h->base.err) != KV_OK) {
		kv_free(s);
		return;
	}
	s->h = h;
	list_init(&s->calls);
	s->post.kind = ZK_POST_STATE;
	s->job.work = init_work;
	s->job.done = init_done;
	h->session = s;
	worker_submit(h->worker, &s->job);
}

/* Does the session try to connect to addresses that are out of date? */
static bool must_move(const struct zk_lib_session *s)
{
	bool connecting = s->h->opened && !s->up && !s->dead;

	return connecting && zk_hosts_have_news(s->h->hosts);
}

static void hosts_found(void *ctx)
{
	struct zk_lib_handle *h = ctx;
	struct zk_lib_session *s = h->session;

	if (s == NULL) {
		open_session(h);
		notify(h);
	} else if (must_move(s)) {
		sched_timer_stop(&h->away);
		s->moving = true;
		s->dead = true;
		close_session(s);
	}
}

static void timer_fire(struct sched_timer *t)
{
	struct zk_lib_handle *h =
	    kv_container_of(t, struct zk_lib_handle, timer);

	if (!h->closing) {
		look_up(h);
	} else if (h->session != NULL) {
		/* Some calls were not answered in time. The library leaks its
		 * memory for them. */
		close_session(h->session);
	}
}

/* ---- the handle ---------------------------------------------------------- */

static void close_handle(struct zk_handle *base, void (*closed)(void *ctx),
			 void *ctx)
{
	struct zk_lib_handle *h = zk_lib_handle_of(base);
	struct list *l;

	PRE(!h->closing);
	h->closing = true;
	h->closed = closed;
	h->closed_ctx = ctx;
	zk_hosts_free(h->hosts);
	h->hosts = NULL;
	sched_timer_stop(&h->timer);
	sched_timer_stop(&h->away);
	if (h->session != NULL) {
		for (l = h->session->calls.next; l != &h->session->calls;
		     l = l->next) {
			zk_lib_forget(kv_container_of(l, struct zk_lib, link));
		}
		sched_timer_start(h->sched, &h->timer, DRAIN_MS);
	}
	zk_handle_maybe_close(h);
}

static bool is_up(const struct zk_handle *base)
{
	const struct zk_lib_handle *h =
	    kv_container_of(base, const struct zk_lib_handle, base);

	return h->session != NULL && h->opened && h->session->up &&
	       !h->session->dead && !h->closing;
}

static const struct zk_handle_ops lib_ops = {
    .is_up = is_up, .start = zk_lib_send, .close = close_handle};

static bool copy_params(struct zk_lib_handle *h,
			const struct zk_handle_params *p)
{
	h->base.ops = &lib_ops;
	h->sched = p->session->sched;
	h->session_ms = p->session->session_ms;
	h->changed = p->changed;
	h->ctx = p->ctx;
	h->timer.fire = timer_fire;
	h->away.fire = away_fire;
	h->hosts = zk_hosts_new(h->sched, &p->session->servers, hosts_found, h);
	h->digest = &p->session->digest;
	return h->hosts != NULL;
}

int zk_lib_handle_open(const struct zk_handle_params *p, struct zk_handle **out,
		       struct kv_err *err)
{
	struct zk_lib_handle *h = kv_calloc(1, sizeof *h);

	if (h == NULL || !copy_params(h, p)) {
		goto free_handle;
	}
	h->mailbox = mailbox_open(sched_uv(h->sched), receive, h);
	if (h->mailbox == NULL) {
		goto free_handle;
	}
	h->worker = worker_open(h->sched, "zookeeper");
	if (h->worker == NULL) {
		goto close_mailbox;
	}
	look_up(h);
	*out = &h->base;
	return KV_OK;
close_mailbox:
	zk_hosts_free(h->hosts);
	/* mailbox_closed frees the handle. */
	mailbox_close(h->mailbox, mailbox_closed);
	h = NULL;
free_handle:
	if (h != NULL) {
		zk_hosts_free(h->hosts);
		kv_free(h);
	}
	return kv_fail(err, KV_NO_MEMORY,
		       "zookeeper: no memory (or threads) for writing");
}

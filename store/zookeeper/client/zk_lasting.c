/* zk_lasting.c: connects to the servers in turn, with the number and password
 * of the session; see zk_lasting.h. */
#include "store/zookeeper/client/zk_lasting.h"

#include "store/base/log.h"

#define RETRY_MIN_MS ((uint64_t)50)
#define RETRY_MAX_MS ((uint64_t)1000)
/* A server that has refused the credentials is not asked more often than this.
 */
#define DENIED_MS ((uint64_t)5000)
/* A connection that is lost sooner than this does not reset the delay between
 * attempts. Either another process continues the same session, or the server
 * has trouble. */
#define LASTING_MS ((uint64_t)1000)
#define CONNECT_MIN_MS ((uint64_t)250)
/* Enough for a list of more than a million children. */
#define MAX_REPLY ((size_t)256 * 1024 * 1024)

/* ---- ends ---------------------------------------------------------------- */

static void maybe_closed(struct zk_lasting_session *l)
{
	if (l->closing && l->connections == 0) {
		sched_post(l->sched, &l->task);
	}
}

static void closed_cb(void *ctx)
{
	struct zk_lasting_session *l = ctx;

	PRE(l->connections > 0);
	l->connections--;
	maybe_closed(l);
}

static void task_cb(struct sched_task *task)
{
	struct zk_lasting_session *l =
	    kv_container_of(task, struct zk_lasting_session, task);

	explicit_bzero(&l->ident, sizeof l->ident);
	l->events->closed(l->ctx);
}

/* ---- dialing ------------------------------------------------------------- */

/* Selects the next server. The delay grows after each round through all of
 * them.
 */
static void dial_later(struct zk_lasting_session *l, uint64_t least)
{
	uint64_t ms, shift;

	l->cur = (l->cur + 1) % l->base->servers.n;
	if (l->cur == 0) {
		l->rounds++;
	}
	shift = KV_MIN(l->rounds, 10U);
	ms = KV_MIN(RETRY_MIN_MS << shift, RETRY_MAX_MS);
	ms = ms / 2 + sched_random(l->sched) % (ms / 2 + 1);
	/* Other servers may accept what this one has refused. */
	sched_timer_start(l->sched, &l->retry,
			  l->cur == 0 ? KV_MAX(ms, least) : ms);
}

static void drop_conn(struct zk_lasting_session *l)
{
	struct zk_conn *c = l->conn;

	if (l->up) {
		l->lost_ms = sched_now(l->sched);
	}
	l->conn = NULL;
	l->up = false;
	if (c != NULL) {
		zk_conn_drop(c);
	}
}

static void up_cb(void *ctx)
{
	struct zk_lasting_session *l = ctx;

	l->ident = *zk_conn_ident(l->conn);
	l->granted_ms = zk_conn_granted_ms(l->conn);
	l->up_ms = sched_now(l->sched);
	l->up = true;
	l->events->up(l->ctx);
}

static void event_cb(void *ctx, enum zk_event_type type, struct slice path)
{
	struct zk_lasting_session *l = ctx;

	if (l->up && l->events->event != NULL) {
		l->events->event(l->ctx, type, path);
	}
}

static void down_cb(void *ctx, const struct kv_err *why)
{
	struct zk_lasting_session *l = ctx;
	struct kv_err err = *why;

	LOG_DEBUG("zookeeper: connection of a session",
		  LOG_S("reason", err.text));
	if (l->up && sched_now(l->sched) - l->up_ms >= LASTING_MS) {
		l->rounds = 0;
	}
	roster_note_loss(l->base->servers.roster);
	l->over = l->ident.session != 0 && zk_conn_is_expired(l->conn);
	drop_conn(l);
	if (l->over) {
		l->events->gone(l->ctx, &err);
		return;
	}
	if (err.status == KV_DENIED &&
	    zk_sasl_is_newer(&l->base->sasl, l->sasl_n)) {
		(void)kv_fail(&err, KV_NOT_REACHABLE,
			      "the credentials were replaced: connecting "
			      "again");
	}
	dial_later(l, err.status == KV_DENIED ? DENIED_MS : 0);
	l->events->down(l->ctx, &err);
}

static const struct zk_conn_events conn_events = {
    .up = up_cb, .event = event_cb, .down = down_cb, .closed = closed_cb};

/* A server may take a third of the session's timeout at most, so that there is
 * time for other servers before the session expires. Afterwards it may take
 * longer: TLS and SASL may never get ready in that time, and then nobody would
 * say that the session has expired. */
static uint64_t connect_ms(const struct zk_lasting_session *l)
{
	uint64_t third = l->granted_ms / 3,
		 ms = servers_connect_ms(&l->base->servers);
	bool lives = sched_now(l->sched) < l->lost_ms + l->granted_ms;

	return lives ? KV_MIN(ms, KV_MAX(third, CONNECT_MIN_MS)) : ms;
}

static void dial(struct zk_lasting_session *l)
{
	struct zk_conn_params p = zk_session_conn_params(l->base, l->cur);
	struct kv_err err;

	PRE(l->conn == NULL && !l->over && !l->closing);
	p.timeout_ms = connect_ms(l);
	p.session_ms = l->session_ms;
	p.ident = l->ident;
	p.max_reply = MAX_REPLY;
	p.events = &conn_events;
	p.ctx = l;
	l->digest_n = l->base->digest.n;
	l->sasl_n = zk_sasl_changes(&l->base->sasl);
	if (zk_conn_open(&p, &l->conn, &err) == KV_OK) {
		l->connections++;
		return;
	}
	l->conn = NULL;
	dial_later(l, 0);
	l->events->down(l->ctx, &err);
}

static void choose_and_dial(struct zk_lasting_session *l)
{
	enum servers_choice choice = servers_choose(&l->base->servers, &l->cur);
	struct kv_err err;

	l->awaits_roster = choice == SERVERS_WAIT;
	if (choice == SERVERS_CHOSEN) {
		dial(l);
	} else if (choice == SERVERS_NONE) {
		(void)servers_unreachable(&l->base->servers, "zookeeper", &err);
		dial_later(l, 0);
		l->events->down(l->ctx, &err);
	}
}

static void retry_cb(struct sched_timer *t)
{
	choose_and_dial(kv_container_of(t, struct zk_lasting_session, retry));
}

static void roster_cb(struct sched_task *task)
{
	struct zk_lasting_session *l =
	    kv_container_of(task, struct zk_lasting_session, roster.task);
	struct kv_err why;

	if (l->awaits_roster) {
		choose_and_dial(l);
	} else if (l->conn != NULL &&
		   servers_is_shunned(&l->base->servers, l->cur, &why)) {
		zk_conn_down(l->conn, &why);
	}
}

/* ---- what others call ---------------------------------------------------- */

void zk_lasting_session_init(struct zk_lasting_session *l, struct zk_session *s,
			     const struct zk_lasting_session_events *events,
			     void *ctx)
{
	l->sched = s->sched;
	l->base = s;
	l->cur = s->cur;
	l->events = events;
	l->ctx = ctx;
}

void zk_lasting_session_open(struct zk_lasting_session *l)
{
	PRE(l->cur < l->base->servers.n);
	l->retry.fire = retry_cb;
	l->task.run = task_cb;
	l->roster.task.run = roster_cb;
	roster_watch_start(l->base->servers.roster, &l->roster);
	sched_timer_start(l->sched, &l->retry, 0);
}

void zk_lasting_session_restart(struct zk_lasting_session *l)
{
	PRE(l->over && !l->closing);
	l->over = false;
	l->ident = (struct zk_ident){0};
	l->granted_ms = 0;
	sched_timer_start(l->sched, &l->retry, 0);
}

void zk_lasting_session_next_server(struct zk_lasting_session *l)
{
	PRE(l->up);
	drop_conn(l);
	dial_later(l, 0);
}

void zk_lasting_session_close(struct zk_lasting_session *l, bool end)
{
	struct zk_conn *c = l->conn;

	PRE(!l->closing);
	l->closing = true;
	roster_watch_stop(&l->roster);
	sched_timer_stop(&l->retry);
	l->conn = NULL;
	l->up = false;
	if (c != NULL && end) {
		zk_conn_close(c);
	} else if (c != NULL) {
		zk_conn_drop(c);
	}
	maybe_closed(l);
}

/* zk_session.c: the connection of a session. zk_session.h says what a session
 * is.
 *
 *   DOWN --dial--> DIALING --up--> PROBING --all answered--> UP
 *    ^ ^              |               |  `-- no multiRead: connect again, and
 *    | |              |               |      read in the general way
 *    | `-- the retry timer, or a query: the next server
 *    `------ down ----+---------------+-------- down: active queries are sent
 *                                               again on the next connection
 *
 * zk_session_pump is the step function. It may be called from anywhere, starts
 * whatever is due, and calls no callback. A query that ends inside it waits in
 * `ended`, and the task calls its done() on a later turn.
 */
#include <inttypes.h>
#include <string.h>

#include "store/base/log.h"
#include "store/zookeeper/client/zk_session_int.h"

#define RETRY_MIN_MS ((uint64_t)100)
#define RETRY_MAX_MS ((uint64_t)5000)
/* A server that has not seen our zxid is tried again after BEHIND_RETRY_MS. The
 * session accepts the older state after BEHIND_ALL_MS when every server is
 * behind, and after BEHIND_SOME_MS when some cannot be reached. */
#define BEHIND_RETRY_MS ((uint64_t)500)
#define BEHIND_ALL_MS ((uint64_t)3000)
#define BEHIND_SOME_MS ((uint64_t)30000)
/* How long a server that refused a probe may take to close the connection. */
#define LEAVE_MS ((uint64_t)100)
/* Enough for a list of more than a million children. */
#define MAX_REPLY ((size_t)256 * 1024 * 1024)

/* ---- servers ------------------------------------------------------------- */

static struct zk_peer *peer(const struct zk_session *s)
{
	return &s->peers[s->cur];
}

int zk_session_unreachable(const struct zk_session *s, struct kv_err *err)
{
	return servers_unreachable(&s->servers, "zookeeper", err);
}

size_t zk_session_values(const struct zk_session *s)
{
	return KV_MAX(MAX_REPLY / s->packet, (size_t)1);
}

static uint64_t connect_ms(const struct zk_session *s)
{
	return servers_connect_ms(&s->servers);
}

/* Have the servers refused our zxid for so long that the ensemble must have
 * been restored from an older state? */
static bool all_behind(const struct zk_session *s)
{
	uint64_t past;
	bool all = true;
	size_t i;

	if (s->behind_ms == 0) {
		return false;
	}
	for (i = 0; i < s->servers.n; i++) {
		all =
		    all && (s->peers[i].behind >= 2 ||
			    servers_standing(&s->servers, i) == ROSTER_SHUNNED);
	}
	past = sched_now(s->sched) - s->behind_ms;
	return past >= (all ? BEHIND_ALL_MS : BEHIND_SOME_MS);
}

static void note_behind(struct zk_session *s, struct kv_err *err)
{
	const struct net_server *e = zk_session_server(s);

	peer(s)->behind++;
	if (s->behind_ms == 0) {
		s->behind_ms = sched_now(s->sched);
	}
	(void)kv_fail(err, KV_NOT_REACHABLE,
		      "%s:%s is not serving requests, or is behind the last "
		      "seen zxid (0x%" PRIx64 ")",
		      e->host, e->port, (uint64_t)s->zxid);
}

static void retry_later(struct zk_session *s, uint64_t ms)
{
	uint64_t jitter = sched_random(s->sched) % (ms / 2 + 1);

	sched_timer_start(s->sched, &s->retry, ms / 2 + jitter);
}

static uint64_t backoff_ms(const struct zk_session *s)
{
	unsigned shift = KV_MIN(s->rounds, 10u);

	return KV_MIN(RETRY_MIN_MS << shift, RETRY_MAX_MS);
}

/* A connection to the present server could not be made, or was lost. Selects
 * the next server, and decides when it is tried. */
static void server_failed(struct zk_session *s, const struct kv_err *why)
{
	struct kv_err err = *why;
	bool behind = why->status == KV_HISTORY_LOST;

	if (behind) {
		note_behind(s, &err);
	}
	zk_session_server(s)->last = err;
	LOG_DEBUG("zookeeper connection failed", LOG_S("reason", err.text));
	s->cur = (s->cur + 1) % s->servers.n;
	if (s->cur == 0) {
		s->rounds++;
	}
	if (behind && s->zxid > 0) {
		/* This costs queries no attempt: the server may catch up. */
		retry_later(s, BEHIND_RETRY_MS);
		return;
	}
	zk_queries_spend_attempt(s);
	if (list_empty(&s->waiting)) {
		retry_later(s, backoff_ms(s));
	}
}

/* ---- the connection ------------------------------------------------------ */

static void hang_up(struct zk_session *s)
{
	struct zk_conn *c = s->conn;

	sched_timer_stop(&s->retry);
	s->conn = NULL;
	s->up = s->fast = false;
	s->other_run = 0;
	s->phase = ZK_DOWN;
	zk_roots_forget(s);
	if (c != NULL) {
		zk_conn_close(c);
	}
}

/* All probes were answered: the session is up. */
static void probes_passed(struct zk_session *s)
{
	int64_t zxid = zk_conn_zxid(s->conn);
	size_t i;

	sched_timer_stop(&s->retry);
	if (s->any_zxid && zxid < s->zxid) {
		LOG_WARN("zookeeper: the ensemble was rolled back",
			 LOG_U("seen", (uint64_t)s->zxid),
			 LOG_U("now", (uint64_t)zxid));
		s->zxid = zxid;
	}
	s->zxid = KV_MAX(s->zxid, zxid);
	for (i = 0; i < s->servers.n; i++) {
		s->peers[i].behind = 0;
	}
	kv_err_clear(&zk_session_server(s)->last);
	peer(s)->mute = 0;
	peer(s)->careful = false;
	s->rounds = 0;
	s->behind_ms = 0;
	s->phase = ZK_UP;
	s->up = true;
	s->epoch++;
	LOG_DEBUG("zookeeper connected",
		  LOG_S("host", zk_session_server(s)->host),
		  LOG_S("port", zk_session_server(s)->port),
		  LOG_S("reader", s->fast ? "fast" : "general"));
	zk_roots_read(s); /* those that were added during the probes */
	zk_notify_up(s);
	zk_session_pump(s);
}

void zk_session_probe_failed(struct zk_session *s, const struct kv_err *why)
{
	zk_session_server(s)->last = *why;
	sched_timer_start(s->sched, &s->retry, LEAVE_MS);
}

/* Only ClickHouse Keeper has this znode. */
#define KEEPER_PATH "/keeper/api_version"

static void fast_answered(struct zk_session *s, const struct zk_call *c)
{
	const struct net_server *e = zk_session_server(s);
	struct jute_in in = c->body;
	struct kv_err err;
	int op, error;

	if (c->error == ZK_OK) {
		bool is_clickhouse =
		    zk_get_multi_result(&in, &op, &error) && error == ZK_OK;

		s->fast = !is_clickhouse || s->way == ZK_WAY_FAST;
		if (!s->fast && !s->is_clickhouse) {
			LOG_INFO("zookeeper: the server is ClickHouse Keeper, "
				 "using reader=general",
				 LOG_S("host", e->host),
				 LOG_S("port", e->port));
		}
		s->is_clickhouse = is_clickhouse;
		return;
	}
	s->probing++; /* so that this connection never counts as up */
	peer(s)->general = true;
	(void)kv_fail(&err, KV_CALL_NOT_SUPPORTED,
		      "%s:%s does not support multiRead (ZooKeeper < 3.6): it "
		      "cannot be read with reader=fast",
		      e->host, e->port);
	zk_session_probe_failed(s, &err);
}

static void probe_cb(struct zk_call *c);

static void start_probe(struct zk_session *s, size_t i,
			void (*done)(struct zk_call *c))
{
	s->probes[i].data = s;
	s->probes[i].done = done;
	s->probing++;
	zk_call_start(s->conn, &s->probes[i]);
}

static bool wants_multi_read(struct zk_session *s)
{
	return s->way == ZK_WAY_FAST ||
	       (s->way == ZK_WAY_AUTO && !peer(s)->general);
}

/* Sends the multiRead behind the other probes. A careful server gets it only
 * when the others were answered. It must not be empty: that can crash
 * ClickHouse Keeper. */
static void maybe_probe_fast(struct zk_session *s)
{
	struct zk_call *c = &s->probes[ZK_PROBE_FAST];
	bool may_send = s->probing == 0 || !peer(s)->careful;

	if (may_send && c->op == 0 && wants_multi_read(s)) {
		zk_call_begin(c, ZK_OP_MULTI_READ);
		zk_put_multi_read(&c->frame, ZK_OP_GET_DATA,
				  slice_str(KEEPER_PATH));
		zk_put_multi_end(&c->frame);
		start_probe(s, ZK_PROBE_FAST, probe_cb);
	}
}

/* A new leader reports the zxid 0 of its epoch, which is no transaction. Its
 * followers report the previous epoch until there is one, and so seem to have
 * gone back. Usually our session is that transaction, but a local one is not.
 */
static bool is_unused_epoch(int64_t zxid)
{
	return zxid > 0 && (uint32_t)zxid == 0;
}

static void epoch_used_cb(struct zk_call *c)
{
	struct zk_session *s = c->data;

	if (!zk_call_is_lost(c)) {
		s->probing--;
		zk_session_probe_done(s);
	}
}

/* A check changes nothing, but gets a zxid, even if it is denied. */
static void use_epoch(struct zk_session *s)
{
	struct zk_call *c = &s->probes[ZK_PROBE_EPOCH];

	zk_call_begin(c, ZK_OP_MULTI);
	zk_put_multi_op(&c->frame, ZK_OP_CHECK);
	zk_put_check(&c->frame, slice_str("/"), ZK_ANY_VERSION);
	zk_put_multi_end(&c->frame);
	start_probe(s, ZK_PROBE_EPOCH, epoch_used_cb);
}

static void probe_cb(struct zk_call *c)
{
	struct zk_session *s = c->data;
	struct kv_err err;

	if (zk_call_is_lost(c)) {
		return; /* down_cb follows */
	}
	/* For the multiRead a refusal is a valid answer. */
	if (zk_call_status(c, slice_str("/"), &err) != KV_OK &&
	    (c->err.status != KV_OK || c != &s->probes[ZK_PROBE_FAST])) {
		zk_session_probe_failed(s, &err);
		return;
	}
	s->probing--;
	if (c == &s->probes[ZK_PROBE_FAST]) {
		fast_answered(s, c);
	} else if (is_unused_epoch(c->zxid)) {
		use_epoch(s);
	}
	zk_session_probe_done(s);
}

void zk_session_probe_done(struct zk_session *s)
{
	maybe_probe_fast(s);
	if (s->probing == 0) {
		probes_passed(s);
	}
}

static void keeper_cb(struct zk_call *c)
{
	struct zk_session *s = c->data;

	if (!zk_call_is_lost(c)) {
		s->is_clickhouse = c->err.status == KV_OK && c->error == ZK_OK;
		s->probing--;
		zk_session_probe_done(s);
	}
}

/* Its counters differ, so it must be recognized without a multiRead too. */
static void probe_for_keeper(struct zk_session *s)
{
	struct zk_call *c = &s->probes[ZK_PROBE_KEEPER];

	zk_call_begin(c, ZK_OP_EXISTS);
	zk_put_path_watch(&c->frame, slice_str(KEEPER_PATH), false);
	start_probe(s, ZK_PROBE_KEEPER, keeper_cb);
}

static void up_cb(void *ctx)
{
	struct zk_session *s = ctx;
	struct zk_call *p = s->probes;

	s->phase = ZK_PROBING;
	s->probing = 0;
	kv_err_clear(&zk_session_server(s)->last);
	s->fast = false;
	sched_timer_start(s->sched, &s->retry, connect_ms(s));
	memset(p, 0, sizeof s->probes);
	zk_call_begin(&p[ZK_PROBE_SYNC], ZK_OP_SYNC);
	zk_put_path(&p[ZK_PROBE_SYNC].frame, slice_str("/"));
	start_probe(s, ZK_PROBE_SYNC, probe_cb);
	s->syncs++;
	zk_roots_probe(s);
	if (s->way == ZK_WAY_GENERAL) {
		probe_for_keeper(s);
	}
	maybe_probe_fast(s);
}

static void event_cb(void *ctx, enum zk_event_type type, struct slice path)
{
	zk_notify_event(ctx, type, path);
}

/* The connection was lost. Should the same server be tried again at once?
 *
 * Some servers that do not know multiRead close the connection without an
 * answer. So when a server closes during the probes, it gets the multiRead
 * alone the next time. When it closes twice more, it counts as one without
 * multiRead.
 */
static bool retry_same_server(struct zk_session *s, bool probing)
{
	struct zk_peer *e = peer(s);

	if (!probing || s->way != ZK_WAY_AUTO) {
		return false;
	}
	if (e->general) {
		/* The server has just answered that it does not know multiRead.
		 * If the probe was not sent, the loss has another reason. */
		return s->probes[ZK_PROBE_FAST].op == ZK_OP_MULTI_READ;
	}
	if (!e->careful) {
		e->careful = true;
		return true;
	}
	if (s->probing == 1 && ++e->mute >= 2) {
		e->general = true;
		return true;
	}
	return false;
}

/* Might another attempt end differently, with other probes or credentials? */
static bool retry_at_once(struct zk_session *s, const struct kv_err *why,
			  bool probing)
{
	if (why->status == KV_DENIED) {
		return zk_session_has_new_digest(s) ||
		       zk_sasl_is_newer(&s->sasl, s->sasl_n);
	}
	return retry_same_server(s, probing) || zk_session_has_new_digest(s);
}

static void connection_lost(struct zk_session *s, const struct kv_err *why)
{
	bool probing = s->phase == ZK_PROBING;
	bool again = retry_at_once(s, why, probing);
	struct kv_err err = *why;

	/* The failure of a probe says more than the loss that followed. */
	if (probing && zk_session_server(s)->last.status != KV_OK) {
		err = zk_session_server(s)->last;
	}
	roster_note_loss(s->servers.roster);
	hang_up(s);
	if (again) {
		kv_err_clear(&zk_session_server(s)->last);
	} else {
		server_failed(s, &err);
	}
	zk_notify_down(s, &err);
	zk_session_pump(s);
}

static void down_cb(void *ctx, const struct kv_err *why)
{
	connection_lost(ctx, why);
}

static void closed_cb(void *ctx)
{
	struct zk_session *s = ctx;

	PRE(s->connections > 0);
	s->connections--;
	if (s->closing) {
		sched_post(s->sched, &s->task);
	}
}

static bool has_other_auth_cb(void *ctx)
{
	struct zk_session *s = ctx;

	return secret_is_newer(&s->digest, s->digest_n);
}

static const struct zk_conn_events conn_events = {.up = up_cb,
						  .event = event_cb,
						  .has_other_auth =
						      has_other_auth_cb,
						  .down = down_cb,
						  .closed = closed_cb};

struct zk_conn_params zk_session_conn_params(struct zk_session *s,
					     size_t server)
{
	const struct net_server *e = &s->servers.all[server];

	return (struct zk_conn_params){
	    .sched = s->sched,
	    .host = e->host,
	    .port = e->port,
	    .tls = s->servers.use_tls ? &s->servers.tls : NULL,
	    .sasl = s->sasl.mech != ZK_SASL_NONE ? &s->sasl : NULL,
	    .auth_scheme = s->digest.text != NULL ? "digest" : NULL,
	    .auth = slice_str(s->digest.text),
	    .more_auth = slice_str(s->digest.before),
	};
}

static int dial(struct zk_session *s, struct kv_err *err)
{
	struct zk_conn_params p = zk_session_conn_params(s, s->cur);
	int rv;

	p.timeout_ms = connect_ms(s);
	p.session_ms = s->session_ms;
	p.max_reply = MAX_REPLY;
	p.events = &conn_events;
	p.ctx = s;
	s->dials++;
	s->digest_n = s->digest.n;
	s->sasl_n = zk_sasl_changes(&s->sasl);
	s->any_zxid = all_behind(s);
	p.last_zxid = s->any_zxid ? 0 : s->zxid;
	rv = zk_conn_open(&p, &s->conn, err);
	if (rv == KV_OK) {
		s->phase = ZK_DIALING;
		s->connections++;
	}
	return rv;
}

static void connect(struct zk_session *s)
{
	struct kv_err err;

	while (s->conn == NULL && !sched_timer_running(&s->retry) &&
	       !(list_empty(&s->waiting) && list_empty(&s->listeners))) {
		enum servers_choice choice =
		    servers_choose(&s->servers, &s->cur);

		if (choice == SERVERS_WAIT) {
			return;
		}
		if (choice == SERVERS_NONE) {
			s->dials++;
			(void)zk_session_unreachable(s, &err);
			server_failed(s, &err);
		} else if (dial(s, &err) != KV_OK) {
			s->conn = NULL;
			server_failed(s, &err);
		}
	}
}

static void retry_cb(struct sched_timer *t)
{
	struct zk_session *s = kv_container_of(t, struct zk_session, retry);
	struct kv_err err;

	if (s->phase == ZK_UP) {
		/* A root could not be read (zk_listen.c), or the session falls
		 * back. The queries under way have to end, too. */
		err = zk_session_server(s)->last;
		err.status = KV_NOT_REACHABLE;
		zk_conn_down(s->conn, &err);
		return;
	}
	if (s->conn != NULL) {
		(void)kv_fail(&err, KV_NOT_REACHABLE,
			      "%s:%s: no answer within %" PRIu64 " ms",
			      zk_session_server(s)->host,
			      zk_session_server(s)->port, connect_ms(s));
		connection_lost(s, &err);
		return;
	}
	zk_session_pump(s);
}

void zk_session_pump(struct zk_session *s)
{
	struct list *l;

	if (s->closing) {
		return;
	}
	if (s->conn == NULL) {
		connect(s);
		return;
	}
	while (s->phase == ZK_UP && (l = list_first(&s->waiting)) != NULL) {
		zk_query_send(s, kv_container_of(l, struct zk_query, link));
	}
}

static void roster_cb(struct sched_task *task)
{
	struct zk_session *s =
	    kv_container_of(task, struct zk_session, roster.task);
	struct kv_err why;

	if (s->conn != NULL && servers_is_shunned(&s->servers, s->cur, &why)) {
		zk_conn_down(s->conn, &why);
	} else {
		zk_session_pump(s);
	}
}

static void sasl_closed(void *ctx)
{
	struct zk_session *s = ctx;
	void (*closed)(void *) = s->closed;
	void *closed_ctx = s->closed_ctx;

	zk_session_free(s);
	closed(closed_ctx);
}

static void close_end(struct zk_session *s)
{
	if (s->connections == 0) {
		zk_sasl_close(&s->sasl, sasl_closed, s);
	}
}

static void task_cb(struct sched_task *task)
{
	struct zk_session *s = kv_container_of(task, struct zk_session, task);
	struct list *l;

	if (s->closing) {
		close_end(s);
		return;
	}
	/* Take one at a time, as done() may cancel the next one. */
	while ((l = list_first(&s->ended)) != NULL) {
		zk_query_finish(kv_container_of(l, struct zk_query, link));
	}
	if (s->probe_removed && s->phase == ZK_PROBING && s->probing == 0) {
		zk_session_probe_done(s);
	}
	s->probe_removed = false;
	if (s->up) {
		zk_roots_read(s);
		zk_notify_up(s);
	}
	zk_session_pump(s);
}

/* ---- what others call ---------------------------------------------------- */

void zk_session_wake(struct zk_session *s)
{
	if (s->conn == NULL && s->behind_ms == 0) {
		sched_timer_stop(&s->retry);
	}
	zk_session_pump(s);
}

bool zk_session_fall_back(struct zk_session *s, const struct kv_err *why,
			  bool reconnect)
{
	if (s->way == ZK_WAY_FAST) {
		return false;
	}
	if (s->fast) {
		LOG_INFO("zookeeper: using reader=general",
			 LOG_S("reason", why->text));
	}
	s->fast = false;
	/* The members of an ensemble are alike. */
	for (size_t i = 0; i < s->servers.n; i++) {
		s->peers[i].general = true;
	}
	if (reconnect) {
		zk_session_server(s)->last = *why;
		sched_timer_start(s->sched, &s->retry, 0);
	}
	return true;
}

static void shuffle(struct zk_session *s)
{
	size_t i, k;

	for (i = s->servers.n; i > 1; i--) {
		struct net_server e = s->servers.all[i - 1];

		k = (size_t)(sched_random(s->sched) % i);
		s->servers.all[i - 1] = s->servers.all[k];
		s->servers.all[k] = e;
	}
}

int zk_session_init(struct zk_session *s, struct kv_err *err)
{
	PRE(s->servers.n > 0 && s->servers.timeout_ms > 0);
	list_init(&s->waiting);
	list_init(&s->active);
	list_init(&s->ended);
	list_init(&s->by_due);
	zk_listeners_init(s);
	s->task.run = task_cb;
	s->deadline.fire = zk_queries_expire;
	s->retry.fire = retry_cb;
	s->peers = kv_calloc(s->servers.n, sizeof *s->peers);
	if (s->peers == NULL) {
		return kv_fail(err, KV_NO_MEMORY,
			       "zookeeper: no memory to open");
	}
	shuffle(s);
	s->roster.task.run = roster_cb;
	roster_watch_start(s->servers.roster, &s->roster);
	return KV_OK;
}

void zk_session_free(struct zk_session *s)
{
	servers_free(&s->servers);
	kv_free(s->peers);
	secret_free(&s->digest);
	zk_sasl_free(&s->sasl);
	memset(s, 0, sizeof *s);
}

void zk_session_close(struct zk_session *s, void (*closed)(void *ctx),
		      void *ctx)
{
	PRE(list_empty(&s->by_due) && list_empty(&s->listeners) &&
	    list_empty(&s->roots) && !s->closing);
	s->closing = true;
	s->closed = closed;
	s->closed_ctx = ctx;
	roster_watch_stop(&s->roster);
	sched_timer_stop(&s->deadline);
	hang_up(s);
	sched_post(s->sched, &s->task);
}

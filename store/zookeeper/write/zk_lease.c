/* zk_lease.c: the lease of a store; zk_lease.h says what it is.
 *
 *   TAKING --up, checked--> STANDS --renew: checked--> ...
 *     |                       |-- the session has expired, or was not confirmed
 *     |                       |   in time: the lease is lost, OVER
 *     |                       `-- store_lease_end --> ENDING --> OVER
 *     `-- no server answered in time, or canceled: OVER
 *
 * To check the session, a transaction is sent that only checks that "/" exists.
 * The leader handles every transaction, and refuses it when the session has
 * expired. A server that is cut off from the leader would answer reads and
 * pings all the same. Reads behind the answer show at least the state at that
 * time.
 *
 * The id of a lease is the number of the session, its password, which is a
 * secret, and its timeout.
 */
#include "store/zookeeper/write/zk_lease.h"

#include <inttypes.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>

#include "store/base/log.h"
#include "store/base/text/decimal.h"
#include "store/zookeeper/write/zk_write.h"

#define SESSION_SLACK_MS 5000U
#define AGAIN_MS 100

static const struct zk_lasting_session_events session_events;

/* ---- ends ---------------------------------------------------------------- */

static void maybe_closed(struct zk *zk)
{
	void (*closed)(void *ctx) = zk->leases_closed;

	if (closed != NULL && list_empty(&zk->leased)) {
		zk->leases_closed = NULL;
		closed(zk->leases_ctx);
	}
}

static void answer_request(struct zk_lease *l)
{
	struct store_lease_req *req = l->req;

	l->req = NULL;
	if (req != NULL) {
		store_done(&req->req);
	}
}

/* The store has no lease any more. With `last`, the ZooKeeper session ends as
 * well. Writes that were under way over its connection continue over the
 * handle. */
static void end_lease(struct zk_lease *l, bool last)
{
	struct zk *zk = l->zk;

	PRE(l->stage != ZK_LEASE_OVER);
	l->stage = ZK_LEASE_OVER;
	l->ready = false;
	sched_timer_stop(&l->deadline);
	sched_timer_stop(&l->again);
	zk_call_forget(&l->call);
	zk_write_conn_fail_all(&l->write_conn);
	if (zk->lease == l) {
		zk->lease = NULL;
		zk->lease_session = 0;
	}
	zk_lasting_session_close(&l->session, last);
	zk_writer_lost_lease(zk, l);
}

/* Answers the request with an error. A session that existed before store_lease
 * is left as it is. */
static void fail_request(struct zk_lease *l, const struct kv_err *why)
{
	PRE(l->req != NULL);
	l->req->err = *why;
	end_lease(l, l->fresh || l->stage == ZK_LEASE_ENDING);
	answer_request(l);
}

static void fail_text(struct zk_lease *l, int status, const char *why)
{
	struct kv_err err;

	(void)kv_fail(&err, status, "zookeeper: lease: %s", why);
	fail_request(l, &err);
}

static void lose_lease(struct zk_lease *l, const char *why)
{
	struct store_hold *h = store_hold_by_id(l->zk->st, l->lease_id);
	struct kv_err err;

	end_lease(l, false);
	if (h != NULL) {
		(void)kv_fail(&err, KV_CANNOT_LOCK, "zookeeper: lease: %s",
			      why);
		store_hold_lost(h, &err);
	}
}

static void deadline_fire(struct sched_timer *t)
{
	struct zk_lease *l = kv_container_of(t, struct zk_lease, deadline);

	if (!l->session.up && l->conn_err.status != KV_OK) {
		fail_request(l, &l->conn_err);
	} else {
		fail_text(l, KV_TIMED_OUT, "no answer in time");
	}
}

/* ---- the id -------------------------------------------------------------- */

static void write_id(const struct zk_lasting_session *session,
		     char id[STORE_LEASE_MAX])
{
	const uint8_t *p = session->ident.password;
	size_t i, n;

	n = (size_t)snprintf(id, STORE_LEASE_MAX, "%" PRIx64 "#",
			     (uint64_t)session->ident.session);
	for (i = 0; i < ZK_PASSWORD_SIZE; i++) {
		n +=
		    (size_t)snprintf(id + n, STORE_LEASE_MAX - n, "%02x", p[i]);
	}
	(void)snprintf(id + n, STORE_LEASE_MAX - n, "-%u", session->granted_ms);
}

/* Reads an id that write_id has written. False: it is none. */
static bool read_id(const char *id, struct zk_ident *ident, uint32_t *ms)
{
	char *at;
	uint64_t session = strtoull(id, &at, 16), time;
	size_t i;

	if (session == 0 || *at != '#') {
		return false;
	}
	for (i = 0, at++; i < ZK_PASSWORD_SIZE; i++, at += 2) {
		int high = OPENSSL_hexchar2int((uint8_t)at[0]);
		int low = high < 0 ? -1 : OPENSSL_hexchar2int((uint8_t)at[1]);

		if (low < 0) {
			return false;
		}
		ident->password[i] = (uint8_t)(high << 4 | low);
	}
	if (*at != '-' || !decimal_parse(slice_str(at + 1), &time)) {
		return false;
	}
	ident->session = (int64_t)session;
	*ms = (uint32_t)KV_MIN(KV_MAX(time, (uint64_t)1), (uint64_t)INT32_MAX);
	return true;
}

/* ---- checking the session ------------------------------------------------ */

static void lease_granted(struct zk_lease *l)
{
	struct zk *zk = l->zk;
	struct store_caps *caps = &zk->st->caps;
	struct store_lease_req *req = l->req;
	struct store_hold *h =
	    store_lease_add(zk->st, req, l->session.granted_ms, l->asked_ms);

	PRE(req != NULL);
	if (h == NULL) {
		fail_text(l, KV_NO_MEMORY, "no memory");
		return;
	}
	sched_timer_stop(&l->deadline);
	l->lease_id = h->id;
	l->stage = ZK_LEASE_STANDS;
	zk->lease = l;
	zk->lease_session = l->session.ident.session;
	/* A request that was sent may be done as long as the session lasts. */
	caps->write_timeout_ms = KV_MAX(
	    caps->write_timeout_ms, l->session.granted_ms + SESSION_SLACK_MS);
	write_id(&l->session, req->id);
	req->fresh = l->fresh;
	answer_request(l);
}

static void try_next_server(struct zk_lease *l, int error)
{
	char text[32];

	l->checking = false;
	zk_call_forget(&l->call);

	(void)kv_fail(&l->conn_err, KV_NOT_REACHABLE, "zookeeper: lease: %s",
		      zk_error_text(error, text, sizeof text));
	l->ready = false;
	zk_write_conn_fail_all(&l->write_conn);
	zk_lasting_session_next_server(&l->session);
	zk_writer_wake(l->zk);
}

static void leave_server(struct zk_write_conn *write_conn, int error)
{
	struct zk_lease *l =
	    kv_container_of(write_conn, struct zk_lease, write_conn);

	if (l->session.up) {
		try_next_server(l, error);
	}
}

static bool has_other_auth(struct zk_write_conn *write_conn)
{
	struct zk_lease *l =
	    kv_container_of(write_conn, struct zk_lease, write_conn);

	return zk_lasting_session_has_new_digest(&l->session);
}

/* Why the check failed; ZK_OK: it did not. */
static int check_error(struct jute_in *in)
{
	static const enum zk_op ops[] = {ZK_OP_CHECK};
	struct zk_stat stat;
	size_t failed;
	int error;

	return zk_get_multi(in, ops, 1, &stat, &failed, &error)
		   ? error
		   : ZK_MARSHALLING;
}

static void checked_cb(struct zk_call *c)
{
	struct zk_lease *l = kv_container_of(c, struct zk_lease, call);
	struct store_hold *h;
	int error;

	l->checking = false;
	if (c->err.status == KV_NO_MEMORY && l->stage == ZK_LEASE_TAKING) {
		fail_request(l, &c->err);
	} else if (c->err.status == KV_NO_MEMORY) {
		sched_timer_start(l->session.sched, &l->again, AGAIN_MS);
	}
	if (c->err.status != KV_OK) {
		return; /* else down_cb follows */
	}
	error = c->error != ZK_OK ? c->error : check_error(&c->body);
	if (zk_error_is_of_server(error) || error == ZK_MARSHALLING) {
		try_next_server(l, error);
		return;
	}
	/* Any other error was the answer to a valid session. */
	l->ready = true;
	h = store_hold_by_id(l->zk->st, l->lease_id);
	if (l->stage == ZK_LEASE_TAKING) {
		lease_granted(l);
	} else if (h != NULL) {
		store_hold_renewed(h, l->asked_ms);
	}
	zk_writer_wake(l->zk);
}

static void check_session(struct zk_lease *l)
{
	struct jute_out *o = &l->call.frame;

	if (l->checking || !l->session.up) {
		return;
	}
	memset(&l->call, 0, sizeof l->call);
	l->call.done = checked_cb;
	zk_call_begin(&l->call, ZK_OP_MULTI);
	zk_put_multi_op(o, ZK_OP_CHECK);
	zk_put_check(o, slice_str("/"), ZK_ANY_VERSION);
	zk_put_multi_end(o);
	l->checking = true;
	l->asked_ms = sched_now(l->session.sched);
	zk_call_start(l->session.conn, &l->call);
}

static void again_fire(struct sched_timer *t)
{
	struct zk_lease *l = kv_container_of(t, struct zk_lease, again);

	if (l->stage == ZK_LEASE_STANDS) {
		check_session(l);
	}
}

/* ---- ending it ----------------------------------------------------------- */

static void ended(struct zk_lease *l)
{
	end_lease(l, true);
	answer_request(l);
}

static void goodbye_cb(struct zk_call *c)
{
	struct zk_lease *l = kv_container_of(c, struct zk_lease, call);

	l->checking = false;
	if (c->err.status == KV_OK && !zk_error_is_of_server(c->error)) {
		ended(l);
	} else if (c->err.status == KV_NO_MEMORY) {
		fail_request(l, &c->err);
	}
	/* Else down_cb follows. The next connection shows whether the session
	 * has ended. */
}

static void say_goodbye(struct zk_lease *l)
{
	zk_call_forget(&l->call);
	memset(&l->call, 0, sizeof l->call);
	l->call.done = goodbye_cb;
	zk_call_begin(&l->call, ZK_OP_CLOSE_SESSION);
	l->checking = true;
	zk_call_start(l->session.conn, &l->call);
}

/* ---- the session's events ------------------------------------------------ */

static void up_cb(void *ctx)
{
	struct zk_lease *l = ctx;

	if (l->stage == ZK_LEASE_ENDING) {
		say_goodbye(l);
	} else {
		check_session(l);
	}
}

static void down_cb(void *ctx, const struct kv_err *why)
{
	struct zk_lease *l = ctx;

	l->checking = l->ready = false;
	l->conn_err = *why;
	(void)kv_wrap(&l->conn_err, "zookeeper: lease");
	if (l->stage == ZK_LEASE_TAKING && why->status == KV_DENIED) {
		fail_request(l, &l->conn_err);
		return;
	}
	zk_writer_wake(l->zk);
}

static void gone_cb(void *ctx, const struct kv_err *why)
{
	struct zk_lease *l = ctx;

	LOG_DEBUG("zookeeper: a lease's session has ended",
		  LOG_S("reason", why->text));
	l->checking = l->ready = false;
	switch (l->stage) {
	case ZK_LEASE_TAKING:
		l->fresh = true;
		l->session.session_ms = l->req->ttl_ms;
		zk_lasting_session_restart(&l->session);
		break;
	case ZK_LEASE_STANDS:
		lose_lease(l, "its session has expired");
		break;
	case ZK_LEASE_ENDING:
		ended(l);
		break;
	case ZK_LEASE_OVER:
		break;
	}
}

static void closed_cb(void *ctx)
{
	struct zk_lease *l = ctx;
	struct zk *zk = l->zk;

	list_remove(&l->link);
	jute_out_free(&l->call.frame);
	kv_free(l);
	maybe_closed(zk);
}

static const struct zk_lasting_session_events session_events = {
    .up = up_cb, .down = down_cb, .gone = gone_cb, .closed = closed_cb};

/* ---- the calls ----------------------------------------------------------- */

int zk_lease(struct store *st, struct store_lease_req *req)
{
	struct zk *zk = zk_of(st);
	struct zk_lease *l = kv_calloc(1, sizeof *l);

	if (l == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "zookeeper: no memory for a lease");
	}
	l->zk = zk;
	l->req = req;
	l->deadline.fire = deadline_fire;
	l->again.fire = again_fire;
	list_init(&l->write_conn.calls);
	l->write_conn.leave_server = leave_server;
	l->write_conn.has_other_auth = has_other_auth;
	list_init(&l->link);
	list_push_back(&zk->leased, &l->link);
	zk_lasting_session_init(&l->session, zk->session, &session_events, l);
	l->fresh = !read_id(req->id, &l->session.ident, &l->session.session_ms);
	if (l->fresh) {
		l->session.ident = (struct zk_ident){0};
		l->session.session_ms = req->ttl_ms;
	}
	req->req.impl = l;
	sched_timer_start(st->sched, &l->deadline,
			  zk->session->servers.timeout_ms);
	zk_lasting_session_open(&l->session);
	return KV_OK;
}

int zk_lease_end(struct store *st, struct store_lease_req *req)
{
	struct zk *zk = zk_of(st);
	struct zk_lease *l = zk->lease;

	PRE(l != NULL && l->stage == ZK_LEASE_STANDS);
	l->stage = ZK_LEASE_ENDING;
	l->req = req;
	req->req.impl = l;
	sched_timer_start(st->sched, &l->deadline,
			  zk->session->servers.timeout_ms);
	if (l->session.up) {
		say_goodbye(l);
	}
	return KV_OK;
}

void zk_lease_cancel(struct store_lease_req *req)
{
	struct zk_lease *l = req->req.impl;

	fail_text(
	    l, l->stage == ZK_LEASE_ENDING ? KV_UNKNOWN_OUTCOME : KV_CANCELED,
	    "canceled");
}

/* When a renewal fails, another one follows later. store_hold.c decides when
 * the lease is overdue. */
void zk_lease_renew(struct zk *zk)
{
	check_session(zk->lease);
}

void zk_lease_overdue(struct zk *zk)
{
	end_lease(zk->lease, false);
}

void zk_leases_init(struct zk *zk)
{
	list_init(&zk->leased);
}

void zk_leases_close(struct zk *zk, void (*closed)(void *ctx), void *ctx)
{
	if (zk->lease != NULL) {
		end_lease(zk->lease, false);
	}
	if (list_empty(&zk->leased)) {
		closed(ctx);
		return;
	}
	zk->leases_closed = closed;
	zk->leases_ctx = ctx;
}

/* ---- for writes ---------------------------------------------------------- */

bool zk_lease_is_up(const struct zk_lease *l)
{
	return zk_lasting_session_is_up(&l->session) && l->ready &&
	       l->stage == ZK_LEASE_STANDS;
}

void zk_lease_send(struct zk_lease *l, struct zk_lib *c)
{
	PRE(zk_lease_is_up(l));
	zk_write_conn_start(&l->write_conn, l->session.conn, c);
}

void zk_lease_refresh(struct zk_lease *l)
{
	l->ready = false;
	if (l->checking) {
		/* The check under way was sent before that write. */
		zk_call_forget(&l->call);
		l->checking = false;
	}
	check_session(l);
}

const struct kv_err *zk_lease_error(const struct zk_lease *l)
{
	return &l->conn_err;
}

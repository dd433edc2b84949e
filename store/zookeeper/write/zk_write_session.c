/* zk_write_session.c: a handle of our own client, for writes over TLS, with
 * SASL or to a list of servers; see zk_handle.h.
 *
 *   open --> zk_lasting_session --up--> sync --answered--> up: requests go out
 *               ^   ^                              (zk_write_conn.c)
 *               |   `-- down: the same session, at the next server
 *               `------ gone: the session has expired; another one begins
 *
 * The sync makes sure that reads over this connection show everything that was
 * written before, also over another one.
 */
#include "store/zookeeper/client/zk_lasting.h"
#include "store/zookeeper/write/zk_write_conn.h"

#include "store/base/log.h"

/* How long a sync for which there was no memory waits before it is repeated. */
#define AGAIN_MS 100

struct zk_write_session {
	struct zk_handle base;
	struct zk_lasting_session session;
	struct zk_write_conn write_conn;
	struct zk_call sync;
	struct sched_timer again; /* repeats the sync */
	bool synced;		  /* this connection has answered the sync */
	void (*changed)(void *ctx);
	void *ctx;
	void (*closed)(void *ctx);
	void *closed_ctx;
};

static struct zk_write_session *session_of(const struct zk_handle *h)
{
	const void *s = kv_container_of(h, const struct zk_write_session, base);

	return (struct zk_write_session *)(uintptr_t)s;
}

/* ---- the connection ------------------------------------------------------ */

/* The connection cannot be used any more, and `why` is the reason. */
static void note_down(struct zk_write_session *w, const struct kv_err *why)
{
	w->synced = false;
	sched_timer_stop(&w->again);
	zk_call_forget(&w->sync);
	w->base.err = *why;
	(void)kv_wrap(&w->base.err, "zookeeper: connection for writing");
}

static void leave_server(struct zk_write_conn *write_conn, int error)
{
	struct zk_write_session *w =
	    kv_container_of(write_conn, struct zk_write_session, write_conn);
	struct kv_err err;
	char text[32];

	if (!w->session.up) {
		return;
	}
	(void)kv_fail(&err, KV_NOT_REACHABLE, "%s",
		      zk_error_text(error, text, sizeof text));
	note_down(w, &err);
	zk_write_conn_fail_all(write_conn);
	zk_lasting_session_next_server(&w->session);
	w->changed(w->ctx);
}

static bool has_other_auth(struct zk_write_conn *write_conn)
{
	struct zk_write_session *w =
	    kv_container_of(write_conn, struct zk_write_session, write_conn);

	return zk_lasting_session_has_new_digest(&w->session);
}

static void synced_cb(struct zk_call *c)
{
	struct zk_write_session *w =
	    kv_container_of(c, struct zk_write_session, sync);

	if (c->err.status == KV_NO_MEMORY) {
		sched_timer_start(w->session.sched, &w->again, AGAIN_MS);
	} else if (c->err.status != KV_OK) {
		/* down_cb follows */
	} else if (c->error != ZK_OK) {
		leave_server(&w->write_conn, c->error);
	} else {
		w->synced = true;
		kv_err_clear(&w->base.err);
		w->changed(w->ctx);
	}
}

static void send_sync(struct zk_write_session *w)
{
	w->sync = (struct zk_call){.done = synced_cb};
	zk_call_begin(&w->sync, ZK_OP_SYNC);
	zk_put_path(&w->sync.frame, slice_str("/"));
	zk_call_start(w->session.conn, &w->sync);
}

static void again_fire(struct sched_timer *t)
{
	send_sync(kv_container_of(t, struct zk_write_session, again));
}

static void up_cb(void *ctx)
{
	send_sync(ctx);
}

static void down_cb(void *ctx, const struct kv_err *why)
{
	struct zk_write_session *w = ctx;

	note_down(w, why);
	w->changed(w->ctx);
}

static void gone_cb(void *ctx, const struct kv_err *why)
{
	struct zk_write_session *w = ctx;

	LOG_WARN("zookeeper: session for writing ended",
		 LOG_S("reason", why->text));
	note_down(w, why);
	zk_lasting_session_restart(&w->session);
	w->changed(w->ctx);
}

static void closed_cb(void *ctx)
{
	struct zk_write_session *w = ctx;
	void (*closed)(void *ctx) = w->closed;
	void *closed_ctx = w->closed_ctx;

	jute_out_free(&w->sync.frame);
	kv_free(w);
	closed(closed_ctx);
}

static const struct zk_lasting_session_events session_events = {
    .up = up_cb, .down = down_cb, .gone = gone_cb, .closed = closed_cb};

/* ---- the handle ---------------------------------------------------------- */

static bool is_up(const struct zk_handle *h)
{
	const struct zk_write_session *w = session_of(h);

	return w->synced && zk_lasting_session_is_up(&w->session);
}

static void start(struct zk_handle *h, struct zk_lib *c)
{
	struct zk_write_session *w = session_of(h);

	PRE(is_up(h));
	zk_write_conn_start(&w->write_conn, w->session.conn, c);
}

/* The calls that remain were forgotten by their callers. */
static void close_session(struct zk_handle *h, void (*closed)(void *ctx),
			  void *ctx)
{
	struct zk_write_session *w = session_of(h);

	w->closed = closed;
	w->closed_ctx = ctx;
	w->synced = false;
	sched_timer_stop(&w->again);
	zk_call_forget(&w->sync);
	zk_write_conn_fail_all(&w->write_conn);
	zk_lasting_session_close(&w->session, true);
}

static const struct zk_handle_ops session_ops = {
    .is_up = is_up, .start = start, .close = close_session};

int zk_write_session_open(const struct zk_handle_params *p,
			  struct zk_handle **out, struct kv_err *err)
{
	struct zk_write_session *w = kv_calloc(1, sizeof *w);

	if (w == NULL) {
		return kv_fail(err, KV_NO_MEMORY,
			       "zookeeper: no memory for writing");
	}
	w->base.ops = &session_ops;
	w->changed = p->changed;
	w->ctx = p->ctx;
	w->again.fire = again_fire;
	list_init(&w->write_conn.calls);
	w->write_conn.leave_server = leave_server;
	w->write_conn.has_other_auth = has_other_auth;
	zk_lasting_session_init(&w->session, p->session, &session_events, w);
	w->session.session_ms = p->session->session_ms;
	zk_lasting_session_open(&w->session);
	*out = &w->base;
	return KV_OK;
}

/* zk_watch.c: answers the caller's requests for batches. zk_watch.h describes
 * the phases of a watch.
 *
 *   zk_changes --> step --> there is a batch: return it
 *                    |  `-- there are todos: way->pump reads them
 *                    `----- nothing changes, and progress is wanted: sync
 *
 * Nothing is read before the caller asks for a batch. Until then, only the
 * paths of changed znodes are remembered.
 */
#include "store/zookeeper/watch/zk_watch.h"

/* The delay between two syncs of maybe_sync(). It doubles each time. */
#define QUIET_MS 20
#define QUIET_MAX_MS 2000

static void step(struct zk_watch *zw);

/* ---- ends ---------------------------------------------------------------- */

/* The status to end the watch with. store_watch_next lists the allowed ones. */
static int watch_status(int status)
{
	switch (status) {
	case KV_HISTORY_LOST:
	case KV_DENIED:
	case KV_NO_MEMORY:
	case KV_BROKEN:
	case KV_CANCELED:
		return status;
	default:
		return KV_NOT_REACHABLE;
	}
}

/* Ends the watch: cancels what is under way and frees everything but the struct
 * and `names`. */
static void release_watch(struct zk_watch *zw)
{
	zw->phase = ZK_WATCH_ENDED;
	sched_timer_stop(&zw->quiet);
	zk_session_unlisten(&zw->listener);
	if (zw->syncing) {
		zw->syncing = false;
		zk_query_cancel(&zw->query);
	}
	if (zw->calling) {
		zw->calling = false;
		zk_call_forget(&zw->call);
	}
	zk_fetcher_close(&zw->fetcher);
	if (zw->way != NULL) {
		zw->way->free(zw);
		zw->way = NULL;
	}
	zk_stage_free(zw);
	zk_todos_free(&zw->todos);
	zk_gather_free(&zw->gather);
	store_batch_free(zw->init);
	zw->init = NULL;
	arena_free(&zw->scratch);
}

void zk_watch_fail(struct zk_watch *zw, const struct kv_err *err)
{
	PRE(err->status != KV_OK);
	if (zw->phase == ZK_WATCH_ENDED) {
		return;
	}
	zw->err = *err;
	zk_name_key(zw->zk->st, &zw->err);
	zw->err.status = watch_status(err->status);
	if (zw->err.status == KV_NOT_REACHABLE &&
	    zk_session_has_new_digest(zw->zk->session)) {
		/* With the new digest, other znodes may be readable than
		 * before, although they did not change. */
		zw->err.status = KV_HISTORY_LOST;
	}
	release_watch(zw);
	zk_watch_step_later(zw);
}

void zk_watch_fail_text(struct zk_watch *zw, int status, const char *text)
{
	struct kv_err err;

	(void)kv_fail(&err, status, "zookeeper: %s", text);
	zk_watch_fail(zw, &err);
}

void zk_watch_no_memory(struct zk_watch *zw)
{
	zk_watch_fail_text(zw, KV_NO_MEMORY, "no memory for a watch");
}

/* ---- answers ------------------------------------------------------------- */

/* Has every change that this connection has shown been returned? */
static bool is_settled(const struct zk_watch *zw)
{
	const struct zk_gather *g = &zw->gather;

	return zw->phase == ZK_WATCH_LIVE && g->unit == 0 && g->n == 0 &&
	       g->staged_pos == g->n_staged &&
	       zw->way->limit(zw, UINT64_MAX) == UINT64_MAX;
}

static void answer_pull(struct zk_watch *zw, struct store_batch *b)
{
	struct store_next *next = zw->next;

	zw->next = NULL;
	zw->resume_unreported = zw->resume_unreported && b->init;
	b->settled = !b->partial && is_settled(zw);
	zw->unsettled = !b->init && !b->settled;
	zk_origin(zw->zk, &b->origin);
	b->origin.index = KV_MAX(b->origin.index, b->index);
	next->batch = b;
	store_done(&next->req);
}

static void answer_err(struct zk_watch *zw, const struct kv_err *err)
{
	struct store_next *next = zw->next;

	zw->next = NULL;
	next->err = *err;
	store_done(&next->req);
}

static void answer_canceled(struct zk_watch *zw)
{
	struct kv_err err;

	zw->canceled = false;
	(void)kv_fail(&err, KV_CANCELED, "zookeeper: watch canceled");
	answer_err(zw, &err);
}

/* Returns a progress report (an empty batch) when the caller needs one:
 * - it asked for a progress report at the index next->want, which is reached;
 * - the watch has resumed, and there were no changes;
 * - the last batch was not settled: a later watch could not resume after its
 *   index without comparing the whole tree.
 * True: the request was answered, or the watch has ended. */
static bool maybe_report_progress(struct zk_watch *zw)
{
	uint64_t position = zw->gather.position;
	bool wanted = zw->next->want != 0 && position >= zw->next->want;
	bool resumed = zw->resume_unreported && position >= zw->base;
	struct store_batch *b;

	store_watch_confirmed(zw->w, position);
	if (!wanted && !resumed && !(zw->unsettled && is_settled(zw))) {
		return false;
	}
	b = store_batch_new();
	if (b == NULL) {
		zk_watch_no_memory(zw);
		return true;
	}
	b->index = position;
	answer_pull(zw, b);
	return true;
}

/* ---- progress on request ------------------------------------------------- */

static void synced_cb(struct zk_call *c)
{
	struct zk_watch *zw = kv_container_of(c, struct zk_watch, call);
	struct kv_err err;

	zw->calling = false;
	if (zk_call_status(c, zw->root, &err) == KV_OK) {
		zk_watch_step_later(zw);
	} else {
		zk_watch_fail(zw, &err);
	}
}

/* Sends a sync. The zxid in its reply is how far the server is, and all events
 * up to it come before the reply. */
static void sync_now(struct zk_watch *zw)
{
	memset(&zw->call, 0, sizeof zw->call);
	zk_call_begin(&zw->call, ZK_OP_SYNC);
	zk_put_path(&zw->call.frame, zw->root);
	zw->call.done = synced_cb;
	zw->calling = true;
	zk_call_start(zw->zk->session->conn, &zw->call);
}

static void quiet_cb(struct sched_timer *t)
{
	step(kv_container_of(t, struct zk_watch, quiet));
}

static void maybe_sync(struct zk_watch *zw)
{
	if ((zw->next->want == 0 && zw->w->confirm == 0) || zw->calling ||
	    sched_timer_running(&zw->quiet)) {
		return;
	}
	sync_now(zw);
	sched_timer_start(zw->zk->st->sched, &zw->quiet, zw->quiet_ms);
	zw->quiet_ms = KV_MIN(zw->quiet_ms * 2, (uint64_t)QUIET_MAX_MS);
}

/* ---- the allowance ------------------------------------------------------- */

static struct zk_watch **slot(struct store_watch *w)
{
	return w->impl;
}

/* An estimate. If the values are larger, zk_watch_put() drops them. */
static size_t bytes_to_read(const struct zk_watch *zw, size_t n)
{
	return n * (sizeof(struct zk_change) + zw->fetcher.bytes_each);
}

static void step_with_permit(struct store_watch *w)
{
	zk_watch_step_later(*slot(w));
}

bool zk_watch_may_hold(struct zk_watch *zw, size_t bytes)
{
	return watch_may_hold(zw->w, bytes, step_with_permit);
}

bool zk_watch_may_read(struct zk_watch *zw, size_t n)
{
	return zk_watch_may_hold(zw, bytes_to_read(zw, n));
}

static void pump_with_permit(struct store_watch *w)
{
	struct zk_watch *zw = *slot(w);

	if (zw->phase == ZK_WATCH_LIVE) {
		zw->way->pump(zw);
		zk_watch_step_later(zw);
	}
}

/* A permit covers one round of reads. Otherwise a busy tree would keep it for
 * ever. */
static void read_todos(struct zk_watch *zw)
{
	size_t bytes = bytes_to_read(zw, zw->todos.n + zw->todos.n_sent);

	if (zk_fetcher_is_idle(&zw->fetcher)) {
		watch_drained(zw->w);
	}
	if (watch_permit_state(zw->w) == PERMIT_NONE &&
	    watch_may_hold(zw->w, bytes, pump_with_permit)) {
		zw->way->pump(zw);
	} else {
		zk_fetcher_pump(&zw->fetcher);
	}
}

/* ---- steps --------------------------------------------------------------- */

/* The index up to which all changes are in `gather`. */
static uint64_t found_to(const struct zk_watch *zw)
{
	uint64_t none = (uint64_t)zk_conn_zxid(zw->zk->session->conn);

	return zw->way->limit(zw, KV_MAX(none, zw->base));
}

/* Returns the next batch, if there is one. True: the request was answered, the
 * watch has ended, or the staged changes must be completed first. */
static bool hand_out(struct zk_watch *zw)
{
	uint64_t limit = found_to(zw);
	struct store_batch *b;

	if (!zk_gather_stage(&zw->gather, limit)) {
		zk_watch_no_memory(zw);
		return true;
	}
	if (!zk_watch_may_hold(zw, zk_gather_staged_bytes(&zw->gather)) ||
	    !zk_stage_is_complete(zw)) {
		return true;
	}
	if (zk_gather_take(&zw->gather, limit, &b) != KV_OK) {
		zk_watch_no_memory(zw);
		return true;
	}
	if (b != NULL) {
		zw->quiet_ms = QUIET_MS;
		answer_pull(zw, b);
		return true;
	}
	return maybe_report_progress(zw);
}

static void step_live(struct zk_watch *zw)
{
	if (hand_out(zw)) {
		return;
	}
	read_todos(zw);
	if (zw->phase == ZK_WATCH_LIVE && zk_fetcher_is_idle(&zw->fetcher)) {
		maybe_sync(zw);
	}
}

static void step(struct zk_watch *zw)
{
	if (zw->next == NULL || zw->reading_known) {
		return;
	}
	if (zw->canceled) {
		answer_canceled(zw);
		return;
	}
	if (zw->phase == ZK_WATCH_ENDED) {
		answer_err(zw, &zw->err);
		return;
	}
	if (watch_permit_state(zw->w) == PERMIT_AWAITED) {
		return;
	}
	if (zw->init != NULL) {
		struct store_batch *b = zw->init;

		zw->init = NULL;
		answer_pull(zw, b);
	} else if (zw->phase == ZK_WATCH_ARMING && zw->way->arming != NULL) {
		zw->way->arming(zw);
	} else if (zw->phase == ZK_WATCH_RESUMING) {
		zw->way->resume(zw);
	} else if (zw->phase == ZK_WATCH_LIVE) {
		step_live(zw);
	}
}

static void task_cb(struct sched_task *task)
{
	step(kv_container_of(task, struct zk_watch, task));
}

void zk_watch_step_later(struct zk_watch *zw)
{
	sched_post(zw->zk->st->sched, &zw->task);
}

/* ---- what store.c calls -------------------------------------------------- */

static void fetcher_failed_cb(void *ctx, const struct kv_err *err)
{
	zk_watch_fail(ctx, err);
}

static struct zk_watch *watch_new(struct store_watch *w)
{
	struct zk_watch *zw = kv_calloc(1, sizeof *zw);

	if (zw == NULL) {
		return NULL;
	}
	zw->single = w->key.n > 0;
	zw->root = zk_path(w->store, &zw->names, zw->single ? w->key : w->dir);
	if (zw->root.p == NULL) {
		arena_free(&zw->names);
		kv_free(zw);
		return NULL;
	}
	zw->zk = zk_of(w->store);
	zw->w = w;
	zw->task.run = task_cb;
	zw->quiet.fire = quiet_cb;
	zw->quiet_ms = QUIET_MS;
	zw->fetcher.failed = fetcher_failed_cb;
	zw->fetcher.ctx = zw;
	list_init(&zw->staging);
	list_init(&zw->early_acls);
	zk_watch_open_init(zw);
	zk_todos_init(&zw->todos);
	return zw;
}

int zk_changes(struct store_watch *w, struct store_next *req)
{
	struct zk_watch *zw = *slot(w);

	if (zw == NULL) {
		zw = *slot(w) = watch_new(w);
	}
	if (zw == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "zookeeper: no memory to watch");
	}
	PRE(zw->next == NULL);
	zw->next = req;
	if (zw->phase == ZK_WATCH_IDLE) {
		zk_watch_open(zw);
	} else {
		step(zw);
	}
	return KV_OK;
}

bool zk_confirm(struct store_watch *w)
{
	struct zk_watch *zw = *slot(w);

	if (zw == NULL) {
		return false;
	}
	zk_watch_step_later(zw);
	return zw->phase == ZK_WATCH_LIVE && zk_fetcher_is_idle(&zw->fetcher);
}

void zk_wanted(struct store_watch *w)
{
	if (*slot(w) != NULL) {
		zk_watch_step_later(*slot(w));
	}
}

void zk_changes_cancel(struct store_next *req)
{
	struct zk_watch *zw = *slot(req->req.watch);

	PRE(zw->next == req);
	zw->canceled = true;
	step(zw);
}

void zk_unwatch(struct store_watch *w)
{
	struct zk_watch *zw = *slot(w);

	if (zw == NULL) {
		return;
	}
	PRE(zw->next == NULL && !zw->reading_known);
	*slot(w) = NULL;
	if (zw->phase != ZK_WATCH_ENDED) {
		release_watch(zw);
	}
	sched_unpost(&zw->task);
	arena_free(&zw->names);
	kv_free(zw);
}

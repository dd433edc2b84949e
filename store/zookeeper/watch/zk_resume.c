/* zk_resume.c: the steps of a resume, and its last part: reading the znodes
 * that have changed. zk_resume.h describes the whole.
 *
 * A delete is reported only after the znode was not found on the watch's
 * connection, which has had a sync. A server that lags behind therefore causes
 * no deletes. A znode that may not be read counts as existing.
 */
#include "store/zookeeper/watch/zk_resume.h"

#define REREADS_MOST ((size_t)1024)
/* A server accepts 60 connections from one address by default. Hundreds of
 * comparisons at once would also delay all its clients by seconds. */
#define EXTRA_CONNS_MOST 16U
#define RETRY_MS 20

struct reread {
	struct zk_fetch fetch;
	struct list link;
	struct zk_resume *r;
	unsigned kinds; /* see struct zk_found */
	uint8_t path[];
};

/* ---- changes ------------------------------------------------------------- */

/* The path is no key. That is a change only if the caller knows it as one. */
static void report_missing(struct zk_resume *r, struct slice key,
			   unsigned kinds)
{
	enum zk_change_kind kind = (kinds & ZK_FOUND_INDEX) != 0
				       ? ZK_CHANGE_INFERRED
				       : ZK_CHANGE_UNPROVABLE;

	if ((kinds & ZK_FOUND_KNOWN) != 0) {
		(void)zk_watch_delete(r->zw, key, r->zw->base, kind);
	}
}

/* Is this a change for the resume? Later ones come as events. */
static bool is_due(const struct zk_resume *r, uint64_t index)
{
	return index > r->zw->w->after && index <= r->zw->base;
}

static void handle_data(struct zk_resume *r, struct slice key, unsigned kinds,
			const struct zk_data *d)
{
	uint64_t index = zk_index(r->zw->zk, d);

	if (!zk_is_key(r->zw->zk, d)) {
		report_missing(r, key, kinds);
	} else if (is_due(r, index)) {
		if ((kinds & ZK_FOUND_KNOWN) != 0) {
			zk_watch_note_known(r->zw, d);
		}
		(void)zk_watch_put(r->zw, key, d, slice_of(NULL, 0), index);
	}
}

/* The znode exists but may not be read. s is NULL when the server does not
 * return its Stat either, as newer servers do. */
static void report_unreadable(struct zk_resume *r, struct slice key,
			      const struct zk_stat *s)
{
	const struct zk_watch *zw = r->zw;
	uint64_t index = s == NULL ? zw->base : zk_unreadable_index(s);

	if (is_due(r, index) && !(s != NULL && zw->zk->skip_ephemerals &&
				  s->ephemeral_owner != 0)) {
		(void)zk_watch_unreadable(r->zw, key, index);
	}
}

/* ---- reads --------------------------------------------------------------- */

static void handle_answer(struct zk_resume *r, const struct reread *reread,
			  const struct zk_reply *f);

static void reread_cb(struct zk_fetch *f, const struct zk_reply *fetched)
{
	struct reread *reread = kv_container_of(f, struct reread, fetch);
	struct zk_resume *r = reread->r;
	struct zk_watch *zw = r->zw;

	list_remove(&reread->link);
	r->n_rereads--;
	handle_answer(r, reread, fetched);
	kv_free(reread);
	if (zw->phase != ZK_WATCH_ENDED) {
		zk_watch_step_later(zw);
	}
}

/* Reads a znode. False: no memory, and the watch has ended. */
static bool start_reread(struct zk_resume *r, enum zk_op op, struct slice path,
			 unsigned kinds)
{
	struct reread *reread = kv_calloc(1, sizeof *reread + path.n);

	if (reread == NULL) {
		zk_watch_no_memory(r->zw);
		return false;
	}
	reread->r = r;
	reread->kinds = kinds;
	memcpy(reread->path, path.p, path.n);
	reread->fetch.path = slice_of(reread->path, path.n);
	reread->fetch.op = op;
	reread->fetch.done = reread_cb;
	list_init(&reread->link);
	list_push_back(&r->rereads, &reread->link);
	r->n_rereads++;
	zk_fetch_add(&r->zw->fetcher, &reread->fetch);
	return true;
}

bool zk_resume_list(struct zk_resume *r, struct slice dir)
{
	return start_reread(r, ZK_OP_GET_CHILDREN, dir, 0);
}

static void handle_key(struct zk_resume *r, const struct reread *reread,
		       struct slice key, const struct zk_reply *f)
{
	bool by_stat = reread->fetch.op == ZK_OP_EXISTS;

	if (f->error == ZK_NO_NODE) {
		report_missing(r, key, reread->kinds);
	} else if (by_stat) {
		report_unreadable(r, key,
				  f->error == ZK_OK ? &f->data.stat : NULL);
	} else if (f->error == ZK_NO_AUTH) {
		(void)start_reread(r, ZK_OP_EXISTS, reread->fetch.path,
				   reread->kinds);
	} else {
		handle_data(r, key, reread->kinds, &f->data);
	}
}

static void handle_answer(struct zk_resume *r, const struct reread *reread,
			  const struct zk_reply *f)
{
	struct slice path = reread->fetch.path;
	struct slice key = zk_watch_key(r->zw, path);
	struct kv_err err;

	if (f->error != ZK_OK && f->error != ZK_NO_NODE &&
	    f->error != ZK_NO_AUTH) {
		(void)zk_fail(&err, f->error, path);
		zk_watch_fail(r->zw, &err);
	} else if (reread->fetch.op == ZK_OP_GET_CHILDREN) {
		if (f->error == ZK_OK) {
			zk_paths_add(r, path, f);
		}
	} else if (key.n > 0) {
		handle_key(r, reread, key, f);
	}
}

/* False: the watch has ended, or awaits a permit. */
static bool reread_found(struct zk_resume *r)
{
	if (!zk_watch_may_read(r->zw, r->n_found)) {
		return false;
	}
	while (r->n_rereads < REREADS_MOST && r->found_pos < r->n_found) {
		const struct zk_found *f = &r->found[r->found_pos++];

		if (!start_reread(r, ZK_OP_GET_DATA, f->path, f->kinds)) {
			return false;
		}
	}
	return true;
}

/* ---- steps --------------------------------------------------------------- */

struct zk_resume *zk_resume_new(struct zk_watch *zw)
{
	struct zk_resume *r = kv_calloc(1, sizeof *r);

	if (r == NULL) {
		return NULL;
	}
	r->zw = zw;
	r->on_watch_conn = zw->way == &zk_general_ops;
	r->walks = !zk_watch_knows_all(zw);
	list_init(&r->rereads);
	list_init(&r->listings);
	return r;
}

/* For the fast way, which needs an extra connection. False: the step function
 * runs again later. */
static bool may_begin(struct zk_watch *zw)
{
	const struct zk_session *s = zw->zk->session;

	if (s->connections > EXTRA_CONNS_MOST) {
		sched_timer_start(s->sched, &zw->quiet, RETRY_MS);
		return false;
	}
	return true;
}

static size_t bytes_found(const struct zk_resume *r)
{
	return r->found_names.total + r->n_found * sizeof(struct zk_change);
}

/* Hundreds of watches may be waiting for a permit. So a comparison that has
 * found more than the allowance keeps neither its paths nor its connection
 * while it waits. It is repeated with the permit. */
static void start_over_with_permit(struct zk_resume *r)
{
	struct zk_watch *zw = r->zw;
	size_t bytes = bytes_found(r);

	if (r->n_rereads > 0) {
		return; /* the fetcher still has listings */
	}
	zk_resume_free(zw);
	if (zk_watch_may_hold(zw, bytes)) {
		zk_watch_step_later(zw);
	}
}

/* True: r->found has all paths that have changed. False: `r` may be freed. */
static bool find_changes(struct zk_resume *r)
{
	struct zk_watch *zw = r->zw;

	if (r->on_watch_conn) {
		return true; /* it has compared while it set its watches */
	}
	if (bytes_found(r) > watch_room(zw->w)) {
		start_over_with_permit(r);
		return false;
	}
	if (!zk_diff_step(r)) {
		if (zw->phase != ZK_WATCH_ENDED) {
			zk_fetcher_pump(&zw->fetcher);
		}
		return false;
	}
	zw->fetcher.bytes_each = 0; /* listings say nothing about values */
	return true;
}

void zk_resume_step(struct zk_watch *zw)
{
	struct zk_resume *r = zw->resume;

	if (r == NULL) {
		if (!may_begin(zw)) {
			return;
		}
		r = zw->resume = zk_resume_new(zw);
		if (r == NULL) {
			zk_watch_no_memory(zw);
			return;
		}
	}
	if (r->phase != ZK_RESUME_REREAD && !find_changes(r)) {
		return;
	}
	r->phase = ZK_RESUME_REREAD;
	if (!reread_found(r)) {
		return;
	}
	zk_fetcher_pump(&zw->fetcher);
	if (zw->phase == ZK_WATCH_RESUMING && r->n_rereads == 0 &&
	    r->found_pos == r->n_found &&
	    zw->way->limit(zw, UINT64_MAX) >= zw->base) {
		uint64_t known = r->known;

		zk_resume_free(zw);
		zk_watch_resumed(zw, known);
	}
}

void zk_resume_free(struct zk_watch *zw)
{
	struct zk_resume *r = zw->resume;
	struct list *l;

	if (r == NULL) {
		return;
	}
	zw->resume = NULL;
	zk_diff_free(r);
	zk_paths_free(r);
	while ((l = list_pop_front(&r->rereads)) != NULL) {
		kv_free(kv_container_of(l, struct reread, link));
	}
	kv_free(r);
}

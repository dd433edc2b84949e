/* zk_revalidate.c: store_revalidate(). A znode does not show that the data of
 * a child has changed, so this takes watches.
 *
 *   the first time for a listing: SetWatches --> sync --> was there an event?
 *   later:                                       sync --> was there an event?
 *
 * SetWatches reports at once what has changed since the listing's zxid. The
 * server sends all events up to a sync before it answers the sync. */
#include "store/internal/revalidate.h"
#include "store/zookeeper/tree/zk_impl.h"

/* A directory whose events are counted, until the store is closed. */
struct watched_dir {
	struct list link; /* in zk.watched_dirs */
	struct arena name;
	struct zk_listener listener;
	/* From 1. A listing's memo is this count before its watches were set.
	 */
	uint64_t events;
};

struct revalidation {
	struct zk *zk;
	struct store_revalidate *req;
	struct watched_dir *dir;
	uint64_t events_before;
	struct zk_query query;
};

/* ---- the directories ----------------------------------------------------- */

static void event_cb(struct zk_listener *l, enum zk_event_type type KV_UNUSED,
		     struct slice path KV_UNUSED)
{
	kv_container_of(l, struct watched_dir, listener)->events++;
}

/* A listing is valid for one connection only, so these two need not count. */
static void up_cb(struct zk_listener *l KV_UNUSED)
{
}

static void down_cb(struct zk_listener *l KV_UNUSED,
		    const struct kv_err *err KV_UNUSED)
{
}

/* NULL: memory is out. */
static struct watched_dir *need_dir(struct zk *zk, struct slice key)
{
	struct list *all = &zk->watched_dirs;
	struct watched_dir *d;

	for (struct list *l = all->next; l != all; l = l->next) {
		d = kv_container_of(l, struct watched_dir, link);
		if (slice_eq(zk_key(zk->st, d->listener.path), key)) {
			return d;
		}
	}
	d = kv_calloc(1, sizeof *d);
	if (d == NULL) {
		return NULL;
	}
	d->listener =
	    (struct zk_listener){.path = zk_path(zk->st, &d->name, key),
				 .up = up_cb,
				 .down = down_cb,
				 .event = event_cb};
	if (d->listener.path.p == NULL) {
		kv_free(d);
		return NULL;
	}
	d->events = 1;
	list_init(&d->link);
	list_push_back(all, &d->link);
	zk_session_listen_now(zk->session, &d->listener);
	return d;
}

void zk_watched_dirs_clear(struct zk *zk)
{
	struct list *l;

	while ((l = list_pop_front(&zk->watched_dirs)) != NULL) {
		struct watched_dir *d =
		    kv_container_of(l, struct watched_dir, link);

		zk_session_unlisten(&d->listener);
		arena_free(&d->name);
		kv_free(d);
	}
}

/* ---- the request --------------------------------------------------------- */

static void end_revalidation(struct revalidation *v)
{
	store_done(&v->req->req);
	kv_free(v);
}

/* False: the request has ended. A lost connection is no error here, because a
 * scan may well succeed on the next one. */
static bool is_answered(struct revalidation *v)
{
	const struct zk_call *call = &v->query.call;

	if (call->err.status != KV_OK || call->error != ZK_OK) {
		end_revalidation(v);
		return false;
	}
	return true;
}

static struct jute_out *begin_query(struct revalidation *v, enum zk_op op,
				    void (*done)(struct zk_query *q))
{
	v->query = (struct zk_query){.need_epoch = v->req->listing->epoch,
				     .done = done};
	zk_call_begin(&v->query.call, op);
	return &v->query.call.frame;
}

static void synced_cb(struct zk_query *q)
{
	struct revalidation *v = kv_container_of(q, struct revalidation, query);

	if (is_answered(v)) {
		v->req->is_current = v->req->listing->memo == v->dir->events;
		zk_origin(v->zk, &v->req->origin);
		end_revalidation(v);
	}
}

static void send_sync(struct revalidation *v)
{
	zk_put_path(begin_query(v, ZK_OP_SYNC, synced_cb),
		    slice_str(v->zk->root));
	zk_query_start(v->zk->session, &v->query);
}

static void watches_set_cb(struct zk_query *q)
{
	struct revalidation *v = kv_container_of(q, struct revalidation, query);

	if (is_answered(v)) {
		v->req->listing->memo = v->events_before;
		send_sync(v);
	}
}

static void set_watches(struct revalidation *v)
{
	const struct store_listing *l = v->req->listing;
	struct jute_out *o = begin_query(v, ZK_OP_SET_WATCHES, watches_set_cb);
	struct arena paths = {0};

	jute_put_long(o, (int64_t)l->at);
	jute_put_int(o, (int32_t)l->n); /* data watches */
	for (size_t i = 0; i < l->n; i++) {
		struct slice path = zk_path(v->zk->st, &paths, l->keys[i]);

		o->failed = o->failed || path.p == NULL;
		zk_put_path(o, path);
	}
	jute_put_int(o, 0); /* exist watches */
	jute_put_int(o, 1); /* child watches */
	zk_put_path(o, v->dir->listener.path);
	arena_free(&paths);
	v->events_before = v->dir->events;
	zk_query_start(v->zk->session, &v->query);
}

/* A server closes the connection if a request is too large. */
static bool fits_one_request(const struct zk *zk, const struct store_listing *l)
{
	size_t bytes = 0;

	for (size_t i = 0; i < l->n; i++) {
		bytes += sizeof(int32_t) + zk->st->uri->prefix_n + l->keys[i].n;
	}
	return bytes < zk->session->packet / 4;
}

int zk_revalidate(struct store *st, struct store_revalidate *req)
{
	struct zk *zk = zk_of(st);
	const struct store_listing *l = req->listing;
	struct watched_dir *dir;
	struct revalidation *v;

	if (!zk->session->up || zk->session->epoch != l->epoch ||
	    !fits_one_request(zk, l)) {
		return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED,
			       "zookeeper: the listing cannot be watched");
	}
	dir = need_dir(zk, l->dir);
	v = dir == NULL ? NULL : kv_calloc(1, sizeof *v);
	if (v == NULL) {
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "zookeeper: no memory for a read");
	}
	*v = (struct revalidation){.zk = zk, .req = req, .dir = dir};
	req->req.impl = v;
	if (l->memo == 0) {
		set_watches(v);
	} else {
		send_sync(v);
	}
	return KV_OK;
}

void zk_revalidate_cancel(struct store_req *req)
{
	struct revalidation *v = req->impl;

	zk_query_cancel(&v->query);
	(void)kv_fail(&v->req->err, KV_CANCELED, "zookeeper: read canceled");
	end_revalidation(v);
}

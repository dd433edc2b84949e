/* zk_watch_open.c: the phases of a watch from OPENING to LIVE (see zk_watch.h),
 * and the functions that add changes.
 *
 *   listen, sync --> ARMING: way->arm --> zk_watch_armed: the first batch
 *     --> RESUMING: way->resume --> zk_watch_resumed --> LIVE
 */
#include <inttypes.h>

#include "store/zookeeper/tree/zk_run.h"
#include "store/zookeeper/watch/zk_watch.h"

/* ---- changes ------------------------------------------------------------- */

struct slice zk_watch_key(const struct zk_watch *zw, struct slice path)
{
	struct slice none = {0};
	struct slice key = zk_key(zw->zk->st, path);

	if (key.n == 0) {
		return none;
	}
	if (zw->single) {
		return slice_eq(key, zw->w->key) ? key : none;
	}
	if (store_is_prefix_key(key)) {
		return none;
	}
	if (zw->zk->st->uri->prefix_n == 0 && zk_is_system(path)) {
		return none;
	}
	return slice_below(key, zw->w->dir) ? key : none;
}

bool zk_watch_wants_counter(const struct zk_watch *zw, struct slice path)
{
	if (list_empty(&zw->zk->counter_listeners) || zw->single ||
	    zw->phase < ZK_WATCH_RESUMING) {
		return false;
	}
	return slice_eq(path, zw->root) || zk_watch_key(zw, path).n > 0;
}

static void report_parent(const struct zk_watch *zw,
			  const struct store_parent *parent)
{
	const struct list *all = &zw->zk->counter_listeners;

	for (struct list *l = all->next; l != all; l = l->next) {
		struct store_counter_listener *listener =
		    kv_container_of(l, struct store_counter_listener, link);

		listener->report(listener, parent);
	}
}

void zk_watch_report_counter(const struct zk_watch *zw, struct slice path,
			     const struct zk_data *d)
{
	struct store_parent parent;

	if (zk_watch_wants_counter(zw, path) &&
	    zk_counter(zw->zk, &d->stat) > 0) {
		parent = zk_parent_from(zw->zk, path, d);
		parent.hides_acl = zw->zk->copy_acls;
		report_parent(zw, &parent);
	}
}

void zk_watch_report_deleted(const struct zk_watch *zw, struct slice path,
			     uint64_t zxid)
{
	struct store_parent parent = {.key = zk_watch_key(zw, path),
				      .index = zxid,
				      .is_deleted = true,
				      .hides_acl = zw->zk->copy_acls};

	if (parent.key.n > 0 && zk_watch_wants_counter(zw, path)) {
		report_parent(zw, &parent);
	}
}

bool zk_watch_attrs(struct zk_watch *zw, const struct zk_data *d,
		    struct slice acl, struct slice *out)
{
	*out = slice_of(NULL, 0);
	return !zw->zk->attrs ||
	       zk_attrs_of(&zw->scratch, d->null, acl, out, NULL) == KV_OK;
}

/* Call this after a change was added (`ok`), or could not be. Ends the watch
 * when memory was out. Also ends it when a resume finds too much to keep in
 * memory: a reconcile, which streams, is better then. False: the watch has
 * ended. */
static bool change_added(struct zk_watch *zw, bool ok)
{
	if (!ok) {
		zk_watch_no_memory(zw);
		return false;
	}
	if (zw->phase != ZK_WATCH_LIVE && zk_gather_is_full(&zw->gather)) {
		zk_watch_fail_text(zw, KV_HISTORY_LOST,
				   "too much has changed to resume: a full "
				   "comparison is needed");
		return false;
	}
	return true;
}

static struct zk_last_reported *last_reported(struct zk_watch *zw,
					      const struct kv_hash *key)
{
	return &zw->last[key->b[0] % ZK_LAST_REPORTED];
}

/* Notes that a change of the key is returned. False: the same change was
 * returned before. */
static bool is_unreported(struct zk_watch *zw, struct slice key, uint64_t index)
{
	struct kv_hash hash = kv_hash(key);
	struct zk_last_reported *last = last_reported(zw, &hash);

	if (index != 0 && last->index == index &&
	    kv_hash_eq(&last->key, &hash)) {
		return false;
	}
	last->key = hash;
	last->index = index;
	return true;
}

/* Does the key show that the tree is not empty? Clients register again after a
 * loss, and create the parents for that. A caller that skips leased keys sets
 * STORE_HELD_IS_LEASED. */
static bool shows_data(const struct zk *zk, const struct zk_data *d)
{
	if (d->stat.ephemeral_owner != 0) {
		return (zk->st->flags & STORE_HELD_IS_LEASED) == 0;
	}
	return d->data.n > 0 || d->stat.num_children == 0;
}

void zk_watch_note_known(struct zk_watch *zw, const struct zk_data *d)
{
	if ((uint64_t)d->stat.czxid > zw->w->after) {
		zw->arrivals.recreated++;
		zw->arrivals.has_default |=
		    d->stat.ephemeral_owner == 0 && d->data.n > 0;
	}
}

/* The caller has the ACL of a znode that it knows, unless the stamp differs. */
static bool wants_acl(const struct zk_watch *zw, const struct zk_data *d)
{
	return zw->zk->reads_all_acls ||
	       (uint64_t)d->stat.czxid > zw->gather.position;
}

bool zk_watch_put(struct zk_watch *zw, struct slice key,
		  const struct zk_data *d, struct slice acl, uint64_t index)
{
	struct zk_change *change = NULL;
	struct slice attrs;

	if (!is_unreported(zw, key, index)) {
		return true;
	}
	zw->arrivals.has_data |= shows_data(zw->zk, d);
	zw->arrivals.has_parent |= d->data.n == 0 && d->stat.num_children > 0;
	arena_reset(&zw->scratch);
	if (zk_watch_attrs(zw, d, acl, &attrs)) {
		change = zk_gather_put(&zw->gather, key, d->data, attrs, index,
				       zk_version(&d->stat));
	}
	if (change != NULL && zw->gather.value_bytes > watch_room(zw->w)) {
		zk_gather_drop(&zw->gather, change);
	}
	if (change != NULL) {
		change->is_null = d->null;
		change->acl_stamp = zk_acl_stamp(&d->stat);
		change->lacks_acl =
		    zw->zk->copy_acls && (acl.n == 0 || change->dropped);
		change->wants_acl = change->lacks_acl && wants_acl(zw, d);
		change->owner = (uint64_t)d->stat.ephemeral_owner;
		change->leased = zw->zk->leases && change->owner != 0;
	}
	return change_added(zw, change != NULL);
}

bool zk_watch_unreadable(struct zk_watch *zw, struct slice key, uint64_t index)
{
	(void)is_unreported(zw, key, 0);
	zw->arrivals.has_data = true;
	return change_added(zw, zk_gather_unreadable(&zw->gather, key, index));
}

bool zk_watch_delete(struct zk_watch *zw, struct slice key, uint64_t index,
		     enum zk_change_kind kind)
{
	(void)is_unreported(zw, key, 0);
	return change_added(zw,
			    zk_gather_delete(&zw->gather, key, index, kind));
}

bool zk_watch_knows_all(const struct zk_watch *zw)
{
	/* With these options, each znode without children is a key. */
	return zw->w->known->complete && zw->zk->data == ZK_DATA_ALL &&
	       !zw->zk->skip_ephemerals;
}

/* ---- opening ------------------------------------------------------------- */

static bool add_present(struct zk_watch *zw, struct store_batch *b,
			const struct zk_data *d)
{
	struct store_change *c;
	struct slice attrs;
	size_t cap = 0;

	arena_reset(&zw->scratch);
	c = store_batch_add(b, &cap, zw->w->key, d->data);
	if (c == NULL || !zk_watch_attrs(zw, d, slice_of(NULL, 0), &attrs) ||
	    !store_attrs_set(&b->arena, &c->attrs, attrs)) {
		return false;
	}
	c->action = STORE_GET;
	c->tx_end = true;
	c->index = zk_index(zw->zk, d);
	c->version = zk_version(&d->stat);
	c->acl_stamp = zk_acl_stamp(&d->stat);
	c->lacks_acl = zw->zk->copy_acls;
	c->any_lease = d->stat.ephemeral_owner != 0;
	c->leased = zw->zk->leases && c->any_lease;
	c->lease.id = c->leased ? (uint64_t)d->stat.ephemeral_owner : 0;
	return true;
}

/* Adds the change of a watch of one key since the index to resume after. */
static bool resume_single(struct zk_watch *zw, const struct zk_data *d)
{
	uint64_t index = d == NULL ? zw->base : zk_index(zw->zk, d);

	if (d == NULL) {
		if (!zk_watch_delete(zw, zw->w->key, index,
				     ZK_CHANGE_INFERRED)) {
			return false;
		}
	} else if (index > zw->w->after &&
		   !zk_watch_put(zw, zw->w->key, d, slice_of(NULL, 0), index)) {
		return false;
	}
	zk_gather_end_unit(&zw->gather, zw->base, 1);
	return true;
}

static bool make_init(struct zk_watch *zw, const struct zk_data *d)
{
	struct store_batch *b = store_batch_new();

	if (b == NULL) {
		return false;
	}
	b->init = true;
	b->index = zw->gather.position;
	zw->init = b;
	return d == NULL || zk_index(zw->zk, d) > b->index ||
	       add_present(zw, b, d);
}

static int check_after(const struct zk_watch *zw, struct kv_err *err)
{
	uint64_t after = zw->w->after;

	if (after > zw->base) {
		return kv_fail(
		    err, KV_HISTORY_LOST,
		    "zookeeper: cannot resume after zxid 0x%" PRIx64
		    ", as the ensemble is only at 0x%" PRIx64
		    ": this is a different store, or it was restored",
		    after, zw->base);
	}
	if (after != 0 && after < zw->base && zw->w->known == NULL &&
	    !zw->single) {
		return kv_fail(
		    err, KV_HISTORY_LOST,
		    "zookeeper: cannot resume after zxid 0x%" PRIx64
		    ": ZooKeeper does not know what was deleted since then",
		    after);
	}
	return KV_OK;
}

void zk_watch_armed(struct zk_watch *zw, uint64_t zxid, const struct zk_data *d)
{
	uint64_t after = zw->w->after;
	bool ok;
	struct kv_err err;

	PRE(zw->phase == ZK_WATCH_ARMING && zxid >= zw->base);
	zw->base = zxid;
	if (check_after(zw, &err) != KV_OK) {
		zk_watch_fail(zw, &err);
		return;
	}
	zw->gather.position = after == 0 ? zxid : after;
	ok = make_init(zw, d);
	if (ok && zw->single && after != 0) {
		ok = resume_single(zw, d);
	}
	if (!ok) {
		zk_watch_no_memory(zw);
		return;
	}
	zw->phase = zw->single || after == 0 || after == zxid
			? ZK_WATCH_LIVE
			: ZK_WATCH_RESUMING;
	zk_watch_step_later(zw);
}

void zk_watch_resumed(struct zk_watch *zw, uint64_t known)
{
	struct zk_gather *g = &zw->gather;
	const struct zk_arrivals *a = &zw->arrivals;
	bool has_survivor = g->inferred + a->recreated < known;
	bool may_have_turned_over = a->has_data && !a->has_default;
	bool skips_ephemerals = (zw->zk->st->flags & STORE_HELD_IS_LEASED) != 0;

	PRE(zw->phase == ZK_WATCH_RESUMING);
	/* If no known key has survived, the deletes stay inferred, so that a
	 * person can be asked. A queue or a registry has other keys instead,
	 * and must not stop. But so may a lost tree, so its values are worth
	 * saving. */
	if (zw->unbroken && (has_survivor || may_have_turned_over)) {
		zk_gather_confirm_deletes(g, !has_survivor);
	}
	g->has_only_parents =
	    skips_ephemerals && !has_survivor && a->has_parent && !a->has_data;
	zk_gather_end_unit(g, zw->base, known);
	zw->phase = ZK_WATCH_LIVE;
	zw->resume_unreported = true;
	zk_watch_step_later(zw);
}

/* Must the sync be answered before the watches are set? A recursive watch is
 * requested right behind the sync instead. The server answers both in order,
 * and the second reply shows how far it is. */
static bool waits_for_sync(const struct zk_watch *zw)
{
	return zw->syncing && !(zw->query.sent && zw->zk->session->fast);
}

static void maybe_arm(struct zk_watch *zw)
{
	const struct zk_session *s = zw->zk->session;
	struct kv_err err;

	if (zw->phase != ZK_WATCH_OPENING || !zw->up || waits_for_sync(zw)) {
		return;
	}
	PRE(s->up);
	zw->phase = ZK_WATCH_ARMING;
	zw->epoch = s->epoch;
	zw->arrivals = (struct zk_arrivals){0};
	zw->unbroken =
	    zw->w->known != NULL && zk_run_is_current(s, zw->w->known->run);
	zw->fetcher.conn = s->conn;
	zw->fetcher.multi = s->fast;
	zw->fetcher.values = zk_session_values(s);
	zk_fetcher_open(&zw->fetcher);
	zw->way = s->fast ? &zk_fast_ops : &zk_general_ops;
	zw->base = (uint64_t)zk_conn_zxid(s->conn);
	if (!zw->syncing && check_after(zw, &err) != KV_OK) {
		zk_watch_fail(zw, &err);
		return;
	}
	zw->way->arm(zw);
}

void zk_watch_rearm(struct zk_watch *zw)
{
	PRE(zw->phase == ZK_WATCH_ARMING);
	zw->way->free(zw);
	zw->way = NULL;
	zk_fetcher_close(&zw->fetcher);
	zw->phase = ZK_WATCH_OPENING;
	maybe_arm(zw);
}

static void synced_cb(struct zk_query *a)
{
	struct zk_watch *zw = kv_container_of(a, struct zk_watch, query);
	struct kv_err err;

	zw->syncing = false;
	if (zk_call_status(&a->call, zw->root, &err) != KV_OK) {
		zk_watch_fail(zw, &err);
	} else {
		maybe_arm(zw);
	}
}

static void up_cb(struct zk_listener *l)
{
	struct zk_watch *zw = kv_container_of(l, struct zk_watch, listener);

	zw->up = true;
	maybe_arm(zw);
}

/* The connection was lost. During the sync of OPENING this does no harm, as the
 * query is sent again on the next connection. Watches are lost, and the watch
 * ends. */
static void down_cb(struct zk_listener *l, const struct kv_err *why)
{
	struct zk_watch *zw = kv_container_of(l, struct zk_watch, listener);
	struct kv_err err = *why;

	zw->up = false;
	if (zw->phase != ZK_WATCH_OPENING || !zw->syncing ||
	    zk_session_has_new_digest(zw->zk->session)) {
		(void)kv_wrap(&err, "zookeeper: the watch was lost");
		err.status = KV_NOT_REACHABLE;
		zk_watch_fail(zw, &err);
	}
}

static void event_cb(struct zk_listener *l, enum zk_event_type type,
		     struct slice path)
{
	struct zk_watch *zw = kv_container_of(l, struct zk_watch, listener);

	if (zw->way != NULL) {
		zw->way->event(zw, type, path);
	}
}

void zk_watch_open(struct zk_watch *zw)
{
	zw->phase = ZK_WATCH_OPENING;
	zw->listener.path = zw->root;
	zk_root_refresh(&zw->zk->root_znode);
	zk_session_listen(zw->zk->session, &zw->listener);
	zk_call_begin(&zw->query.call, ZK_OP_SYNC);
	zk_put_path(&zw->query.call.frame, zw->root);
	zw->query.done = synced_cb;
	zw->syncing = true;
	zk_query_start(zw->zk->session, &zw->query);
}

void zk_watch_open_init(struct zk_watch *zw)
{
	zw->listener.up = up_cb;
	zw->listener.down = down_cb;
	zw->listener.event = event_cb;
	list_init(&zw->listener.link);
}

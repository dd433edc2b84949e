/* zk_stage.c: completes the staged changes, which are returned next.
 *
 *   staged --value was dropped--> getData --same index--> value
 *     |                              `-- changed or gone: skipped, because an
 *     |                                  event reports the later change
 *     `----ACL is wanted--------> getACL ---------------> attrs
 */
#include "store/zookeeper/watch/zk_watch.h"

/* One read for a change. */
struct staging {
	struct zk_fetch fetch;
	struct list link;
	struct zk_watch *zw;
	struct zk_change *change;
	uint8_t path[];
};

/* A read has ended. After the last one, the step function continues. */
static void part_read(struct staging *s)
{
	struct zk_watch *zw = s->zw;

	list_remove(&s->link);
	kv_free(s);
	if (list_empty(&zw->staging)) {
		zk_watch_step_later(zw);
	}
}

static void value_cb(struct zk_fetch *f, const struct zk_reply *r)
{
	struct staging *s = kv_container_of(f, struct staging, fetch);
	struct zk_watch *zw = s->zw;
	struct zk_change *change = s->change;
	struct slice attrs;

	arena_reset(&zw->scratch);
	if (r->error != ZK_OK || !zk_is_key(zw->zk, &r->data) ||
	    zk_index(zw->zk, &r->data) != change->index) {
		change->skip = true;
	} else if (!zk_watch_attrs(zw, &r->data, slice_of(NULL, 0), &attrs) ||
		   !zk_gather_fill(&zw->gather, change, r->data.data, attrs)) {
		zk_watch_no_memory(zw);
		return;
	}
	part_read(s);
}

/* Is it the ACL that the znode had with the change's value? A caller that
 * cannot ask for ACLs gets the newer one. */
static bool fits(const struct zk_watch *zw, const struct zk_change *change,
		 const struct zk_stat *stat)
{
	return zk_acl_stamp(stat) == change->acl_stamp ||
	       zw->zk->reads_all_acls;
}

static void acl_cb(struct zk_fetch *f, const struct zk_reply *r)
{
	struct staging *s = kv_container_of(f, struct staging, fetch);
	struct zk_watch *zw = s->zw;
	struct zk_change *change = s->change;
	struct zk_data d = {.null = change->is_null};
	struct slice attrs;

	arena_reset(&zw->scratch);
	change->wants_acl = false;
	if (r->error == ZK_NO_NODE) {
		change->skip = true;
	} else if (r->error != ZK_OK || !fits(zw, change, &r->data.stat)) {
		/* The change is returned without its ACL. */
	} else if (zk_watch_attrs(zw, &d, r->raw, &attrs) &&
		   zk_gather_set_attrs(&zw->gather, change, attrs)) {
		change->lacks_acl = false;
	} else {
		zk_watch_no_memory(zw);
		return;
	}
	part_read(s);
}

/* False: no memory. */
static bool
start_read(struct zk_watch *zw, struct zk_change *change, enum zk_op op,
	   void (*done)(struct zk_fetch *f, const struct zk_reply *r))
{
	struct staging *s;
	struct slice path;

	arena_reset(&zw->scratch);
	path = zk_path(zw->zk->st, &zw->scratch, change->key);
	if (path.p == NULL) {
		return false;
	}
	s = kv_calloc(1, sizeof *s + path.n);
	if (s == NULL) {
		return false;
	}
	s->zw = zw;
	s->change = change;
	memcpy(s->path, path.p, path.n);
	s->fetch.op = op;
	s->fetch.path = slice_of(s->path, path.n);
	s->fetch.done = done;
	list_init(&s->link);
	list_push_back(&zw->staging, &s->link);
	zk_fetch_add(&zw->fetcher, &s->fetch);
	return true;
}

bool zk_stage_is_complete(struct zk_watch *zw)
{
	struct zk_gather *g = &zw->gather;
	bool ok = true;
	size_t i;

	if (!list_empty(&zw->staging)) {
		return false;
	}
	for (i = g->staged_pos; i < g->n_staged && ok; i++) {
		struct zk_change *change = g->staged[i];

		/* The value comes first, as it shows whether the change is
		 * still the latest. */
		if (change->skip) {
			continue;
		}
		if (change->dropped) {
			ok = start_read(zw, change, ZK_OP_GET_DATA, value_cb);
		} else if (change->wants_acl) {
			ok = start_read(zw, change, ZK_OP_GET_ACL, acl_cb);
		}
	}
	if (!ok) {
		zk_watch_no_memory(zw);
		return false;
	}
	zk_fetcher_pump(&zw->fetcher);
	return zw->phase != ZK_WATCH_ENDED && list_empty(&zw->staging);
}

void zk_stage_free(struct zk_watch *zw)
{
	struct list *l;

	while ((l = list_pop_front(&zw->staging)) != NULL) {
		kv_free(kv_container_of(l, struct staging, link));
	}
}

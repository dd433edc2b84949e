/* zk_scan.c: store_scan: reads a directory page by page, or named keys.
 *
 *   sync, so that nothing is read from a server that lags behind
 *   with store_scan.count: how many znodes are there?
 *   a directory: walk --> znodes that are keys --> page
 *   named keys:  a walk over these paths alone --> page
 *
 * After a page the walk is kept for a while, with its listings and the znodes
 * that it has read ahead. The request for the next page continues it.
 *
 * A walk uses one connection. When that is lost, the page is begun again, once.
 */
#include "store/internal/page_nodes.h"
#include "store/zookeeper/tree/zk_impl.h"
#include "store/zookeeper/tree/zk_run.h"

#define DEFAULT_BYTES ((size_t)4 * 1024 * 1024)
/* A first page with a limit up to this is mostly the only one: little is read
 * ahead for it. */
#define FEW ((uint32_t)16)
/* A scan that counts its keys is a long one. Its first page has this many keys,
 * and each later one twice as many, up to scan_page. A copy can then start to
 * write while the walk is still listing directories. */
#define FIRST_PAGE ((uint32_t)256)
/* How many walks are kept for next pages, how long, and how much memory each
 * may take. */
#define MAX_IDLE ((size_t)4)
#define IDLE_MS ((uint64_t)5000)
#define IDLE_BYTES ((size_t)64 * 1024 * 1024)

/* A walk and what it needs. */
struct cursor {
	struct zk_reader reader;
	struct list link; /* in zk->walks.idle */
	struct zk *zk;
	struct zk_walk *walk;
	uint64_t epoch;
	struct slice dir;   /* as in the request; in names */
	struct slice after; /* where the next page begins; in names */
	struct arena names;
	bool spare_values;  /* as in the request */
	bool with_acls;	    /* likewise */
	uint64_t idle_ms;   /* since when */
	uint32_t page_keys; /* of the next page, if it has no limit */
	/* For store_page.left: */
	uint64_t znodes; /* below the directory; 0: not known */
	uint64_t passed; /* how many of them the pages so far have passed */
	uint64_t keys;	 /* ... and how many of these are keys */
};

struct scan {
	struct zk *zk;
	struct store_scan *req;
	struct store_page *page;
	size_t cap;
	size_t bytes;
	struct cursor *cursor;
	struct zk_query sync;
	bool syncing;
	struct zk_query count;
	bool counting;
	bool waiting; /* nothing is read before the sync is answered */
	bool again;   /* this is the second attempt */
	/* The page is empty: no znode can have the directory's name, or only
	 * the origin is needed. */
	bool no_znodes;
	struct zk_run_check run;
};

static void begin(struct scan *s);

/* ---- cursors ------------------------------------------------------------- */

static void reader_start(struct zk_reader *r, struct zk_read *read)
{
	struct cursor *c = kv_container_of(r, struct cursor, reader);

	read->need_epoch = c->epoch;
	zk_read_start(c->zk->session, read);
}

static void cursor_free(struct cursor *c)
{
	if (c == NULL) {
		return;
	}
	c->zk->node_size = c->reader.node_size;
	zk_walk_free(c->walk);
	arena_free(&c->names);
	kv_free(c);
}

static struct cursor *cursor_new(struct zk *zk, struct slice dir)
{
	struct cursor *c = kv_calloc(1, sizeof *c);

	if (c == NULL) {
		return NULL;
	}
	list_init(&c->link);
	c->zk = zk;
	c->epoch = zk->session->epoch;
	c->reader.start = reader_start;
	c->reader.cancel = zk_reader_cancel;
	c->reader.fast = zk->session->fast;
	zk->st->caps.watch_reads_all = !c->reader.fast;
	c->reader.values = zk_session_values(zk->session);
	c->reader.node_size = zk->node_size;
	c->dir = slice_dup(&c->names, dir);
	if (c->dir.p == NULL) {
		cursor_free(c);
		return NULL;
	}
	return c;
}

static void drop_cursor(struct zk *zk, struct cursor *c)
{
	list_remove(&c->link);
	zk->walks.n--;
	cursor_free(c);
}

static struct cursor *oldest_cursor(struct zk *zk)
{
	struct list *l = list_first(&zk->walks.idle);

	return l == NULL ? NULL : kv_container_of(l, struct cursor, link);
}

static void idle_cb(struct sched_timer *t)
{
	struct zk *zk = kv_container_of(t, struct zk, walks.timer);
	uint64_t now = sched_now(zk->st->sched);
	struct cursor *c;

	while ((c = oldest_cursor(zk)) != NULL) {
		if (c->idle_ms + IDLE_MS > now) {
			sched_timer_start(zk->st->sched, t,
					  c->idle_ms + IDLE_MS - now);
			return;
		}
		drop_cursor(zk, c);
	}
}

/* Keeps the walk for the page after `last`. When it is too large, it is freed,
 * and the next page begins a new walk. */
static void park(struct zk *zk, struct cursor *c, struct slice last)
{
	c->after = slice_dup(&c->names, last);
	zk_walk_give(c->walk, NULL, NULL);
	if (c->after.p == NULL || c->names.total > IDLE_BYTES ||
	    zk_walk_bytes(c->walk) > IDLE_BYTES) {
		cursor_free(c);
		return;
	}
	c->idle_ms = sched_now(zk->st->sched);
	list_push_back(&zk->walks.idle, &c->link);
	if (++zk->walks.n > MAX_IDLE) {
		drop_cursor(zk, oldest_cursor(zk));
	}
	if (!sched_timer_running(&zk->walks.timer)) {
		sched_timer_start(zk->st->sched, &zk->walks.timer, IDLE_MS);
	}
}

/* Returns the walk that was kept for this page, or NULL. */
static struct cursor *unpark(struct zk *zk, const struct store_scan *req)
{
	struct list *l;

	for (l = zk->walks.idle.next; l != &zk->walks.idle; l = l->next) {
		struct cursor *c = kv_container_of(l, struct cursor, link);

		if (c->spare_values == req->spare_values &&
		    c->with_acls == req->with_acls &&
		    slice_eq(c->dir, req->dir) &&
		    slice_eq(c->after, req->after)) {
			if (!zk->session->up ||
			    zk->session->epoch != c->epoch ||
			    zk_walk_err(c->walk)->status != KV_OK) {
				drop_cursor(zk, c);
				return NULL;
			}
			list_remove(l);
			zk->walks.n--;
			return c;
		}
	}
	return NULL;
}

void zk_walks_init(struct zk *zk)
{
	list_init(&zk->walks.idle);
	zk->walks.timer.fire = idle_cb;
}

void zk_walks_clear(struct zk *zk)
{
	struct cursor *c;

	sched_timer_stop(&zk->walks.timer);
	while ((c = oldest_cursor(zk)) != NULL) {
		drop_cursor(zk, c);
	}
}

/* ---- the end ------------------------------------------------------------- */

static void release_scan(struct scan *s)
{
	if (s->syncing) {
		zk_query_cancel(&s->sync);
		s->syncing = false;
	}
	if (s->counting) {
		zk_query_cancel(&s->count);
		s->counting = false;
	}
	zk_run_check_cancel(&s->run);
	cursor_free(s->cursor);
	s->cursor = NULL;
}

static void end_scan(struct scan *s, const struct kv_err *err)
{
	struct store_scan *req = s->req;

	if (err == NULL) {
		req->page = s->page;
	} else {
		req->err = *err;
		store_page_free(s->page);
	}
	release_scan(s);
	kv_free(s);
	store_done(&req->req);
}

static void end_no_memory(struct scan *s)
{
	struct kv_err err;

	(void)kv_fail(&err, KV_NO_MEMORY, "zookeeper: no memory for a page");
	end_scan(s, &err);
}

/* The walk has failed. Begins the page again when the connection was lost. */
static void walk_failed(struct scan *s, const struct kv_err *why)
{
	struct kv_err err = *why;

	if (s->again || err.status != KV_NOT_REACHABLE) {
		end_scan(s, &err);
		return;
	}
	s->again = true;
	release_scan(s);
	store_page_free(s->page);
	s->cap = s->bytes = 0;
	s->page = store_page_new();
	if (s->page == NULL) {
		end_no_memory(s);
		return;
	}
	begin(s);
}

static void run_cb(struct zk_run_check *a)
{
	struct scan *s = kv_container_of(a, struct scan, run);

	s->page->unbroken = zk_run_is_current(s->zk->session, a->run);
	end_scan(s, NULL);
}

/* The page has all its keys. When the caller asked about an earlier run
 * (req->since), that is found out first. */
static void finish_page(struct scan *s)
{
	if (s->req->since == 0 || !s->zk->session->up) {
		end_scan(s, NULL);
		return;
	}
	cursor_free(s->cursor);
	s->cursor = NULL;
	s->run.run = s->req->since;
	s->run.done = run_cb;
	zk_run_check(s->zk->session, &s->run);
}

/* ---- the page ------------------------------------------------------------ */

static bool is_full(const struct scan *s)
{
	const struct store_scan *req = s->req;
	uint32_t limit = req->limit == 0 ? s->cursor->page_keys : req->limit;
	size_t max = req->max_bytes == 0 ? DEFAULT_BYTES : req->max_bytes;

	return req->keys == NULL && s->page->n > 0 &&
	       (s->page->n >= limit || s->bytes >= max);
}

static bool shows_acls(const struct zk *zk)
{
	return zk->copy_acls || (zk->st->flags & STORE_SHOWS_ACLS) != 0;
}

static int add_pair(struct scan *s, const struct zk_walk_node *n,
		    struct kv_err *err)
{
	struct zk *zk = s->zk;
	bool names = s->req->names_only;
	struct store_pair *pair =
	    store_page_add(s->page, &s->cap, zk_key(zk->st, n->path),
			   names ? slice_of(NULL, 0) : n->data.data);

	if (pair == NULL) {
		return kv_fail(err, KV_NO_MEMORY,
			       "zookeeper: no memory for a page");
	}
	pair->bare = n->bare;
	pair->directory = n->data.null && n->data.stat.cversion != 0;
	pair->is_empty_parent = !n->data.null &&
				n->data.stat.data_length == 0 &&
				n->data.stat.num_children > 0;
	pair->acl_stamp = zk_acl_stamp(&n->data.stat);
	pair->counter = (uint32_t)zk_least_counter(&n->data.stat);
	pair->lacks_acl = shows_acls(zk) && n->acl.n == 0;
	pair->hidden =
	    !store_is_prefix_key(pair->key) && zk_is_hidden(zk, &n->data);
	pair->index = zk_index(zk, &n->data);
	pair->version = zk_version(&n->data.stat);
	pair->leased = zk->leases && n->data.stat.ephemeral_owner != 0;
	if (pair->leased) {
		pair->lease.id = (uint64_t)n->data.stat.ephemeral_owner;
	}
	pair->own_lease =
	    pair->leased && n->data.stat.ephemeral_owner == zk->lease_session;
	pair->other_lease = n->data.stat.ephemeral_owner != 0 &&
			    n->data.stat.ephemeral_owner != zk->lease_session;
	s->bytes += pair->key.n + pair->value.n;
	if (names || (!zk->attrs && n->acl.n == 0)) {
		return KV_OK;
	}
	return zk_attrs_of(&s->page->arena, zk->attrs && n->data.null, n->acl,
			   &pair->attrs, err);
}

static int add_unreadable(struct scan *s, const struct zk_walk_node *n,
			  struct kv_err *err)
{
	struct store_pair *pair = store_page_add(
	    s->page, &s->cap, zk_key(s->zk->st, n->path), slice_of(NULL, 0));

	if (pair == NULL) {
		return kv_fail(err, KV_NO_MEMORY,
			       "zookeeper: no memory for a page");
	}
	/* Some servers do not show its Stat either. */
	if ((n->data.stat.num_children > 0 || n->data.stat.czxid == 0) &&
	    !store_page_add_node(
		s->page,
		(struct store_node){.key = pair->key, .is_closed = true})) {
		return kv_fail(err, KV_NO_MEMORY,
			       "zookeeper: no memory for a page");
	}
	/* Without an index, the prefix is not known to have a value. */
	if (!store_is_prefix_key(pair->key) || n->data.stat.data_length > 0 ||
	    store_carries_prefix_value(s->zk->st)) {
		pair->index = zk_unreadable_index(&n->data.stat);
	}
	pair->unreadable = true;
	s->bytes += pair->key.n;
	return KV_OK;
}

/* See page_nodes.h. False: memory is out. */
static bool add_node(struct scan *s, const struct zk_walk_node *n)
{
	bool is_directory = n->data.null && n->data.stat.num_children > 0;
	bool is_prefix = slice_eq(n->path, slice_str(s->zk->root));
	struct store_node node =
	    zk_node_from(s->zk, zk_key(s->zk->st, n->path), &n->data.stat);

	node.is_hidden =
	    !is_prefix && !is_directory && !zk_is_key(s->zk, &n->data);
	node.is_protected = n->acl.n > 0 && zk_acl_bytes_are_custom(n->acl) &&
			    !zk_is_key_at(s->zk, n->path, &n->data);
	if (n->data.null || node.children == 0) {
		node.other_index = (uint64_t)n->data.stat.pzxid;
	}
	return (node.counter == 0 && !node.is_hidden) ||
	       store_page_add_node(s->page, node);
}

/* Counts a znode that is no key. */
static void skip_znode(struct scan *s, const struct zk_walk_node *n,
		       size_t data_bytes)
{
	struct store_skipped *skipped = &s->page->skipped;
	size_t name_bytes = zk_key(s->zk->st, n->path).n;

	if (s->req->keys == NULL) {
		skipped->znodes++;
		skipped->bytes += name_bytes + data_bytes;
	}
}

/* Adds the znode to the page, if it is a key. */
static int add_znode(struct scan *s, const struct zk_walk_node *n,
		     struct kv_err *err)
{
	bool ephemeral = n->data.stat.ephemeral_owner != 0;

	if (n->error == ZK_NO_NODE) {
		return KV_OK;
	}
	if (n->error == ZK_NO_AUTH && s->zk->skip_ephemerals && ephemeral) {
		skip_znode(s, n, 0);
		return KV_OK;
	}
	if (n->error == ZK_NO_AUTH) {
		return add_unreadable(s, n, err);
	}
	if (!add_node(s, n)) {
		return kv_fail(err, KV_NO_MEMORY,
			       "zookeeper: no memory for a page");
	}
	if (!zk_is_key_at(s->zk, n->path, &n->data)) {
		skip_znode(s, n, n->data.data.n);
		return KV_OK;
	}
	return add_pair(s, n, err);
}

/* How many keys follow, if as many of the znodes are keys as so far. */
static uint64_t keys_left(const struct cursor *c)
{
	return c->znodes > c->passed
		   ? (c->znodes - c->passed) * c->keys / c->passed
		   : 0;
}

/* The page is full, or the walk is at its end. */
static void complete_page(struct scan *s)
{
	struct zk *zk = s->zk;
	struct store_page *page = s->page;
	struct cursor *c = s->cursor;
	int64_t low = zk_walk_low(c->walk);
	struct kv_err err;

	if (zk->session->epoch != c->epoch) {
		(void)kv_fail(&err, KV_NOT_REACHABLE,
			      "zookeeper: the connection was lost");
		walk_failed(s, &err);
		return;
	}
	page->at = (uint64_t)(low > 0 ? low : zk->session->zxid);
	zk_origin(zk, &page->origin);
	page->more = !zk_walk_is_done(c->walk);
	c->keys += page->n;
	c->page_keys = KV_MIN(2 * c->page_keys, zk->st->caps.scan_page);
	if (page->more) {
		page->left = keys_left(c);
		zk_walk_go(c->walk);
		s->cursor = NULL;
		park(zk, c, page->pairs[page->n - 1].key);
	}
	finish_page(s);
}

static void fill(struct scan *s)
{
	struct zk_walk *w = s->cursor->walk;
	const struct zk_walk_node *n;
	struct kv_err err = {0};

	while (!is_full(s) && (n = zk_walk_front(w)) != NULL) {
		if (add_znode(s, n, &err) != KV_OK) {
			walk_failed(s, &err);
			return;
		}
		zk_walk_pop(w);
		s->cursor->passed++;
	}
	if (zk_walk_err(w)->status != KV_OK && !is_full(s)) {
		err = *zk_walk_err(w);
		zk_name_key(s->zk->st, &err);
		if (kv_err_has(&err, KV_TAG_RIGHTS) &&
		    !kv_err_has(&err, KV_TAG_NAMES_KEY)) {
			zk_advise_on_prefix(s->zk, &err);
		}
		walk_failed(s, &err);
	} else if (is_full(s) || zk_walk_is_done(w)) {
		complete_page(s);
	} else {
		zk_walk_go(w);
	}
}

static void moved_cb(struct zk_walk *w)
{
	fill(zk_walk_data(w));
}

/* ---- the beginning ------------------------------------------------------- */

static bool name_paths(struct scan *s, struct zk_walk_params *p)
{
	const struct store *st = s->zk->st;
	struct arena *a = &s->cursor->names;
	struct slice *paths;
	size_t i;

	if (s->req->keys == NULL) {
		p->dir = zk_path(st, a, s->req->dir);
		p->after = s->req->after.n == 0 ? slice_of(NULL, 0)
						: zk_path(st, a, s->req->after);
		return p->dir.p != NULL &&
		       (s->req->after.n == 0 || p->after.p != NULL);
	}
	paths = arena_alloc(a, s->req->n_keys * sizeof *paths);
	for (i = 0; paths != NULL && i < s->req->n_keys; i++) {
		paths[i] = zk_path(st, a, s->req->keys[i]);
		if (paths[i].p == NULL) {
			return false;
		}
	}
	p->paths = paths;
	p->n_paths = s->req->n_keys;
	return paths != NULL;
}

/* PRE: connected. */
static bool open_walk(struct scan *s)
{
	bool begins_long_scan = s->req->count && s->req->after.n == 0;
	bool wants_acls = s->req->with_acls || s->zk->reads_all_acls;
	struct zk_walk_params p = {
	    .sched = s->zk->st->sched,
	    .acls = wants_acls && shows_acls(s->zk) && !s->req->names_only,
	    .spare_values = s->req->spare_values && s->req->keys == NULL,
	    .careful = s->again,
	    .few = s->req->keys == NULL && s->req->limit > 0 &&
		   s->req->limit <= FEW,
	    .moved = moved_cb,
	    .data = s};

	s->cursor = cursor_new(s->zk, s->req->dir);
	if (s->cursor == NULL || !name_paths(s, &p)) {
		return false;
	}
	s->cursor->spare_values = s->req->spare_values;
	s->cursor->with_acls = s->req->with_acls;
	s->cursor->page_keys =
	    begins_long_scan ? FIRST_PAGE : s->zk->st->caps.scan_page;
	p.reader = &s->cursor->reader;
	s->cursor->walk = zk_walk_open(&p);
	return s->cursor->walk != NULL;
}

static void counted_cb(struct zk_query *a)
{
	struct scan *s = kv_container_of(a, struct scan, count);
	struct jute_in in = a->call.body;
	int32_t n;

	s->counting = false;
	if (a->call.err.status == KV_OK && a->call.error == ZK_OK) {
		n = jute_get_int(&in);
		s->cursor->znodes = in.failed || n < 0 ? 0 : (uint64_t)n;
	}
}

/* Asks how many znodes there are. The server answers in order, so the number is
 * there before the first of them. An error does no harm. */
static void maybe_count(struct scan *s)
{
	struct zk_session *session = s->zk->session;
	struct slice dir;

	if (!s->req->count || s->req->keys != NULL || s->req->after.n > 0 ||
	    !session->fast) {
		return;
	}
	dir = zk_path(s->zk->st, &s->cursor->names, s->req->dir);
	if (dir.p == NULL) {
		return;
	}
	memset(&s->count, 0, sizeof s->count);
	zk_call_begin(&s->count.call, ZK_OP_COUNT);
	zk_put_path(&s->count.call.frame, dir);
	s->count.done = counted_cb;
	s->count.need_epoch = s->cursor->epoch;
	s->counting = true;
	zk_query_start(session, &s->count);
}

static void walk(struct scan *s)
{
	if (open_walk(s)) {
		maybe_count(s);
		zk_walk_go(s->cursor->walk);
	} else {
		end_no_memory(s);
	}
}

static void synced_cb(struct zk_query *a)
{
	struct scan *s = kv_container_of(a, struct scan, sync);
	struct kv_err err;
	int status = zk_call_status(&a->call, slice_str(s->zk->root), &err);

	s->syncing = false;
	if (!s->waiting && (status == KV_OK || a->call.err.status != KV_OK)) {
		return; /* the walk is under way, and fails as the sync did */
	}
	s->waiting = false;
	if (status != KV_OK) {
		end_scan(s, &err);
	} else if (s->no_znodes) {
		s->page->at = (uint64_t)a->call.zxid;
		zk_origin(s->zk, &s->page->origin);
		finish_page(s);
	} else {
		walk(s);
	}
}

/* Sends a sync, and the first reads right behind it. The server answers in
 * order, so the reads show at least the state at the time of the sync. Without
 * a connection, the walk begins after the sync, as it depends on the server how
 * it reads. */
static void begin(struct scan *s)
{
	struct zk_session *session = s->zk->session;

	zk_root_refresh(&s->zk->root_znode);
	s->waiting = !session->up || s->no_znodes;
	if (s->waiting || !s->req->local) {
		memset(&s->sync, 0, sizeof s->sync);
		zk_call_begin(&s->sync.call, ZK_OP_SYNC);
		zk_put_path(&s->sync.call.frame, slice_str(s->zk->root));
		s->sync.done = synced_cb;
		s->sync.need_epoch = s->waiting ? 0 : session->epoch;
		s->syncing = true;
		zk_query_start(session, &s->sync);
	}
	if (!s->waiting) {
		walk(s);
	}
}

/* Is the directory's name one that no znode can have? Then it has no keys. */
static bool is_impossible_dir(const struct store *st,
			      const struct store_scan *req)
{
	struct kv_err err;

	return req->keys == NULL && req->dir.n > 0 &&
	       zk_check_key(st, req->dir, &err) != KV_OK;
}

int zk_scan(struct store *st, struct store_scan *req)
{
	struct zk *zk = st->impl;
	struct scan *s = kv_calloc(1, sizeof *s);

	if (s != NULL) {
		s->page = store_page_new();
	}
	if (s == NULL || s->page == NULL) {
		kv_free(s);
		return kv_fail(&req->err, KV_NO_MEMORY,
			       "zookeeper: no memory for a scan");
	}
	s->zk = zk;
	s->req = req;
	req->req.impl = s;
	s->no_znodes = req->origin_only || is_impossible_dir(st, req);
	s->cursor =
	    req->keys == NULL && req->after.n > 0 ? unpark(zk, req) : NULL;
	if (s->cursor != NULL) {
		zk_walk_give(s->cursor->walk, moved_cb, s);
		fill(s);
	} else {
		begin(s);
	}
	return KV_OK;
}

void zk_scan_cancel(struct store_scan *req)
{
	struct kv_err err;

	(void)kv_fail(&err, KV_CANCELED, "zookeeper: scan canceled");
	end_scan(req->req.impl, &err);
}

/* zk_diff.c: finds the znodes that have changed since a zxid, by letting the
 * server compare.
 *
 *   zk_paths --> chunks of paths --SetWatches(after)--> events: changed,
 *                                           deleted, children changed
 *
 * SetWatches is the request with which a client renews its watches after a
 * reconnect. The server compares each path with the zxid, and at once sends
 * events for those that have changed. An unchanged path costs nothing but its
 * own bytes on the wire, and about 2 us of the server's processor time. There
 * is no cheaper way: a server keeps no history for clients, and when data
 * changes, nothing changes in the directories above.
 *
 * Each path is compared twice, for its data and for its children, because
 * children may decide whether a znode is a key. A new znode is in a directory
 * whose children have changed. Without a walk, such directories are listed, and
 * the names in them are compared, too.
 *
 * The paths are sent in chunks, because a server refuses requests over its
 * jute.maxbuffer (1 MB by default). Some chunks are under way while the next
 * one is filled.
 *
 * The fast way uses an extra connection, and the watches that did not fire end
 * with it. Its server has seen at least what the watch's connection had seen at
 * `base`, so any change that the comparison does not show comes as an event.
 * The extra connection is replaced from time to time, so that the server need
 * not keep a watch for each znode of a large tree.
 */
#include <stdatomic.h>
#include <stdlib.h>

#include "store/zookeeper/watch/zk_resume.h"

#define CHUNK_BYTES ((size_t)128 * 1024)
#define FOUND_BYTES ((size_t)64 * 1024 * 1024)
/* The extra connections of a process share about this many watches. */
#define WATCHED_MOST ((size_t)100000)
/* Directories that are listed at a time. */
#define LISTS_MOST ((size_t)16)
/* The same for znodes that may be new. Most of them have no children. */
#define MAYBE_MOST ((size_t)1024)

/* In the whole process, because stores with different logins have different
 * sessions at one server. */
static atomic_uint n_extra_conns;

/* ---- paths with what is known about them --------------------------------- */

static int compare_found(const void *a, const void *b)
{
	const struct zk_found *x = a, *y = b;

	return slice_cmp(x->path, y->path);
}

/* Sorts by path, and merges entries with the same path. Returns how many are
 * left. */
static size_t sort_found(struct zk_found *f, size_t n)
{
	size_t i, kept = 0;

	if (n > 1) {
		qsort(f, n, sizeof *f, compare_found);
	}
	for (i = 0; i < n; i++) {
		if (kept > 0 && slice_eq(f[kept - 1].path, f[i].path)) {
			f[kept - 1].kinds |= f[i].kinds;
		} else {
			f[kept++] = f[i];
		}
	}
	return kept;
}

static bool add_path(struct zk_found **items, size_t *n, size_t *cap,
		     struct slice path, unsigned kinds)
{
	void *p = *items;

	if (!kv_grow(&p, cap, *n + 1, sizeof **items)) {
		return false;
	}
	*items = p;
	(*items)[(*n)++] = (struct zk_found){path, kinds};
	return true;
}

/* ---- events -------------------------------------------------------------- */

/* Why the path is in the chunk that the server compares now. 0: it is not
 * there, so a watch from an earlier chunk has fired. */
static unsigned asked_as(struct zk_resume *r, struct slice path)
{
	struct zk_chunk *c = &r->chunks[r->answered % ZK_CHUNKS];
	struct zk_found want = {.path = path};
	const struct zk_found *at;

	if (!c->calling) {
		return 0;
	}
	if (!c->sorted) {
		c->n = sort_found(c->paths, c->n);
		c->sorted = true;
	}
	at = bsearch(&want, c->paths, c->n, sizeof want, compare_found);
	return at == NULL ? 0 : at->kinds;
}

static bool add_found(struct zk_resume *r, struct slice path, unsigned kinds)
{
	struct slice copy = slice_dup(&r->found_names, path);

	return copy.p != NULL &&
	       add_path(&r->found, &r->n_found, &r->found_cap, copy, kinds);
}

static void event_cb(void *ctx, enum zk_event_type type, struct slice path)
{
	struct zk_resume *r = ctx;
	unsigned kinds = asked_as(r, path);
	bool known = (kinds & ZK_FOUND_KNOWN) != 0;

	if (kinds == 0 || (!known && type == ZK_EVENT_DELETED)) {
		return; /* later than `base`, or the caller does not have it */
	}
	/* ClickHouse Keeper reports changed children as changed data. */
	if (type == ZK_EVENT_CHILD ||
	    (type == ZK_EVENT_CHANGED &&
	     (!known || r->zw->zk->session->is_clickhouse))) {
		kinds |= ZK_FOUND_CHILDREN;
	}
	if (!add_found(r, path, kinds)) {
		zk_watch_no_memory(r->zw);
	} else if (r->found_names.total > FOUND_BYTES) {
		zk_watch_fail_text(r->zw, KV_HISTORY_LOST,
				   "too much has changed to resume: a full "
				   "comparison is needed");
	}
}

/* Lists directories whose children have changed, a few at a time. False: the
 * watch has ended. */
static bool list_changed_dirs(struct zk_resume *r)
{
	while (r->found_pos < r->n_found) {
		const struct zk_found *f = &r->found[r->found_pos];
		bool maybe = (f->kinds & ZK_FOUND_OTHER) != 0;

		if (r->n_rereads >= (maybe ? MAYBE_MOST : LISTS_MOST)) {
			break;
		}
		r->found_pos++;
		if (!r->walks && (f->kinds & ZK_FOUND_CHILDREN) != 0 &&
		    !zk_resume_list(r, f->path)) {
			return false;
		}
	}
	return true;
}

/* ---- chunks -------------------------------------------------------------- */

/* Adds a path to the chunk, with its known key or NULL. The path must stay
 * valid until the chunk is answered. False: no memory. */
static bool push(struct zk_resume *r, struct zk_chunk *c, struct slice path,
		 unsigned kinds, const struct store_pair *known)
{
	c->bytes += (path.n + 4) * 2;
	return add_path(&c->paths, &c->n, &c->cap, path, kinds) &&
	       (!r->on_watch_conn || zk_general_expect(r->zw, path, known));
}

/* Without a walk: adds the directories between a known key and the root, except
 * for those that were added with the previous key. False: no memory. */
static bool push_dirs(struct zk_resume *r, struct zk_chunk *c,
		      struct slice path)
{
	struct slice prev = slice_of(r->prev, r->prev_n);
	uint8_t *copy;

	for (size_t n = path.n - 1; n > r->zw->root.n; n--) {
		struct slice dir = slice_of(path.p, n);

		if (path.p[n] != '/') {
			continue;
		}
		if (slice_within(prev, dir)) {
			break;
		}
		if (!push(r, c, dir, ZK_FOUND_PARENT, NULL)) {
			return false;
		}
	}
	copy = kv_realloc(r->prev, path.n);
	if (copy == NULL) {
		return false;
	}
	r->prev = memcpy(copy, path.p, path.n);
	r->prev_n = path.n;
	return true;
}

static void clear_chunk(struct zk_chunk *c)
{
	c->n = c->bytes = 0;
	c->sorted = false;
	arena_reset(&c->names);
}

/* Adds a path with its known key, or NULL. False: the watch has ended. */
static bool push_path(struct zk_resume *r, struct zk_chunk *c,
		      struct slice path, const struct store_pair *known)
{
	bool ok;

	if (known != NULL && known->index > r->zw->base &&
	    !r->zw->w->known->later) {
		zk_watch_fail_text(
		    r->zw, KV_HISTORY_LOST,
		    "a known key has a later index than the ensemble: this is "
		    "a different store, or it was restored");
		return false;
	}
	if (known == NULL) {
		ok = push(r, c, path, ZK_FOUND_OTHER, NULL);
	} else {
		unsigned kinds =
		    ZK_FOUND_KNOWN | (known->index != 0 ? ZK_FOUND_INDEX : 0U);

		ok = push(r, c, path, kinds, known) &&
		     (r->walks || push_dirs(r, c, path));
	}
	if (!ok) {
		zk_watch_no_memory(r->zw);
	}
	return ok;
}

/* Fills the chunk. False: the next path is still being read, or the watch has
 * ended. */
static bool fill_chunk(struct zk_resume *r, struct zk_chunk *c)
{
	const struct store_pair *known;
	struct slice path;

	while (c->bytes < CHUNK_BYTES) {
		enum zk_next next = zk_paths_next(r, &c->names, &path, &known);

		if (next != ZK_NEXT_PATH) {
			return next == ZK_NEXT_END;
		}
		if (!push_path(r, c, path, known)) {
			return false;
		}
	}
	return true;
}

/* ---- requests ------------------------------------------------------------ */

static void put_paths(struct jute_out *o, const struct zk_chunk *c)
{
	jute_put_int(o, (int32_t)c->n);
	for (size_t i = 0; i < c->n; i++) {
		jute_put_bytes(o, c->paths[i].path);
	}
}

static void chunk_done_cb(struct zk_call *call)
{
	struct zk_chunk *c = kv_container_of(call, struct zk_chunk, call);
	struct zk_resume *r = c->r;
	struct kv_err err;

	c->calling = false;
	if (zk_call_status(call, r->zw->root, &err) != KV_OK) {
		zk_watch_fail(r->zw, &err);
		return;
	}
	clear_chunk(c);
	r->answered++;
	zk_watch_step_later(r->zw);
}

static void send_chunk(struct zk_resume *r, struct zk_chunk *c)
{
	struct jute_out *o = &c->call.frame;

	memset(&c->call, 0, sizeof c->call);
	zk_call_begin(&c->call, ZK_OP_SET_WATCHES);
	jute_put_long(o, (int64_t)r->zw->w->after);
	put_paths(o, c);    /* data watches */
	jute_put_int(o, 0); /* exist watches */
	put_paths(o, c);    /* child watches */
	r->watched += 2 * c->n;
	c->r = r;
	c->call.done = chunk_done_cb;
	c->calling = true;
	r->sent++;
	zk_call_start(r->on_watch_conn ? r->zw->zk->session->conn
				       : zk_extra_conn_get(r->extra_conn),
		      &c->call);
}

static void up_cb(void *ctx)
{
	struct zk_resume *r = ctx;

	r->phase = ZK_RESUME_COMPARE;
	zk_watch_step_later(r->zw);
}

static void down_cb(void *ctx, const struct kv_err *why)
{
	struct zk_resume *r = ctx;
	struct kv_err err = *why;

	(void)kv_wrap(&err, "zookeeper: finding out what changed");
	err.status = KV_NOT_REACHABLE;
	zk_watch_fail(r->zw, &err);
}

static const struct zk_extra_conn_events extra_conn_events = {
    .up = up_cb, .event = event_cb, .down = down_cb};

static void close_extra_conn(struct zk_resume *r)
{
	if (r->extra_conn != NULL) {
		zk_extra_conn_close(r->extra_conn);
		r->extra_conn = NULL;
		atomic_fetch_sub(&n_extra_conns, 1);
	}
}

/* False: the watch has ended. */
static bool open_extra_conn(struct zk_resume *r)
{
	struct zk_session *s = r->zw->zk->session;
	struct kv_err err;

	close_extra_conn(r);
	r->watched = 0;
	r->phase = ZK_RESUME_DIAL;
	if (zk_extra_conn_open(s, s->cur, &extra_conn_events, r, &r->extra_conn,
			       &err) != KV_OK) {
		zk_watch_fail(r->zw, &err);
		return false;
	}
	atomic_fetch_add(&n_extra_conns, 1);
	return true;
}

/* Would the chunk exceed this connection's share of the watches? A new
 * connection always takes one chunk, so no comparison waits for another. */
static bool needs_new_conn(const struct zk_resume *r, const struct zk_chunk *c)
{
	if (r->on_watch_conn || r->watched == 0) {
		return false;
	}
	return (r->watched + 2 * c->n) * atomic_load(&n_extra_conns) >
	       WATCHED_MOST;
}

/* ---- steps --------------------------------------------------------------- */

static void begin_diff(struct zk_resume *r)
{
	r->begun = true;
	if (r->on_watch_conn) {
		r->phase = ZK_RESUME_COMPARE;
		zk_watch_step_later(r->zw);
	} else if (!open_extra_conn(r)) {
		return;
	}
	/* The root is always compared, as there may be no known key at all. */
	if (!push(r, &r->chunks[0], r->zw->root, ZK_FOUND_PARENT, NULL)) {
		zk_watch_no_memory(r->zw);
	}
}

static void release_diff(struct zk_resume *r)
{
	size_t i;

	for (i = 0; i < ZK_CHUNKS; i++) {
		struct zk_chunk *c = &r->chunks[i];

		if (c->calling) {
			c->calling = false;
			zk_call_forget(&c->call);
		}
		arena_free(&c->names);
	}
	close_extra_conn(r);
}

/* Sends chunks until all are under way. True: there are no more paths, and all
 * have been compared. */
static bool compare(struct zk_resume *r)
{
	while (r->phase == ZK_RESUME_COMPARE && list_changed_dirs(r)) {
		struct zk_chunk *c = &r->chunks[r->sent % ZK_CHUNKS];

		if (c->calling || !fill_chunk(r, c)) {
			return false;
		}
		if (c->n == 0) {
			/* A listing may add further paths. */
			return r->sent == r->answered && r->n_rereads == 0 &&
			       r->found_pos == r->n_found;
		}
		if (needs_new_conn(r, c)) {
			if (r->sent == r->answered) {
				(void)open_extra_conn(r);
			}
			return false;
		}
		send_chunk(r, c);
	}
	return false;
}

bool zk_diff_step(struct zk_resume *r)
{
	if (!r->begun) {
		begin_diff(r);
		return false;
	}
	if (!compare(r)) {
		return false;
	}
	release_diff(r);
	r->n_found = sort_found(r->found, r->n_found);
	r->found_pos = 0;
	return true;
}

void zk_diff_free(struct zk_resume *r)
{
	size_t i;

	release_diff(r);
	for (i = 0; i < ZK_CHUNKS; i++) {
		kv_free(r->chunks[i].paths);
	}
	arena_free(&r->found_names);
	kv_free(r->found);
	kv_free(r->prev);
}

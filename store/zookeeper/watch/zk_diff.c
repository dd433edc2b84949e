/* zk_diff.c: finds the znodes that have changed since a zxid, by letting the
 * server compare.
 *
 *   zk_paths --> chunks of paths --SetWatches(after)--> events: changed,
 *                                           deleted, children changed
 *
 * SetWatches is the request with which a client renews its watches after a
 * reconnect. The server compares each path with the zxid, and at once sends
 * events for those that have changed. An unchanged path costs nothing but its
 * own bytes on the line, and about 1 us of the server's processor time. There
 * is no cheaper way: a server keeps no history for clients, and when data
 * changes, nothing changes in the directories above.
 *
 * A path can be compared for its data, for its children, or for both. Znodes
 * that were created since are in a directory whose children have changed, which
 * is then listed. The directories above the known keys are therefore compared
 * for their children. The leaves are compared for their data alone, which
 * halves the cost. That one of them has got its first child shows when all
 * znodes are counted:
 *
 *   znodes below the root (zk_total.c) == znodes that are known to exist?
 *     yes --> no leaf has got a child
 *     no ---> second pass: all known keys are compared for their children
 *
 * Both numbers are as of `base`. A znode whose state at `base` is not certain
 * is not counted as existing. The numbers can therefore only be equal when
 * there is no unknown znode.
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
#include <stdlib.h>

#include "store/zookeeper/watch/zk_resume.h"

#define CHUNK_BYTES ((size_t)128 * 1024)
#define FOUND_BYTES ((size_t)64 * 1024 * 1024)
/* After about this many watches, the extra connection is replaced. */
#define WATCHED_MOST ((size_t)100000)
/* Directories that are listed at a time. */
#define LISTS_MOST ((size_t)16)
/* ... and znodes that may be new, most of which have no children. */
#define MAYBE_MOST ((size_t)1024)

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

/* What is known about a path in a sorted array; 0: it is not there. */
static unsigned kinds_of(const struct zk_found *f, size_t n, struct slice path)
{
	struct zk_found want = {.path = path};
	const struct zk_found *at =
	    n == 0 ? NULL : bsearch(&want, f, n, sizeof *f, compare_found);

	return at == NULL ? 0 : at->kinds;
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

/* What the path is in the chunk that the server compares now. */
static unsigned asked_as(struct zk_resume *r, struct slice path)
{
	struct zk_chunk *c = &r->chunks[r->answered % ZK_CHUNKS];

	if (!c->calling) {
		return 0; /* a watch from an earlier chunk has fired */
	}
	if (c->n_keys > 0 && bsearch(&path, c->keys, c->n_keys, sizeof *c->keys,
				     slice_order) != NULL) {
		return ZK_FOUND_KNOWN | ZK_FOUND_COUNTED;
	}
	if (!c->sorted) {
		c->n_others = sort_found(c->others, c->n_others);
		c->sorted = true;
	}
	return kinds_of(c->others, c->n_others, path);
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
	unsigned handled = kinds_of(r->handled, r->n_handled, path);

	if (kinds == 0 ||
	    (kinds == ZK_FOUND_OTHER && type == ZK_EVENT_DELETED)) {
		return; /* later than `base`, or the caller does not have it */
	}
	/* A znode that was listed, and has changed, may be new. Its children
	 * are new then, too. */
	if (type == ZK_EVENT_CHILD || (kinds == ZK_FOUND_OTHER && !r->leaves)) {
		kinds |= ZK_FOUND_CHILDREN;
	}
	/* ClickHouse Keeper reports changed children as changed data. */
	if (type == ZK_EVENT_CHANGED &&
	    ((kinds & ZK_FOUND_KNOWN) == 0 || r->zw->zk->session->keeper)) {
		kinds |= ZK_FOUND_CHILDREN;
	}
	if ((handled & ZK_FOUND_CHILDREN) != 0) {
		return; /* the first pass has listed it */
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
static bool list_moved(struct zk_resume *r)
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

/* These add a path to the chunk. It must stay valid until the chunk is sent.
 * False: no memory. */
static bool push_key(struct zk_resume *r, struct zk_chunk *c, struct slice path,
		     const struct store_pair *known)
{
	void *p = c->keys;

	if (!kv_grow(&p, &c->keys_cap, c->n_keys + 1, sizeof path)) {
		return false;
	}
	c->keys = p;
	c->keys[c->n_keys++] = path;
	c->bytes += (path.n + 4) * (r->leaves && !r->again ? 2 : 1);
	return !r->on_watch_conn || zk_general_expect(r->zw, path, known);
}

static bool push_other(struct zk_resume *r, struct zk_chunk *c,
		       struct slice path, unsigned kinds)
{
	c->bytes += (path.n + 4) * 2;
	return add_path(&c->others, &c->n_others, &c->others_cap, path,
			kinds) &&
	       (!r->on_watch_conn || zk_general_expect(r->zw, path, NULL));
}

/* Is the path's beginning of n bytes a known key? PRE: pop_above was called. */
static bool is_key_above(const struct zk_resume *r, size_t n)
{
	size_t i = r->n_above;

	while (i > 0 && r->above[i - 1] > n) {
		i--;
	}
	return i > 0 && r->above[i - 1] == n;
}

/* How many bytes the path has in common with the previous known key. Known keys
 * that are no beginning of the path are removed from r->above. */
static size_t pop_above(struct zk_resume *r, struct slice path)
{
	size_t most = KV_MIN(r->prev_n, path.n), same = 0;

	while (same < most && r->prev[same] == path.p[same]) {
		same++;
	}
	while (r->n_above > 0 && r->above[r->n_above - 1] > same) {
		r->n_above--;
	}
	return same;
}

/* Makes the path the previous known key. False: no memory. */
static bool note_key(struct zk_resume *r, struct slice path)
{
	void *above = r->above;
	uint8_t *prev = kv_realloc(r->prev, path.n);

	if (prev == NULL) {
		return false;
	}
	memcpy(prev, path.p, path.n);
	r->prev = prev;
	r->prev_n = path.n;
	if (!kv_grow(&above, &r->above_cap, r->n_above + 1, sizeof *r->above)) {
		return false;
	}
	r->above = above;
	r->above[r->n_above++] = path.n;
	return true;
}

/* Without a walk: adds the directories between a known key and the root, except
 * for those that were added with an earlier key. False: no memory. */
static bool push_dirs(struct zk_resume *r, struct zk_chunk *c,
		      struct slice path)
{
	size_t same = pop_above(r, path);
	size_t n = path.n;
	bool is_key;

	for (;;) {
		do {
			n--;
		} while (n > 0 && path.p[n] != '/');
		if (n <= r->zw->root.n || n < same) {
			return note_key(r, path);
		}
		is_key = is_key_above(r, n);
		r->alive += !is_key;
		if (!(is_key && r->leaves) &&
		    !push_other(r, c, slice_of(path.p, n),
				is_key ? ZK_FOUND_KNOWN | ZK_FOUND_COUNTED
				       : ZK_FOUND_COUNTED)) {
			return false;
		}
	}
}

static void clear_chunk(struct zk_chunk *c)
{
	c->n_keys = c->n_others = c->bytes = 0;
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
		ok = push_other(r, c, path, ZK_FOUND_OTHER);
	} else {
		r->alive++;
		ok = push_key(r, c, path, known) &&
		     (r->walks || r->again || push_dirs(r, c, path));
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

/* Is the path compared for its children, or for its data? */
static bool is_asked(const struct zk_resume *r, const struct zk_found *other,
		     bool children)
{
	return children ? r->leaves || (other->kinds & ZK_FOUND_COUNTED) != 0
			: (other->kinds & ZK_FOUND_KNOWN) == 0;
}

/* Writes the vector of the paths that are compared for their data, or for their
 * children. */
static void put_paths(struct zk_resume *r, const struct zk_chunk *c,
		      struct jute_out *o, bool children)
{
	size_t n_keys = (children ? r->leaves : !r->again) ? c->n_keys : 0;
	size_t i, n = n_keys, at = o->n;

	jute_put_int(o, 0);
	for (i = 0; i < n_keys; i++) {
		jute_put_bytes(o, c->keys[i]);
	}
	for (i = 0; i < c->n_others; i++) {
		if (is_asked(r, &c->others[i], children)) {
			jute_put_bytes(o, c->others[i].path);
			n++;
		}
	}
	jute_patch_int(o, at, (int32_t)n);
	r->watched += n;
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
	put_paths(r, c, o, false);
	jute_put_int(o, 0);
	put_paths(r, c, o, true);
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
	return true;
}

/* ---- steps --------------------------------------------------------------- */

static void begin_diff(struct zk_resume *r)
{
	r->begun = true;
	r->leaves = r->walks || r->on_watch_conn || !r->zw->total.known;
	if (r->on_watch_conn) {
		r->phase = ZK_RESUME_COMPARE;
		zk_watch_step_later(r->zw);
	} else if (!open_extra_conn(r)) {
		return;
	}
	/* The root is always compared, as there may be no known key at all. */
	if (!push_other(r, &r->chunks[0], r->zw->root, ZK_FOUND_COUNTED)) {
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
	while (r->phase == ZK_RESUME_COMPARE && list_moved(r)) {
		struct zk_chunk *c = &r->chunks[r->sent % ZK_CHUNKS];

		if (c->calling || !fill_chunk(r, c)) {
			return false;
		}
		if (c->n_keys + c->n_others == 0) {
			/* A listing may add further paths. */
			return r->sent == r->answered && r->n_rereads == 0 &&
			       r->found_pos == r->n_found;
		}
		if (!r->on_watch_conn && r->watched >= WATCHED_MOST) {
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

/* ---- the second pass ----------------------------------------------------- */

void zk_diff_read(struct zk_resume *r, struct slice path, unsigned kinds,
		  const struct zk_fetched *answer)
{
	uint64_t created = (uint64_t)answer->data.stat.czxid;
	bool alive = answer->error == ZK_OK && created <= r->zw->base;

	if (slice_eq(path, r->zw->root)) {
		return; /* it is not below itself */
	}
	if ((kinds & ZK_FOUND_COUNTED) != 0) {
		r->alive -= !alive;
	} else if (alive && created > r->zw->w->after) {
		r->alive++;
	}
}

bool zk_diff_was_read(const struct zk_resume *r, struct slice path)
{
	return kinds_of(r->handled, r->n_handled, path) != 0;
}

bool zk_diff_again(struct zk_resume *r)
{
	if (r->leaves || r->alive == r->zw->total.n) {
		return false;
	}
	r->leaves = r->again = true;
	r->handled = r->found;
	r->n_handled = r->n_found;
	r->found = NULL;
	r->n_found = r->found_cap = r->found_pos = 0;
	zk_paths_restart(r);
	(void)open_extra_conn(r);
	return true;
}

void zk_diff_free(struct zk_resume *r)
{
	size_t i;

	release_diff(r);
	for (i = 0; i < ZK_CHUNKS; i++) {
		kv_free(r->chunks[i].keys);
		kv_free(r->chunks[i].others);
	}
	arena_free(&r->found_names);
	kv_free(r->found);
	kv_free(r->handled);
	kv_free(r->prev);
	kv_free(r->above);
}

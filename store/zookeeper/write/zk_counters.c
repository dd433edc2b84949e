/* zk_counters.c: raises the counters of sequential names to those of another
 * ensemble, or above the numbers in the names that exist
 * (store_counters.names). STORE_RAISE_COUNTERS brings its own directories, and
 * reads no source.
 *
 *   source: sync, walk --> directories with their counters
 *                                   | some at a time
 *   target: sync, Stat of each <----'
 *           multi: create a child, delete it, create it, delete it, ...
 *
 * The counter of a znode is the number of children that were ever created in
 * it. The server does not show it, but it can be computed: cversion counts
 * creates and deletes.
 *
 *   cversion = creates + deletes,  children = creates - deletes
 *   creates = (cversion + children) / 2
 *
 * A create and a delete of the same name within one multi are one step of the
 * counter. Nobody can see the child; watches of the directory fire. A dry run
 * sends one step for each directory, and ends the multi with a delete that must
 * fail: the server checks the rights, and changes nothing.
 *
 * The Stats are read again before each multi, because another request may be
 * raising the same counters.
 *
 * Limits and turns are those of store/internal/raising.h.
 *
 * With store_fence(), each multi begins with a check of the lock.
 *
 * The requests go over the connections that the two stores read with. If one is
 * lost, the request ends with that error. What was raised stays so.
 */
#include "store/internal/packing.h"
#include "store/internal/raising.h"
#include "store/zookeeper/tree/zk_contender.h"
#include "store/zookeeper/tree/zk_impl.h"

/* Directories whose Stats are read at once, and steps in a multi. */
#define DIRS_MAX 256
#define STEPS_MAX 1000
/* A step without its two paths, at most. */
#define STEP_BYTES 128
#define CHILD "/.kvmirror-counter"

/* A directory of the source. */
struct dir {
	struct list link;
	struct slice path;	    /* at the source */
	struct store_parent *given; /* what it was made from, or NULL */
	struct slice child; /* at the target: what is created and deleted */
	bool is_transient;  /* a write removes it with its last child */
	bool carried;	    /* the route copies it, or a znode in it */
	int error;	 /* the target's answer to the question for its Stat */
	uint64_t wanted; /* the counter of the source, and of the target */
	uint64_t next;
	uint64_t own; /* `wanted`, before names have raised it */
	bool is_paid; /* the budget has been charged for its steps */
	size_t sent;  /* its steps in the multi under way */
};

struct counters {
	struct store_counters *req;
	/* NULL, or the real request. `req` then points to `stand_in`. */
	struct store_backup *given;
	struct store_counters stand_in;
	struct zk *from, *to;
	struct zk_reader reader;
	struct zk_walk *walk;
	uint64_t epoch;	   /* of the source's connection, for the walk */
	struct list open;  /* directories that may have more children */
	struct list ready; /* all their children were seen */
	size_t n_ready;
	struct list batch; /* those that are being raised */
	struct list large; /* their gaps wait until all others are known */
	uint64_t large_steps;
	uint64_t unspent; /* steps that the budget was charged for */
	struct raising_turn turn;
	struct zk_read read;
	bool reading;
	struct zk_query multi;
	bool sending;
	struct arena arena;
	struct slice fence; /* the path to check; n == 0: none */
	enum zk_op ops[2 * STEPS_MAX + 2];
	struct zk_stat stats[2 * STEPS_MAX + 2]; /* of no use, but read */
};

static void go_on(struct counters *c);
static void read_batch(struct counters *c);

/* ---- directories --------------------------------------------------------- */

static struct dir *dir_of(struct list *l)
{
	return kv_container_of(l, struct dir, link);
}

static void drop_dir(struct dir *d)
{
	list_remove(&d->link);
	kv_free(d);
}

/* A path without the slash at the end that "/" has. */
static struct slice stem(struct slice path)
{
	return path.n == 1 ? slice_of(path.p, 0) : path;
}

static struct slice key_of(const struct zk *zk, struct slice path)
{
	struct slice key = zk_key(zk->st, path);

	return key.n == 0 ? slice_str("/") : key;
}

static struct dir *dir_new(const struct counters *c, struct slice path,
			   uint64_t counter)
{
	struct slice root = stem(slice_str(c->to->root));
	struct slice key = stem(key_of(c->from, path));
	size_t n = root.n + key.n + sizeof CHILD - 1;
	struct dir *d = kv_calloc(1, sizeof *d + path.n + n);
	uint8_t *p = (uint8_t *)(d + 1);

	PRE(path.p != NULL);
	if (d == NULL) {
		return NULL;
	}
	list_init(&d->link);
	d->wanted = d->own = counter;
	d->path = slice_of(p, path.n);
	memcpy(p, path.p, path.n);
	p += path.n;
	d->child = slice_of(p, n);
	memcpy(p, root.n == 0 ? "" : (const char *)root.p, root.n);
	memcpy(p + root.n, key.n == 0 ? "" : (const char *)key.p, key.n);
	memcpy(p + root.n + key.n, CHILD, sizeof CHILD - 1);
	return d;
}

/* The directory at the target. */
static struct slice path_there(const struct dir *d)
{
	size_t n = d->child.n - (sizeof CHILD - 1);

	return slice_of(d->child.p, KV_MAX(n, 1)); /* "/" */
}

static bool is_parent(const struct dir *d, struct slice path)
{
	size_t n = path.n;

	while (path.p[n - 1] != '/') {
		n--;
	}
	return slice_eq(stem(d->path), slice_of(path.p, n - 1));
}

/* Has the walk passed all znodes below the directory? Between "/a" and "/a/b"
 * come names like "/a-x". */
static bool is_over(const struct dir *d, struct slice path)
{
	struct slice dir = stem(d->path);
	size_t n = KV_MIN(dir.n, path.n);
	int cmp = memcmp(path.p, dir.n == 0 ? path.p : dir.p, n);

	return cmp > 0 || (cmp == 0 && path.n > n && path.p[n] > '/');
}

/* Passes on the directories whose children were all seen, if the route copies
 * anything of them. `path` is where the walk is; n == 0: at its end. */
static void close_dirs(struct counters *c, struct slice path)
{
	struct list *l, *next;

	for (l = c->open.next; l != &c->open; l = next) {
		struct dir *d = dir_of(l);

		next = l->next;
		if (path.n > 0 && !is_over(d, path)) {
			continue;
		}
		if (!d->carried) {
			drop_dir(d);
			continue;
		}
		list_remove(l);
		list_push_back(&c->ready, l);
		c->n_ready++;
	}
}

/* Sets the counter that the directory needs for the name of a child. */
static void note_name(const struct store_counters *req, struct dir *d,
		      struct slice path, const struct zk_stat *stat)
{
	uint64_t reach = req->raising != NULL ? STORE_NAME_REACH : req->most;
	uint64_t next;
	bool sure, newly_numbered;

	if (!store_name_number(path, &next, &sure) || next <= d->wanted) {
		return;
	}
	newly_numbered =
	    sure && stat != NULL && (uint64_t)stat->czxid > req->since;
	if (next - d->own <= reach || newly_numbered) {
		d->wanted = next;
	}
}

/* Would the route copy a new child? A queue need not have one right now. */
static bool carries_any_child(const struct counters *c, const struct dir *d)
{
	size_t root = stem(slice_str(c->to->root)).n;

	return c->req->carries(c->req->ctx,
			       slice_of(d->child.p + root, d->child.n - root));
}

/* A znode of the source. False: no memory. */
static bool add_znode(struct counters *c, struct slice path,
		      const struct zk_stat *stat)
{
	const struct store_counters *req = c->req;
	bool carried = req->carries == NULL ||
		       req->carries(req->ctx, key_of(c->from, path));
	uint64_t least = req->least == NULL
			     ? 0
			     : req->least(req->ctx, key_of(c->from, path));
	struct dir *d;

	close_dirs(c, path);
	for (struct list *l = c->open.next; carried && l != &c->open;
	     l = l->next) {
		d = dir_of(l);
		d->carried = d->carried || is_parent(d, path);
		if (req->names && is_parent(d, path)) {
			note_name(req, d, path, stat);
		}
	}
	if (stat == NULL || (zk_counter(c->from, stat) == 0 && least == 0)) {
		return true;
	}
	d = dir_new(c, path, zk_counter(c->from, stat));
	if (d == NULL) {
		return false;
	}
	d->carried = carried || least > 0 || carries_any_child(c, d);
	d->wanted = KV_MAX(d->wanted, least);
	list_push_back(&c->open, &d->link);
	return true;
}

/* ---- the end ------------------------------------------------------------- */

static void end_counters(struct counters *c, const struct kv_err *err)
{
	struct store_req *req =
	    c->given != NULL ? &c->given->req : &c->req->req;
	struct list *lists[] = {&c->open, &c->ready, &c->batch, &c->large};

	if (err != NULL) {
		c->req->err = *err;
	}
	if (c->given != NULL) {
		c->given->err = c->req->err;
		c->given->changed = c->req->raised;
	}
	if (c->unspent > 0) {
		c->req->raising->raiser->steps_left += c->unspent;
	}
	raising_turn_end(&c->turn);
	if (c->reading) {
		zk_read_cancel(&c->read);
	}
	if (c->sending) {
		zk_query_cancel(&c->multi);
	}
	zk_walk_free(c->walk);
	for (size_t i = 0; i < KV_COUNT(lists); i++) {
		while (!list_empty(lists[i])) {
			drop_dir(dir_of(lists[i]->next));
		}
	}
	arena_free(&c->arena);
	kv_free(c);
	store_done(req);
}

static void end_no_memory(struct counters *c)
{
	struct kv_err err;

	(void)kv_fail(&err, KV_NO_MEMORY,
		      "zookeeper: no memory to raise counters");
	end_counters(c, &err);
}

/* Lists a directory that stays behind. False: no memory. */
static bool give_up(struct counters *c, struct dir *d, const char *refused)
{
	struct store_counters *req = c->req;
	struct slice key = key_of(c->from, d->path);
	struct store_behind b = {.next = d->next, .wanted = d->wanted};

	if (c->given != NULL) {
		struct store_parent *parent = d->given;

		PRE(parent != NULL);
		drop_dir(d);
		if (refused != NULL) {
			parent->refusal =
			    arena_memdup(&c->given->parents->arena, refused,
					 strlen(refused) + 1);
		}
		return refused == NULL || parent->refusal != NULL;
	}
	if (req->behind == NULL) {
		req->behind = kv_calloc(STORE_BEHIND_MAX, sizeof b);
	}
	if (req->behind == NULL) {
		return false;
	}
	if (req->n_behind < STORE_BEHIND_MAX) {
		b.key = slice_of(kv_memdup(key.p, key.n), key.n);
		b.refused = refused == NULL ? NULL : kv_strdup(refused);
		if (b.key.p == NULL || (refused != NULL && b.refused == NULL)) {
			kv_free((void *)(uintptr_t)b.key.p);
			kv_free(b.refused);
			return false;
		}
		req->behind[req->n_behind] = b;
	}
	req->n_behind++;
	drop_dir(d);
	return true;
}

/* ---- limits -------------------------------------------------------------- */

static enum store_raise_limit limit_of(const struct counters *c)
{
	const struct store_raising *raising = c->req->raising;

	return raising != NULL ? raising->limit : STORE_RAISE_UP_TO_MOST;
}

/* False: the budget lacks these steps. */
static bool charge(struct counters *c, uint64_t steps)
{
	struct store_raiser *raiser = c->req->raising->raiser;

	if (steps > raiser->steps_left) {
		return false;
	}
	raiser->steps_left -= steps;
	c->unspent += steps;
	return true;
}

/* Leaves the directory in the batch, postpones it, or gives it up. False: no
 * memory. */
static bool apply_limit(struct counters *c, struct dir *d)
{
	uint64_t gap = d->wanted - d->next;

	if (limit_of(c) == STORE_RAISE_UP_TO_MOST) {
		/* A transient parent begins at 0 whenever a child brings it
		 * back, so raising it each time would flood the server. */
		bool is_transient = d->given != NULL && d->is_transient;
		uint64_t most = is_transient ? STORE_SMALL_GAP : c->req->most;

		return gap <= most || give_up(c, d, NULL);
	}
	if (limit_of(c) == STORE_RAISE_ALL || d->is_paid) {
		return true;
	}
	if (gap <= STORE_SMALL_GAP) {
		d->is_paid = charge(c, gap);
		return d->is_paid || give_up(c, d, NULL);
	}
	list_remove(&d->link);
	list_push_back(&c->large, &d->link);
	c->large_steps += gap;
	return true;
}

/* Makes all postponed directories ready, or gives up all. False: no memory. */
static bool judge_large_gaps(struct counters *c)
{
	bool is_paid = charge(c, c->large_steps);

	while (!list_empty(&c->large)) {
		struct dir *d = dir_of(c->large.next);

		d->is_paid = is_paid;
		if (is_paid) {
			list_push_back(&c->ready, list_pop_front(&c->large));
			c->n_ready++;
		} else if (!give_up(c, d, NULL)) {
			return false;
		}
	}
	return true;
}

/* ---- raising ------------------------------------------------------------- */

static void note_gap(const struct dir *d)
{
	if (d->given != NULL) {
		d->given->steps_behind = d->wanted - KV_MIN(d->next, d->wanted);
	}
}

/* The multi was done. */
static void count_steps(struct counters *c)
{
	struct list *l, *next;

	for (l = c->batch.next; l != &c->batch; l = next) {
		struct dir *d = dir_of(l);

		next = l->next;
		if (c->req->dry_run) {
			if (d->sent > 0) {
				drop_dir(d);
			}
			continue;
		}
		d->next += d->sent;
		c->req->steps += d->sent;
		if (c->given != NULL) {
			c->given->read += d->sent;
		}
		c->unspent -= KV_MIN(c->unspent, d->sent);
		note_gap(d);
		if (d->next >= d->wanted) {
			c->req->raised++;
			drop_dir(d);
		}
	}
}

/* The server refused part number `part` of the multi, and with it all: gives up
 * the directory that it was for. False: no memory. */
static bool refuse(struct counters *c, size_t part, int error)
{
	struct list *l = c->batch.next;
	size_t step = part / 2;
	char text[64];

	while (step >= dir_of(l)->sent) {
		step -= dir_of(l)->sent;
		l = l->next;
	}
	if (error == ZK_NO_NODE) {
		dir_of(l)->wanted = 0; /* deleted since its Stat was read */
		note_gap(dir_of(l));
		drop_dir(dir_of(l));
		return true;
	}
	return give_up(c, dir_of(l), zk_error_text(error, text, sizeof text));
}

static void sent_cb(struct zk_query *q)
{
	struct counters *c = kv_container_of(q, struct counters, multi);
	struct kv_err err = q->call.err;
	size_t first = c->fence.n > 0 ? 1 : 0, n = first, failed;
	int error;

	c->sending = false;
	raising_turn_end(&c->turn);
	for (struct list *l = c->batch.next; l != &c->batch; l = l->next) {
		n += 2 * dir_of(l)->sent;
	}
	if (err.status == KV_OK && q->call.error != ZK_OK) {
		(void)zk_fail(&err, q->call.error, slice_str(c->to->root));
	}
	if (err.status == KV_OK &&
	    !zk_get_multi(&q->call.body, c->ops, n + (c->req->dry_run ? 1 : 0),
			  c->stats, &failed, &error)) {
		(void)kv_fail(&err, KV_BROKEN,
			      "zookeeper: the answer to a multi cannot be "
			      "understood");
	}
	if (err.status == KV_OK && failed < n && zk_error_is_of_server(error)) {
		(void)zk_fail(&err, error, slice_str(c->to->root));
	}
	if (err.status == KV_OK && failed < first) {
		(void)kv_fail(&err, KV_CANNOT_LOCK,
			      "zookeeper: the lock is not held any more: no "
			      "further counters were raised");
	}
	if (err.status != KV_OK) {
		end_counters(c, &err);
	} else if (failed >= n) {
		count_steps(c);
		if (list_empty(&c->batch) || c->req->dry_run) {
			go_on(c);
		} else {
			read_batch(c);
		}
	} else if (refuse(c, failed - first, error)) {
		go_on(c);
	} else {
		end_no_memory(c);
	}
}

/* Sends as many steps as fit into one multi, of one directory after the other.
 */
static void send_multi(struct raising_turn *turn)
{
	struct counters *c = kv_container_of(turn, struct counters, turn);
	struct jute_out *o = &c->multi.call.frame;
	/* The entry in the server's log is larger than the request, and has the
	 * same limit. */
	size_t max = KV_MIN(STORE_PACKED_BYTES, c->to->session->packet / 2);
	size_t n = 0;
	struct slice last = {0};
	enum zk_op *ops = c->ops;

	memset(&c->multi, 0, sizeof c->multi);
	zk_call_begin(&c->multi.call, ZK_OP_MULTI);
	if (c->fence.n > 0) {
		zk_put_multi_op(o, ZK_OP_CHECK);
		zk_put_check(o, c->fence, ZK_ANY_VERSION);
		*ops++ = ZK_OP_CHECK;
	}
	for (struct list *l = c->batch.next; l != &c->batch; l = l->next) {
		struct dir *d = dir_of(l);
		struct zk_create create = {.path = d->child};
		size_t size = STEP_BYTES + 2 * d->child.n;
		uint64_t steps = c->req->dry_run ? 1 : d->wanted - d->next;

		for (d->sent = 0; n < turn->steps && d->sent < steps &&
				  (n == 0 || o->n + size <= max);
		     d->sent++) {
			zk_put_multi_op(o, ZK_OP_CREATE);
			zk_put_create(o, &create);
			zk_put_multi_op(o, ZK_OP_DELETE);
			zk_put_delete(o, d->child, ZK_ANY_VERSION);
			ops[2 * n] = ZK_OP_CREATE;
			ops[2 * n + 1] = ZK_OP_DELETE;
			n++;
			last = d->child;
		}
	}
	if (c->req->dry_run) {
		zk_put_multi_op(o, ZK_OP_DELETE);
		zk_put_delete(o, last, ZK_ANY_VERSION);
		ops[2 * n] = ZK_OP_DELETE;
	}
	zk_put_multi_end(o);
	c->multi.done = sent_cb;
	/* It must not be sent twice, so it is lost with its connection. */
	c->multi.need_epoch = c->read.epoch;
	c->sending = true;
	zk_query_start(c->to->session, &c->multi);
}

static void ask_for_turn(struct counters *c)
{
	uint64_t steps = 0;

	for (struct list *l = c->batch.next; l != &c->batch; l = l->next) {
		steps +=
		    c->req->dry_run ? 1 : dir_of(l)->wanted - dir_of(l)->next;
	}
	c->turn.raising = c->req->raising;
	raising_turn_take(&c->turn, (size_t)KV_MIN(steps, STEPS_MAX));
}

/* ---- the target's counters ----------------------------------------------- */

static void stat_cb(struct zk_read *r, size_t i, const struct zk_reply *res)
{
	struct counters *c = kv_container_of(r, struct counters, read);
	struct list *l = c->batch.next;

	if (i == 0) {
		return; /* the sync */
	}
	for (; i > 1; i--) {
		l = l->next;
	}
	dir_of(l)->error = res->error;
	dir_of(l)->is_transient =
	    res->error == ZK_OK && !c->to->all_dirs &&
	    zk_is_own_parent(&res->data.stat) &&
	    !slice_eq(dir_of(l)->path, slice_str(c->from->root));
	dir_of(l)->next =
	    res->error == ZK_OK ? zk_least_counter(&res->data.stat) : 0;
}

/* Each step makes zk_counter() of a ClickHouse Keeper grow by two, so the
 * routes of a pair would outbid each other for ever. */
static bool would_echo(const struct counters *c)
{
	return c->req->raising != NULL && c->req->raising->is_in_pair &&
	       c->to->session->is_clickhouse;
}

static void stats_cb(struct zk_read *r)
{
	struct counters *c = kv_container_of(r, struct counters, read);
	struct list *l, *next;
	char text[64];

	c->reading = false;
	if (r->err.status != KV_OK) {
		end_counters(c, &r->err);
		return;
	}
	for (l = c->batch.next; l != &c->batch; l = next) {
		struct dir *d = dir_of(l);
		const char *refused =
		    d->error == ZK_OK
			? NULL
			: zk_error_text(d->error, text, sizeof text);

		next = l->next;
		if (d->error == ZK_NO_NODE || would_echo(c)) {
			d->wanted = 0;
		}
		if (d->given != NULL) {
			d->given->is_gone = d->error == ZK_NO_NODE;
		}
		note_gap(d);
		if (d->next >= d->wanted) {
			drop_dir(d);
		} else if (!(refused != NULL ? give_up(c, d, refused)
					     : apply_limit(c, d))) {
			end_no_memory(c);
			return;
		}
	}
	go_on(c);
}

/* Reads the Stats of these paths, behind a sync. */
static void read_stats(struct counters *c, struct zk *zk,
		       struct zk_read_item *items, size_t n)
{
	items[0] = (struct zk_read_item){ZK_OP_SYNC, slice_str(zk->root)};
	c->read.items = items;
	c->read.n = n;
	c->reading = true;
	zk_read_start(zk->session, &c->read);
}

static void read_batch(struct counters *c)
{
	struct zk_read_item items[DIRS_MAX + 1];
	size_t n = 1;

	for (struct list *l = c->batch.next; l != &c->batch; l = l->next) {
		items[n++] =
		    (struct zk_read_item){ZK_OP_EXISTS, path_there(dir_of(l))};
	}
	memset(&c->read, 0, sizeof c->read);
	c->read.item = stat_cb;
	c->read.done = stats_cb;
	read_stats(c, c->to, items, n);
}

static void begin_batch(struct counters *c)
{
	PRE(list_empty(&c->batch));
	for (size_t n = 0; n < DIRS_MAX && c->n_ready > 0; n++) {
		list_push_back(&c->batch, list_pop_front(&c->ready));
		c->n_ready--;
	}
	read_batch(c);
}

/* ---- the source's -------------------------------------------------------- */

/* Takes the znodes that the walk has read. False: the request has ended. */
static bool take_znodes(struct counters *c)
{
	const struct zk_walk_node *n;

	while (c->n_ready < DIRS_MAX && (n = zk_walk_front(c->walk)) != NULL) {
		if (!zk_is_system(n->path) &&
		    !add_znode(c, n->path,
			       n->error == ZK_OK ? &n->data.stat : NULL)) {
			end_no_memory(c);
			return false;
		}
		zk_walk_pop(c->walk);
		c->req->read++;
	}
	if (zk_walk_err(c->walk)->status != KV_OK) {
		struct kv_err err = *zk_walk_err(c->walk);

		end_counters(c, &err);
		return false;
	}
	return true;
}

static void go_on(struct counters *c)
{
	bool has_all;

	if (!list_empty(&c->batch)) {
		ask_for_turn(c);
		return;
	}
	if (c->given == NULL && !take_znodes(c)) {
		return;
	}
	has_all = c->given != NULL || zk_walk_is_done(c->walk);
	if (has_all) {
		close_dirs(c, slice_of(NULL, 0));
	}
	if (has_all && c->n_ready == 0 && !list_empty(&c->large) &&
	    !judge_large_gaps(c)) {
		end_no_memory(c);
		return;
	}
	if (c->n_ready >= DIRS_MAX || (has_all && c->n_ready > 0)) {
		begin_batch(c);
	} else if (has_all) {
		end_counters(c, NULL);
	} else {
		zk_walk_go(c->walk);
	}
}

static void moved_cb(struct zk_walk *w)
{
	struct counters *c = zk_walk_data(w);

	/* While the target is at work, the walk reads ahead. */
	if (!c->reading && list_empty(&c->batch)) {
		go_on(c);
	}
}

static void reader_start(struct zk_reader *r, struct zk_read *read)
{
	struct counters *c = kv_container_of(r, struct counters, reader);

	read->need_epoch = c->epoch;
	zk_read_start(c->from->session, read);
}

static void root_cb(struct zk_read *r, size_t i, const struct zk_reply *res)
{
	struct counters *c = kv_container_of(r, struct counters, read);

	if (i == 1 && res->error == ZK_OK &&
	    !add_znode(c, slice_str(c->from->root), &res->data.stat)) {
		(void)kv_fail(&c->req->err, KV_NO_MEMORY,
			      "zookeeper: no memory to raise counters");
	}
}

/* The source was synced: what is read on this connection is up to date. */
static void synced_cb(struct zk_read *r)
{
	struct counters *c = kv_container_of(r, struct counters, read);
	struct zk_session *s = c->from->session;
	struct zk_walk_params p = {.sched = c->to->st->sched,
				   .reader = &c->reader,
				   .dir = slice_str(c->from->root),
				   .moved = moved_cb,
				   .data = c};

	c->reading = false;
	if (r->err.status != KV_OK || c->req->err.status != KV_OK) {
		end_counters(c, r->err.status != KV_OK ? &r->err : NULL);
		return;
	}
	c->epoch = r->epoch;
	c->reader.start = reader_start;
	c->reader.cancel = zk_reader_cancel;
	c->reader.fast = s->fast;
	c->reader.values = zk_session_values(s);
	c->walk = zk_walk_open(&p);
	if (c->walk == NULL) {
		end_no_memory(c);
		return;
	}
	zk_walk_go(c->walk);
}

static void sync_source(struct counters *c)
{
	struct zk_read_item items[2];

	items[1] =
	    (struct zk_read_item){ZK_OP_EXISTS, slice_str(c->from->root)};
	c->read.item = root_cb;
	c->read.done = synced_cb;
	read_stats(c, c->from, items, 2);
}

static void ttl_cb(struct zk_query *q)
{
	struct counters *c = kv_container_of(q, struct counters, multi);
	size_t failed;
	int error;

	c->sending = false;
	c->req->no_ttl =
	    q->call.err.status == KV_OK && q->call.error == ZK_OK &&
	    zk_get_multi(&q->call.body, c->ops, 1, c->stats, &failed, &error) &&
	    error == ZK_UNIMPLEMENTED;
	sync_source(c);
}

/* Asks for a TTL znode that no server can create, as its TTL is 0. The error
 * shows whether TTL znodes are enabled. */
static void ask_for_ttl(struct counters *c)
{
	struct jute_out *o = &c->multi.call.frame;

	zk_call_begin(&c->multi.call, ZK_OP_MULTI);
	c->ops[0] = ZK_OP_CREATE_TTL;
	zk_put_multi_op(o, ZK_OP_CREATE_TTL);
	zk_put_create(o, &(struct zk_create){.path = slice_str(CHILD),
					     .mode = ZK_PERSISTENT_TTL});
	zk_put_multi_end(o);
	c->multi.done = ttl_cb;
	c->sending = true;
	zk_query_start(c->to->session, &c->multi);
}

/* ---- the requests -------------------------------------------------------- */

/* NULL: no memory, and `err` says so. */
static struct counters *counters_new(struct store *st, struct kv_err *err)
{
	struct counters *c = kv_calloc(1, sizeof *c);
	const struct store_fence *f = st->fence;

	if (c != NULL && f != NULL) {
		c->fence = zk_contender_fence(&c->arena, f->record, f->session,
					      f->lock.token);
	}
	if (c == NULL || (f != NULL && c->fence.p == NULL)) {
		kv_free(c);
		(void)kv_fail(err, KV_NO_MEMORY,
			      "zookeeper: no memory to raise counters");
		return NULL;
	}
	c->to = zk_of(st);
	list_init(&c->open);
	list_init(&c->ready);
	list_init(&c->batch);
	list_init(&c->large);
	c->turn = (struct raising_turn){.sched = st->sched, .go = send_multi};
	return c;
}

int zk_counters(struct store *st, struct store_counters *req)
{
	struct counters *c = counters_new(st, &req->err);

	if (c == NULL) {
		return req->err.status;
	}
	req->req.impl = c;
	c->req = req;
	c->from = zk_of(req->from);
	/* Servers before 3.5 cannot parse the question. */
	if (req->names && c->to->session->fast) {
		ask_for_ttl(c);
	} else {
		sync_source(c);
	}
	return KV_OK;
}

/* False: no memory. */
static bool add_given(struct counters *c, struct store_parent *parent)
{
	struct slice path = parent->key.n == 1
				? slice_str(c->to->root)
				: zk_path(c->to->st, &c->arena, parent->key);
	struct dir *d =
	    path.p == NULL ? NULL : dir_new(c, path, parent->counter);

	if (d == NULL) {
		return false;
	}
	d->given = parent;
	list_push_back(&c->ready, &d->link);
	c->n_ready++;
	return true;
}

int zk_counters_of_parents(struct store *st, struct store_backup *req)
{
	struct counters *c = counters_new(st, &req->err);

	if (c == NULL) {
		return req->err.status;
	}
	req->req.impl = c;
	c->given = req;
	c->stand_in.most = req->most_steps;
	c->stand_in.raising = req->raising;
	c->req = &c->stand_in;
	c->from = c->to;
	for (size_t i = 0; i < req->parents->n; i++) {
		if (!add_given(c, &req->parents->items[i])) {
			end_no_memory(c);
			return KV_OK;
		}
	}
	go_on(c);
	return KV_OK;
}

void zk_counters_cancel(struct store_req *req)
{
	struct kv_err err;

	(void)kv_fail(&err, KV_CANCELED, "zookeeper: canceled");
	end_counters(req->impl, &err);
}

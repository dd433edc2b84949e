/* test_zk_races.c: watches of ZooKeeper over a played server, where others
 * write between any two requests of the watch: what a real server does now and
 * then, here on purpose.
 */
#include <malloc.h>

#include "store/internal/allowance.h"
#include "tests/lib/integration/test_zk_mirror.h"
#include "tests/lib/zk_played.h"

struct race {
	struct zw w;
	struct played server;
	struct store *st;
	struct store_watch *wa;
	struct mirror m;
	/* Written before reads of the watch. */
	void (*step)(struct race *r, int op, const char *path);
	unsigned steps;
	bool resting;
	uint64_t seed;
	unsigned left; /* writes to come */
	bool cuts;     /* ... and connections that are lost */
};

static void reads(struct played *p, int op, const char *path)
{
	struct race *r = kv_container_of(p, struct race, server);

	if (r->step != NULL) {
		r->step(r, op, path);
	}
}

static void race_open(struct race *r, const char *reader, const char *more,
		      bool complete)
{
	struct kv_err err = {0};
	char uri[128];

	memset(r, 0, sizeof *r);
	(void)signal(SIGPIPE, SIG_IGN);
	test_loop_open(&r->w.e.loop);
	CHECK(store_register(&r->w.e.registry, &store_zookeeper_ops, NULL) ==
	      KV_OK);
	played_open(&r->server, &r->w.e.loop);
	r->server.reads = reads;
	played_put(&r->server, "/t", NULL);
	(void)snprintf(uri, sizeof uri, "zk://%s/t?reader=%s%s",
		       r->server.endpoint, reader, more);
	if (store_open(&r->w.e.registry, r->w.e.loop.sched, uri, 0, &r->st,
		       &err) != KV_OK) {
		fail_msg("%s: %s", uri, err.text);
	}
	mirror_open(&r->m, &r->w, complete);
}

static void race_close(struct race *r)
{
	store_watch_close(r->wa);
	mirror_close(&r->m);
	ew_shut(&r->w.e, r->st);
	played_close(&r->server);
	ew_close(&r->w.e);
}

/* The mirror has what is there now. */
static void race_known(struct race *r, const char *key, const char *value)
{
	set_row(&r->m, slice_str(key), slice_str(value),
		(uint64_t)r->server.zxid, true);
	r->m.index = (uint64_t)r->server.zxid;
}

/* Resumes, and follows up to now. */
static void race_run(struct race *r)
{
	struct kv_err err;

	r->wa = watch_open(&r->m, r->st);
	CHECK(pull(&r->m, &r->w, r->wa, 0, &err));
	catch_up(&r->m, &r->w, r->st, r->wa);
	r->step = NULL;
	catch_up(&r->m, &r->w, r->st, r->wa);
	check_same(&r->m, &r->w, r->st);
}

static bool reads_data(int op, const char *path, const char *want)
{
	return op == ZK_OP_GET_DATA && strcmp(path, want) == 0;
}

static bool lists(int op, const char *path, const char *want)
{
	return op == ZK_OP_GET_CHILDREN2 && strcmp(path, want) == 0;
}

/* ---- on purpose ---------------------------------------------------------- */

/* It is gone when its directory is listed, there when it is looked for, and
 * gone when its directory is listed again. */
static void come_and_go(struct race *r, int op, const char *path)
{
	if (r->steps == 0 && reads_data(op, path, "/t/d/k")) {
		played_put(&r->server, "/t/d/k", "2");
		r->steps = 1;
	} else if (r->steps == 1 && lists(op, path, "/t/d")) {
		played_delete(&r->server, "/t/d/k");
		r->steps = 2;
	}
}

static void a_known_key_that_came_back_for_a_moment_is_gone(void **state)
{
	struct race r;

	(void)state;
	race_open(&r, "general", "", false);
	played_put(&r.server, "/t/d", "1");
	played_put(&r.server, "/t/d/k", "1");
	race_known(&r, "/d", "1");
	race_known(&r, "/d/k", "1");
	played_delete(&r.server, "/t/d/k");
	r.step = come_and_go;
	race_run(&r);
	assert_int_equal(r.steps, 2);
	race_close(&r);
}

/* It is gone when its children are asked for, and there when its data is: no
 * watch is on its children then. */
static void come_between(struct race *r, int op, const char *path)
{
	if (r->steps == 0 && lists(op, path, "/t/k")) {
		played_delete(&r->server, "/t/k");
		r->steps = 1;
	} else if (r->steps == 1 && reads_data(op, path, "/t/k")) {
		played_put(&r->server, "/t/k", "2");
		r->steps = 2;
	}
}

static void what_came_between_two_reads_is_watched(void **state)
{
	struct race r;

	(void)state;
	race_open(&r, "general", "", false);
	race_run(&r);
	r.step = come_between;
	played_put(&r.server, "/t/k", "1");
	catch_up(&r.m, &r.w, r.st, r.wa);
	assert_int_equal(r.steps, 2);
	played_put(&r.server, "/t/k/x", "3");
	catch_up(&r.m, &r.w, r.st, r.wa);
	check_same(&r.m, &r.w, r.st);
	race_close(&r);
}

static void wait_for_requests(struct race *r, size_t n)
{
	while (played_waiting(&r->server) < n) {
		(void)uv_run(&r->w.e.loop.uv, UV_RUN_ONCE);
	}
}

static bool rests_now(struct played *p)
{
	return kv_container_of(p, struct race, server)->resting;
}

static void child_comes(struct race *r, int op, const char *path)
{
	if (lists(op, path, "/t/k")) {
		r->step = NULL;
		played_put(&r->server, "/t/k/d", "3");
	}
}

/* Its children are asked for when it is not known yet that it has no data, and
 * is a key for the lack of children alone. */
static void a_leaf_that_gets_a_child_is_no_key(void **state)
{
	struct race r;
	bool done = false;
	struct store_next req = {.cb = ew_next_cb, .data = &done};

	(void)state;
	race_open(&r, "general", "", false);
	played_put(&r.server, "/t/k", "1");
	played_put(&r.server, "/t/k/c", "1");
	race_known(&r, "/k", "1");
	race_known(&r, "/k/c", "1");
	race_run(&r);
	r.server.rests = rests_now;
	assert_int_equal(store_watch_next(r.wa, &req), KV_OK);
	r.resting = true;
	played_put(&r.server, "/t/k", NULL);
	wait_for_requests(&r, 1);
	played_delete(&r.server, "/t/k/c");
	wait_for_requests(&r, 4);
	r.step = child_comes;
	r.resting = false;
	test_loop_until(&r.w.e.loop, &done);
	assert_non_null(req.batch);
	take(&r.m, req.batch);
	store_batch_free(req.batch);
	catch_up(&r.m, &r.w, r.st, r.wa);
	assert_null(r.step);
	check_same(&r.m, &r.w, r.st);
	race_close(&r);
}

/* ---- what a resume costs ------------------------------------------------- */

#define SIBLINGS 200

/* The path of a key, and the key. */
static const char *sibling(char buf[32], unsigned i)
{
	(void)snprintf(buf, 32, "/t/d/%03u", i);
	return buf + 2;
}

/* Those that rest are not read, though their directory moved. */
static void check_reads(struct race *r)
{
	char path[32];

	for (unsigned i = 3; i < SIBLINGS; i++) {
		(void)sibling(path, i);
		assert_int_equal(played_find(&r->server, path)->reads, 0);
	}
}

static void resume_cheaply(const char *reader, bool complete)
{
	struct kv_err err;
	struct race r;
	char path[32];

	race_open(&r, reader, "", complete);
	played_put(&r.server, "/t/d", NULL);
	for (unsigned i = 1; i < SIBLINGS; i++) {
		(void)sibling(path, i);
		played_put(&r.server, path, "1");
	}
	for (unsigned i = 1; i < SIBLINGS; i++) {
		/* One in ten is not known, unless all are. */
		if (complete || i % 10 != 0) {
			race_known(&r, sibling(path, i), "1");
		}
	}
	r.m.settled = true;
	played_put(&r.server, "/t/d/000", "2");
	played_put(&r.server, "/t/d/001", "2");
	played_delete(&r.server, "/t/d/002");
	r.wa = watch_open(&r.m, r.st);
	CHECK(pull(&r.m, &r.w, r.wa, 0, &err));
	while (r.m.index < (uint64_t)r.server.zxid) {
		CHECK(pull(&r.m, &r.w, r.wa, 0, &err));
	}
	check_reads(&r);
	assert_int_equal(r.m.puts, 2);
	assert_int_equal(r.m.deletes, 1);
	race_close(&r);
}

static void a_resume_reads_only_what_moved(void **state)
{
	(void)state;
	for (size_t i = 0; i < KV_COUNT(zw_readers); i++) {
		resume_cheaply(zw_readers[i], false);
		resume_cheaply(zw_readers[i], true);
	}
}

#define RESUMES 40

static bool check_sessions(struct played *p)
{
	assert_in_range(played_sessions(p), 0, RESUMES / 2);
	return false;
}

static void many_resumes_use_few_connections(void **state)
{
	struct {
		struct mirror m;
		struct store_watch *wa;
		struct store_next req;
		bool done;
	} all[RESUMES] = {0}, *one;
	struct kv_err err;
	struct race r;

	(void)state;
	race_open(&r, "fast", "", false);
	race_run(&r);
	played_put(&r.server, "/t/k", "1");
	r.server.rests = check_sessions;
	for (one = all; one < all + RESUMES; one++) {
		mirror_open(&one->m, &r.w, false);
		one->m.index = (uint64_t)r.server.zxid - 1;
		one->wa = watch_open(&one->m, r.st);
		CHECK(pull(&one->m, &r.w, one->wa, 0, &err));
	}
	for (one = all; one < all + RESUMES; one++) {
		one->req.cb = ew_next_cb;
		one->req.data = &one->done;
		assert_int_equal(store_watch_next(one->wa, &one->req), KV_OK);
	}
	for (one = all; one < all + RESUMES; one++) {
		test_loop_until(&r.w.e.loop, &one->done);
		CHECK(one->req.batch != NULL && one->req.batch->n == 1);
		store_batch_free(one->req.batch);
		store_watch_close(one->wa);
		mirror_close(&one->m);
	}
	race_close(&r);
}

/* ---- a resume within an allowance ---------------------------------------- */

#define LIMITED_KEYS 1000
#define ALLOWANCE ((size_t)64 * 1024)

struct limited {
	struct race r;
	struct sched_task task;
	struct sched_timer timer;
	size_t allowance;
	unsigned asked;	       /* for a permit */
	int64_t bytes;	       /* that were allocated, less those freed */
	int64_t bytes_waiting; /* while the permit was awaited */
};

static void *count_realloc(void *ctx, void *ptr, size_t size)
{
	struct limited *l = ctx;

	l->bytes -= (int64_t)malloc_usable_size(ptr);
	ptr = realloc(ptr, size);
	l->bytes += (int64_t)malloc_usable_size(ptr);
	return ptr;
}

static void count_free(void *ctx, void *ptr)
{
	struct limited *l = ctx;

	l->bytes -= (int64_t)malloc_usable_size(ptr);
	free(ptr);
}

/* Gives the permit as soon as the extra connection is closed. */
static void give_permit(struct sched_timer *timer)
{
	struct limited *l = kv_container_of(timer, struct limited, timer);

	if (played_sessions(&l->r.server) > 1) {
		sched_timer_start(l->r.w.e.loop.sched, timer, 1);
		return;
	}
	l->bytes_waiting = l->bytes;
	store_watch_permit(l->r.wa);
}

static void permit_changed(struct sched_task *task)
{
	struct limited *l = kv_container_of(task, struct limited, task);

	if (store_watch_permit_state(l->r.wa) == PERMIT_AWAITED) {
		l->asked++;
		sched_timer_start(l->r.w.e.loop.sched, &l->timer, 1);
	}
}

/* Puts a key with a long name. The mirror already has it if it `is_known`. */
static void put_long_name(struct race *r, unsigned number, bool is_known)
{
	char path[512];

	(void)snprintf(path, sizeof path, "/t/%0400u", number);
	played_put(&r->server, path, "1");
	if (is_known) {
		race_known(r, path + strlen("/t"), "1");
	}
}

static void resume_limited(struct limited *l)
{
	struct kv_mem_hooks hooks = {
	    .realloc = count_realloc, .free = count_free, .ctx = l};
	struct race *r = &l->r;
	struct kv_err err;

	r->m.settled = true;
	r->wa = watch_open(&r->m, r->st);
	l->task.run = permit_changed;
	l->timer.fire = give_permit;
	store_watch_limit(r->wa, &l->allowance, &l->task);
	CHECK(pull(&r->m, &r->w, r->wa, 0, &err));
	kv_mem_set_hooks(&hooks);
	catch_up(&r->m, &r->w, r->st, r->wa);
	kv_mem_set_hooks(NULL);
	check_same(&r->m, &r->w, r->st);
	sched_unpost(&l->task);
}

static void a_large_quiet_tree_resumes_without_a_permit(void **state)
{
	struct limited l = {.allowance = ALLOWANCE};

	(void)state;
	race_open(&l.r, "fast", "", true);
	for (unsigned i = 0; i < LIMITED_KEYS; i++) {
		put_long_name(&l.r, i, true);
	}
	l.r.m.known.n = LIMITED_KEYS;
	played_put(&l.r.server, "/t/new", "1");
	resume_limited(&l);
	assert_int_equal(l.asked, 0);
	race_close(&l.r);
}

static void a_resume_keeps_nothing_while_it_awaits_a_permit(void **state)
{
	struct limited l = {.allowance = ALLOWANCE};

	(void)state;
	race_open(&l.r, "fast", "", true);
	for (unsigned i = 0; i < LIMITED_KEYS; i++) {
		put_long_name(&l.r, i, true);
	}
	played_put(&l.r.server, "/t/gone", "1");
	race_known(&l.r, "/gone", "1");
	for (unsigned i = 0; i < LIMITED_KEYS; i++) {
		put_long_name(&l.r, i, false);
	}
	played_delete(&l.r.server, "/t/gone");
	resume_limited(&l);
	assert_int_equal(l.asked, 1);
	assert_true(l.bytes_waiting < (int64_t)ALLOWANCE);
	race_close(&l.r);
}

/* Its directories are still being listed when it outgrows the allowance. */
static void start_over_during_listings(size_t allowance)
{
	struct limited l = {.allowance = allowance};
	char path[64];

	race_open(&l.r, "fast", "", true);
	for (unsigned i = 0; i < 100; i++) {
		(void)snprintf(path, sizeof path, "/t/d%03u", i);
		played_put(&l.r.server, path, NULL);
		(void)snprintf(path, sizeof path, "/t/d%03u/old", i);
		played_put(&l.r.server, path, "1");
		race_known(&l.r, path + strlen("/t"), "1");
	}
	for (unsigned i = 0; i < 300; i++) {
		(void)snprintf(path, sizeof path, "/t/d%03u/new%u", i / 3, i);
		played_put(&l.r.server, path, "2");
	}
	resume_limited(&l);
	assert_true(l.asked > 0);
	race_close(&l.r);
}

static void a_resume_starts_over_at_any_step(void **state)
{
	(void)state;
	for (size_t allowance = 8000; allowance <= 32000; allowance += 4000) {
		start_over_during_listings(allowance);
	}
}

/* Two leaves get children while nobody watches. One of them is no key any more.
 */
static void a_leaf_has_got_its_first_child(void **state)
{
	struct race r;

	(void)state;
	race_open(&r, "fast", "", true);
	played_put(&r.server, "/t/a", "1");
	played_put(&r.server, "/t/a-", "1");
	played_put(&r.server, "/t/b", NULL);
	race_known(&r, "/a", "1");
	race_known(&r, "/a-", "1");
	race_known(&r, "/b", "");
	r.m.settled = true;
	played_put(&r.server, "/t/a/x", "2");
	played_put(&r.server, "/t/b/y", "3");
	played_put(&r.server, "/t/b/y/z", "4");
	race_run(&r);
	assert_int_equal(r.m.puts, 3);
	assert_int_equal(r.m.deletes, 1);
	race_close(&r);
}

/* ---- at random ----------------------------------------------------------- */

static unsigned pick(uint64_t *seed, unsigned n)
{
	*seed = *seed * 6364136223846793005ULL + 1442695040888963407ULL;
	return (unsigned)(*seed >> 33) % n;
}

static void make(struct played *p, const char *path, const char *data)
{
	char up[64];

	for (size_t i = 1; path[i] != '\0'; i++) {
		if (path[i] == '/') {
			(void)snprintf(up, sizeof up, "%.*s", (int)i, path);
			if (played_find(p, up) == NULL) {
				played_put(p, up, NULL);
			}
		}
	}
	played_put(p, path, data);
}

/* With all below it. */
static void unmake(struct played *p, const char *path)
{
	struct played_node *n = p->nodes;

	while (n != NULL) {
		if (n->stat.num_children == 0 &&
		    (strcmp(n->path, path) == 0 ||
		     slice_below(slice_str(n->path), slice_str(path)))) {
			char *copy = strdup(n->path);

			played_delete(p, copy);
			free(copy);
			n = p->nodes;
		} else {
			n = n->next;
		}
	}
}

static void write_one(struct race *r)
{
	static const char *const names[] = {"a", "a-", "b"};
	struct played *p = &r->server;
	unsigned depth = 1 + pick(&r->seed, 3), what = pick(&r->seed, 12);
	char path[64] = "/t", value[16];

	for (size_t n = 2; depth > 0; depth--) {
		n += (size_t)snprintf(path + n, sizeof path - n, "/%s",
				      names[pick(&r->seed, KV_COUNT(names))]);
	}
	(void)snprintf(value, sizeof value, "%u", r->left);
	p->zxid++;
	p->together = pick(&r->seed, 3) == 0;
	if (what == 0) {
		unmake(p, "/t");
		make(p, path, value);
	} else if (what < 5) {
		make(p, path, value);
	} else if (what < 7) {
		make(p, path, NULL);
	} else if (what == 7) {
		unmake(p, path);
		make(p, path, value);
	} else {
		unmake(p, path);
	}
	p->together = false;
}

static void write_some(struct race *r, int op, const char *path)
{
	(void)op;
	(void)path;
	while (r->left > 0 && pick(&r->seed, 3) == 0) {
		r->left--;
		write_one(r);
		if (r->cuts && pick(&r->seed, 40) == 0) {
			played_cut(&r->server);
		}
	}
}

static bool rests(struct played *p)
{
	struct race *r = kv_container_of(p, struct race, server);

	return pick(&r->seed, 3) == 0;
}

/* As catch_up; where the watch is lost, another one goes on. */
static void catch_up_again(struct race *r)
{
	uint64_t now = (uint64_t)r->server.zxid;
	struct kv_err err;

	while (r->m.index < now) {
		if (!pull(&r->m, &r->w, r->wa, now, &err)) {
			CHECK_STATUS(err, KV_NOT_REACHABLE);
			r->m.announced = 0;
			store_watch_close(r->wa);
			r->wa = watch_open(&r->m, r->st);
		}
	}
}

/* Followed while it is written to; lost now and then, and resumed. */
static void at_random(const char *reader, const char *more, bool complete,
		      uint64_t seed)
{
	struct race r;
	struct kv_err err;

	race_open(&r, reader, more, complete);
	r.seed = seed;
	r.wa = watch_open(&r.m, r.st);
	CHECK(pull(&r.m, &r.w, r.wa, 0, &err));
	r.step = write_some;
	r.server.rests = rests;
	r.cuts = true;
	for (unsigned round = 0; round < 8; round++) {
		r.left = 1 + pick(&r.seed, 20);
		if (pick(&r.seed, 2) == 0) {
			store_watch_close(r.wa);
			write_some(&r, 0, "");
			r.wa = watch_open(&r.m, r.st);
		}
		while (r.left > 0) {
			catch_up_again(&r);
			if (r.left > 0) {
				write_some(&r, 0, "");
			}
		}
		catch_up_again(&r);
		check_same(&r.m, &r.w, r.st);
	}
	race_close(&r);
}

static const struct style {
	const char *reader;
	bool complete;
	const char *more; /* of the URI */
} styles[] = {
    {"general", false, ""},
    {"general", false, "&data=leaves"},
    {"general", false, "&data=nonempty"},
    {"general", true, ""},
    {"fast", false, ""},
    {"fast", false, "&data=leaves"},
    {"fast", false, "&data=nonempty"},
    {"fast", true, ""},
};

static uint64_t seeds[2] = {1, 40};

static void nothing_is_missed_between_requests(void **state)
{
	(void)state;
	for (uint64_t seed = seeds[0]; seed <= seeds[1]; seed++) {
		const struct style *s = &styles[seed % KV_COUNT(styles)];

		print_message("seed %u: %s%s%s\n", (unsigned)seed, s->reader,
			      s->more, s->complete ? ", complete" : "");
		at_random(s->reader, s->more, s->complete, seed);
	}
}

/* ---- one key at random --------------------------------------------------- */

struct one {
	struct race r;
	struct store_watch_params params;
	bool there;
	char value[16];
};

static void one_open(struct one *o)
{
	o->params.after = o->r.m.index;
	o->r.wa = store_watch_open(o->r.st, &o->params);
	CHECK(o->r.wa != NULL);
}

static void one_take(struct one *o, const struct store_batch *b)
{
	CHECK(b->index >= o->r.m.index);
	for (size_t i = 0; i < b->n; i++) {
		const struct store_change *c = &b->changes[i];

		CHECK(c->index > o->r.m.index || c->action == STORE_GET);
		o->there = c->action != STORE_DELETE;
		(void)snprintf(o->value, sizeof o->value, "%.*s",
			       (int)c->value.n, (const char *)c->value.p);
	}
	if (!b->partial) {
		o->r.m.index = b->index;
	}
}

static void one_catch_up(struct one *o)
{
	uint64_t now = (uint64_t)o->r.server.zxid;
	struct store_batch *b;
	struct kv_err err;

	while (o->r.m.index < now) {
		b = ew_next(&o->r.w.e, o->r.wa, now, &err);
		if (b != NULL) {
			one_take(o, b);
			store_batch_free(b);
			continue;
		}
		CHECK_STATUS(err, KV_NOT_REACHABLE);
		store_watch_close(o->r.wa);
		one_open(o);
	}
}

static void one_check(struct one *o)
{
	struct store_single req =
	    ew_single(&o->r.w.e, o->r.st, store_get, "/a", slice_str(""));
	bool there = req.err.status == KV_OK;

	CHECK(there || req.err.status == KV_KEY_NOT_FOUND);
	CHECK(there == o->there);
	CHECK(!there || slice_eq(req.pair.value, slice_str(o->value)));
	store_single_free(&req);
}

static void one_at_random(const char *reader, const char *more, uint64_t seed)
{
	struct one o = {.params = {.key = slice_str("/a")}};

	race_open(&o.r, reader, more, false);
	o.r.seed = seed;
	o.r.step = write_some;
	o.r.server.rests = rests;
	o.r.cuts = true;
	one_open(&o);
	for (unsigned round = 0; round < 2; round++) {
		o.r.left = 1 + pick(&o.r.seed, 20);
		while (o.r.left > 0) {
			one_catch_up(&o);
			if (o.r.left > 0) {
				write_some(&o.r, 0, "");
			}
		}
		one_catch_up(&o);
		one_check(&o);
	}
	race_close(&o.r);
}

/* Where others write, a watch of one key waits before it asks how far the
 * server is: a few seeds. */
static void of_one_key_nothing_is_missed_either(void **state)
{
	(void)state;
	for (uint64_t seed = seeds[0]; seed < seeds[0] + KV_COUNT(styles);
	     seed++) {
		const struct style *s = &styles[seed % KV_COUNT(styles)];

		print_message("seed %u: %s%s\n", (unsigned)seed, s->reader,
			      s->more);
		one_at_random(s->reader, s->more, seed);
	}
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_known_key_that_came_back_for_a_moment_is_gone),
	    cmocka_unit_test(what_came_between_two_reads_is_watched),
	    cmocka_unit_test(a_leaf_that_gets_a_child_is_no_key),
	    cmocka_unit_test(a_resume_reads_only_what_moved),
	    cmocka_unit_test(many_resumes_use_few_connections),
	    cmocka_unit_test(a_large_quiet_tree_resumes_without_a_permit),
	    cmocka_unit_test(a_resume_keeps_nothing_while_it_awaits_a_permit),
	    cmocka_unit_test(a_resume_starts_over_at_any_step),
	    cmocka_unit_test(a_leaf_has_got_its_first_child),
	    cmocka_unit_test(nothing_is_missed_between_requests),
	    cmocka_unit_test(of_one_key_nothing_is_missed_either),
	};

	if (argc > 1) {
		cmocka_set_test_filter(argv[1]);
	}
	if (argc > 3) {
		seeds[0] = strtoull(argv[2], NULL, 10);
		seeds[1] = strtoull(argv[3], NULL, 10);
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}

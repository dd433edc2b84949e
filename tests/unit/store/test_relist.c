/* test_relist.c: store/relist.h, under a backend whose keys are an array. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "store/relist.h"
#include "tests/lib/loop.h"
#include "tests/lib/sweep.h"

enum { KEYS = 2500, UNREADABLE = -1 };

/* The store: key i is "/kNNNN" and has the version versions[i]; 0: it is not
 * there. The test changes it only while the worker is idle. */
static struct {
	int versions[KEYS];
	size_t value_size;
	bool has_child; /* "/k0000/child" */
	int list_error, read_error;
	bool lists_twice;
	unsigned listings;
	int changes_when_read; /* 1 + the key that does, once */
	uint64_t wall_ms;
} world;

struct impl {
	struct relist *relist;
	struct worker *worker;
};

static struct slice key_of(int i, char buf[16])
{
	(void)snprintf(buf, 16, "/k%04d", i);
	return slice_str(buf);
}

static int list(struct store *st, struct relist_listing *out, bool watched,
		struct kv_err *err)
{
	bool ok = !world.has_child || relist_add(out, slice_str("/k0000/child"),
						 (struct store_version){1, 0});
	char buf[16];

	(void)st;
	(void)watched;
	world.listings++;
	if (world.lists_twice) {
		ok = relist_add(out, key_of(1, buf),
				(struct store_version){5, 0});
	}
	for (int i = KEYS - 1; ok && i >= 0; i--) {
		struct store_version v = {
		    (uint64_t)KV_MAX(world.versions[i], 0), 0};

		ok = world.versions[i] == 0 ||
		     relist_add(out, key_of(i, buf), v);
	}
	if (world.list_error != KV_OK) {
		return kv_fail(err, world.list_error, "cannot list");
	}
	return ok ? KV_OK : kv_fail(err, KV_NO_MEMORY, "out of memory");
}

static int read_key(struct store *st, struct store_pair *pair, bool names_only,
		    struct arena *a, struct kv_err *err)
{
	size_t size = names_only ? 0 : world.value_size;
	void *value = arena_alloc(a, size + 1);
	int i = 0;

	(void)st;
	for (size_t k = 2; k < 6; k++) {
		i = i * 10 + pair->key.p[k] - '0';
	}
	if (value == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "out of memory");
	}
	if (world.read_error != KV_OK) {
		return kv_fail(err, world.read_error, "cannot read");
	}
	if (world.versions[i] == UNREADABLE) {
		pair->unreadable = true;
		return KV_OK;
	}
	if (world.changes_when_read == i + 1) {
		world.changes_when_read = 0;
		world.versions[i]++;
	}
	pair->value = slice_of(memset(value, world.versions[i], size), size);
	pair->version.a = (uint64_t)world.versions[i];
	return world.versions[i] == 0 ? KV_KEY_NOT_FOUND : KV_OK;
}

static void closed(void *ctx)
{
	struct store *st = ctx;

	relist_free(((struct impl *)st->impl)->relist);
	store_closed(st);
}

static void close_store(struct store *st)
{
	worker_close(((struct impl *)st->impl)->worker, closed, st);
}

static int open_store(struct store *st, struct kv_err *err)
{
	static const struct relist_backend backend = {.list = list,
						      .read = read_key,
						      .quiet_ms = 5,
						      .patience_ms = 60000,
						      .identity = "array"};
	struct impl *m = st->impl;

	st->caps.max_ops = 10;
	m->worker = worker_open(st->sched, "array");
	m->relist =
	    m->worker == NULL ? NULL : relist_open(st, m->worker, &backend);
	if (m->relist == NULL && m->worker != NULL) {
		worker_close(m->worker, NULL, NULL);
	}
	return m->relist != NULL ? KV_OK
				 : kv_fail(err, KV_NO_MEMORY, "out of memory");
}

static int write_keys(struct store *st, struct store_write *req)
{
	(void)st;
	return kv_fail(&req->err, KV_DENIED, "read-only");
}

static const struct store_ops ops = {.name = "array",
				     .schemes =
					 (const char *const[]){"array", NULL},
				     .help = "a test's keys",
				     .store_size = sizeof(struct impl),
				     .open = open_store,
				     .write = write_keys,
				     .cancel = relist_cancel,
				     .close = close_store,
				     RELIST_OPS};

/* ---- a user ---- */

struct user {
	struct test_loop loop;
	struct sched_ops clock;
	struct store_registry registry;
	struct store *st;
	struct store_watch *watch;
	struct store_batch *b; /* the last one */
	struct store_page *page;
	bool done;
	/* It knows the keys 0 to 9, and "/k0000/child" if it is told so. */
	bool knows_child;
	bool holds_known; /* the test posts `task` for the second page */
	struct store_known known;
	struct sched_task task;
	void (*give)(void *ctx, int status, struct store_page *page);
	void *give_ctx;
	int from;
};

static void give_known(struct sched_task *task)
{
	struct user *u = kv_container_of(task, struct user, task);
	struct store_page *page = store_page_new();
	size_t cap = 0;
	char buf[16];

	for (int i = u->from; page != NULL && i < u->from + 5; i++) {
		page->more = u->from == 0;
		if (store_page_add(page, &cap, key_of(i, buf), slice_str("")) ==
		    NULL) {
			store_page_free(page);
			page = NULL;
		}
	}
	if (page != NULL && u->knows_child && u->from == 0) {
		assert_non_null(store_page_add(
		    page, &cap, slice_str("/k0000/child"), slice_str("")));
	}
	u->give(u->give_ctx, page == NULL ? KV_NO_MEMORY : KV_OK, page);
}

static void next_known(struct store_known *known, struct slice after,
		       void (*page)(void *ctx, int status,
				    struct store_page *page),
		       void *ctx)
{
	struct user *u = kv_container_of(known, struct user, known);

	u->from = after.n == 0 ? 0 : 5;
	u->give = page;
	u->give_ctx = ctx;
	if (u->holds_known && u->from > 0) {
		u->done = true;
	} else {
		sched_post(u->loop.sched, &u->task);
	}
}

static uint64_t wall_ms(struct sched *s)
{
	(void)s;
	return world.wall_ms;
}

static int begin(struct user *u)
{
	struct kv_err err = {0};
	int rv;

	*u = (struct user){.known.next = next_known, .task.run = give_known};
	test_loop_open(&u->loop);
	if (u->loop.sched == NULL) {
		return KV_NO_MEMORY;
	}
	u->clock = *u->loop.sched->ops;
	u->clock.wall_ms = wall_ms;
	u->loop.sched->ops = &u->clock;
	rv = store_register(&u->registry, &ops, &err);
	return rv != KV_OK ? rv
			   : store_open(&u->registry, u->loop.sched, "array:x",
					0, &u->st, &err);
}

static void set_done(void *ctx)
{
	((struct user *)ctx)->done = true;
}

static void await(struct user *u)
{
	u->done = false;
	test_loop_until(&u->loop, &u->done);
}

static void end(struct user *u)
{
	store_batch_free(u->b);
	store_page_free(u->page);
	if (u->st != NULL) {
		store_close(u->st, set_done, u);
		await(u);
	}
	store_registry_free(&u->registry);
	if (u->loop.sched != NULL) {
		test_loop_turns(&u->loop, 3);
	}
	test_loop_close(&u->loop);
}

static void scanned(struct store_scan *req)
{
	set_done(req->data);
}

static int scan(struct user *u, struct store_scan req)
{
	req.cb = scanned;
	req.data = u;
	if (store_scan(u->st, &req) == KV_OK) {
		await(u);
	}
	store_page_free(u->page);
	u->page = req.page;
	return req.err.status;
}

static void pulled(struct store_next *req)
{
	set_done(req->data);
}

static int pull(struct user *u, uint64_t want)
{
	struct store_next req = {.want = want, .cb = pulled, .data = u};

	if (store_watch_next(u->watch, &req) == KV_OK) {
		await(u);
	}
	store_batch_free(u->b);
	u->b = req.batch;
	return req.err.status;
}

/* Opens a watch in place of the last one, and gets its first batch. */
static int watch(struct user *u, uint64_t after, bool knows)
{
	struct store_watch_params p = {.after = after,
				       .known = knows ? &u->known : NULL};

	if (u->watch != NULL) {
		store_watch_close(u->watch);
	}
	u->watch = store_watch_open(u->st, &p);
	return u->watch == NULL ? KV_NO_MEMORY : pull(u, 0);
}

static int pull_moved(struct user *u)
{
	relist_moved(((struct impl *)u->st->impl)->relist);
	return pull(u, 0);
}

static void fill(int n, int version)
{
	for (int i = 0; i < KEYS; i++) {
		world.versions[i] = i < n ? version : 0;
	}
}

static int set_up(void **state)
{
	static struct user u;

	memset(&world, 0, sizeof world);
	world.wall_ms = 1000000;
	world.value_size = 1;
	fill(10, 5);
	*state = &u;
	return begin(&u);
}

static int tear_down(void **state)
{
	end(*state);
	return 0;
}

#define OK(call) assert_int_equal(call, KV_OK)

/* ---- the tests ---- */

static void pages_share_one_listing(void **state)
{
	struct user *u = *state;
	char buf[16];

	fill(KEYS, 1);
	OK(scan(u, (struct store_scan){.count = true}));
	assert_int_equal(u->page->n + u->page->left, KEYS);
	world.versions[1000] = 0;
	OK(scan(u, (struct store_scan){.after = key_of(999, buf), .limit = 1}));
	assert_true(slice_eq(u->page->pairs[0].key, key_of(1001, buf)));
	OK(scan(u, (struct store_scan){.after = key_of(1999, buf)}));
	assert_int_equal(u->page->n, 500);
	assert_false(u->page->more);
	assert_int_equal(world.listings, 1);
}

static void the_index_grows_whatever_clock_and_versions_do(void **state)
{
	struct user *u = *state;

	OK(watch(u, 0, false));
	for (int version = 4; version >= 0; version--) {
		uint64_t before = u->b->index;

		world.wall_ms /= 2;
		world.versions[3] = version;
		OK(pull_moved(u));
		assert_int_equal(u->b->n, 1);
		assert_true(u->b->changes[0].index > before);
		assert_int_equal(u->b->changes[0].inferred, version == 0);
		assert_true(u->b->settled);
	}
	/* A listing that finds nothing new leaves it alone. */
	OK(scan(u, (struct store_scan){0}));
	assert_int_equal(u->page->origin.index, u->b->index);
}

static void a_large_change_is_one_transaction(void **state)
{
	struct user *u = *state;
	uint64_t before;
	size_t n = 0;

	fill(30, 1);
	OK(watch(u, 0, false));
	before = u->b->index;
	world.value_size = 1 << 20;
	fill(10, 2);
	OK(pull_moved(u));
	assert_true(u->b->relisted);
	assert_int_equal(u->b->inferred_deletes, 20);
	assert_int_equal(u->b->known_keys, 30);
	while (u->b->partial) {
		assert_in_range(u->b->n, 1, 4);
		assert_int_equal(u->b->index, before);
		assert_false(u->b->settled ||
			     u->b->changes[u->b->n - 1].tx_end);
		n += u->b->n;
		OK(pull(u, 0));
		assert_false(u->b->relisted);
	}
	assert_int_equal(n + u->b->n, 30);
	assert_true(u->b->changes[u->b->n - 1].tx_end);
}

static void a_key_that_changes_again_comes_later(void **state)
{
	struct user *u = *state;

	OK(watch(u, 0, false));
	world.versions[1] = world.versions[2] = 6;
	world.changes_when_read = 1 + 2;
	OK(pull_moved(u));
	assert_int_equal(u->b->n, 1);
	assert_false(u->b->settled);
	OK(pull(u, 0));
	assert_int_equal(u->b->n, 1);
	assert_int_equal(u->b->changes[0].value.p[0], 7);
}

static void what_cannot_be_listed_is_not_deleted(void **state)
{
	struct user *u = *state;

	world.has_child = true;
	OK(watch(u, 0, false));
	world.has_child = false;
	world.versions[0] = UNREADABLE;
	OK(pull_moved(u));
	assert_int_equal(u->b->n, 2);
	assert_false(u->b->relisted);
	assert_true(u->b->changes[1].unreadable);
	fill(0, 0);
	world.list_error = KV_NOT_REACHABLE;
	assert_int_equal(pull_moved(u), KV_NOT_REACHABLE);
	assert_int_equal(scan(u, (struct store_scan){0}), KV_NOT_REACHABLE);
}

static void old_deletes_are_forgotten(void **state)
{
	struct user *u = *state;
	uint64_t old;

	fill(KEYS, 1);
	OK(watch(u, 0, false));
	old = u->b->index;
	world.versions[0] = 0;
	OK(watch(u, old, false));
	OK(pull(u, 0));
	assert_int_equal(u->b->inferred_deletes, 1);
	store_watch_close(u->watch);
	u->watch = NULL;
	fill(0, 0);
	OK(scan(u, (struct store_scan){0})); /* finds the deletes */
	OK(scan(u, (struct store_scan){0})); /* drops them */
	assert_int_equal(watch(u, old, false), KV_HISTORY_LOST);
	assert_int_equal(watch(u, old * 2, true), KV_HISTORY_LOST);
	OK(watch(u, old, true));
	OK(pull(u, 0));
	assert_int_equal(u->b->inferred_deletes, 10);
}

static uint64_t an_hour_later(struct sched *s)
{
	return uv_now(sched_uv(s)) + 3600000;
}

static void a_late_page_has_a_listing_of_its_own(void **state)
{
	struct user *u = *state;
	char buf[16];

	OK(scan(u, (struct store_scan){.limit = 5}));
	world.versions[10] = 1;
	u->clock.now_ms = an_hour_later;
	OK(scan(u, (struct store_scan){.after = key_of(4, buf)}));
	assert_int_equal(u->page->n, 6);
}

static void a_key_that_is_listed_twice_counts_once(void **state)
{
	struct user *u = *state;

	world.lists_twice = true;
	OK(scan(u, (struct store_scan){0}));
	assert_int_equal(u->page->n, 10);
}

static void an_error_while_reading_ends_the_watch(void **state)
{
	struct user *u = *state;

	OK(watch(u, 0, false));
	world.versions[1] = 6;
	world.read_error = KV_NOT_REACHABLE;
	assert_int_equal(pull_moved(u), KV_NOT_REACHABLE);
}

static void a_failed_listing_is_not_vouched_for(void **state)
{
	struct user *u = *state;

	OK(watch(u, 0, false));
	world.list_error = KV_NOT_REACHABLE;
	assert_int_equal(scan(u, (struct store_scan){0}), KV_NOT_REACHABLE);
	assert_int_equal(scan(u, (struct store_scan){.origin_only = true}),
			 KV_NOT_REACHABLE);
}

static void an_index_includes_what_has_moved(void **state)
{
	struct user *u = *state;

	OK(watch(u, 0, false));
	world.versions[1] = 6;
	relist_moved(((struct impl *)u->st->impl)->relist);
	OK(scan(u, (struct store_scan){.origin_only = true}));
	assert_true(u->page->origin.index > u->b->index);
}

static void a_read_does_not_delete_what_is_unreadable(void **state)
{
	struct user *u = *state;
	struct slice key = slice_str("/k0001");
	uint64_t before;

	world.versions[1] = UNREADABLE;
	OK(scan(u, (struct store_scan){0}));
	before = u->page->origin.index;
	world.versions[1] = 0; /* as below a folder that cannot be entered */
	OK(scan(u, (struct store_scan){.keys = &key, .n_keys = 1}));
	assert_int_equal(u->page->origin.index, before);

	/* Only a listing finds that a key has become unreadable. */
	key = slice_str("/k0002");
	world.versions[2] = UNREADABLE;
	OK(scan(u, (struct store_scan){.keys = &key, .n_keys = 1}));
	assert_true(u->page->pairs[0].unreadable);
	assert_int_equal(u->page->origin.index, before);
}

static void a_key_below_a_readable_one_is_deleted(void **state)
{
	struct user *u = *state;

	world.has_child = true;
	OK(watch(u, 0, false));
	world.has_child = false;
	OK(pull_moved(u));
	assert_int_equal(u->b->inferred_deletes, 1);
}

static void deletes_are_kept_until_the_watch_has_them(void **state)
{
	struct user *u = *state;

	fill(KEYS, 1);
	OK(watch(u, 0, false));
	fill(3, 1);
	do {
		OK(pull_moved(u));
	} while (u->b->partial);
	world.versions[2] = 0;
	OK(scan(u, (struct store_scan){0})); /* drops the old deletes */
	OK(scan(u, (struct store_scan){0}));
	assert_int_equal(u->page->n, 2);
	OK(pull(u, 0));
	assert_int_equal(u->b->n, 1);
	assert_int_equal(u->b->inferred_deletes, 1);
}

static void a_known_key_below_an_unreadable_one_stays(void **state)
{
	struct user *u = *state;

	u->knows_child = true;
	world.versions[0] = UNREADABLE;
	OK(watch(u, 1000, true));
	OK(pull(u, 0));
	assert_int_equal(u->b->n, 10);
	assert_int_equal(u->b->inferred_deletes, 0);
}

static void known_keys_outside_the_watch_stay(void **state)
{
	struct user *u = *state;
	struct store_watch_params p = {
	    .dir = slice_str("/k0000"), .after = 1000, .known = &u->known};

	fill(1, 1);
	u->knows_child = true;
	u->watch = store_watch_open(u->st, &p);
	OK(pull(u, 0));
	OK(pull(u, 0));
	assert_int_equal(u->b->n, 1);
	assert_true(slice_eq(u->b->changes[0].key, slice_str("/k0000/child")));
}

/* Resumes a watch, which then waits for the second page of known keys. */
static void begin_to_compare(struct user *u, struct store_next *req)
{
	u->holds_known = true;
	OK(watch(u, 1000, true));
	*req = (struct store_next){.cb = pulled, .data = u};
	OK(store_watch_next(u->watch, req));
	await(u);
}

static void a_known_key_that_returns_is_not_deleted(void **state)
{
	struct user *u = *state;
	struct store_next req;

	world.versions[1] = 0;
	begin_to_compare(u, &req);
	world.versions[1] = 6;
	OK(scan(u, (struct store_scan){0}));
	sched_post(u->loop.sched, &u->task);
	await(u);
	OK(req.err.status);
	assert_int_equal(req.batch->n, 10);
	assert_int_equal(req.batch->inferred_deletes, 0);
	store_batch_free(req.batch);
}

static void a_watch_can_close_while_it_compares(void **state)
{
	struct user *u = *state;
	struct store_next req;

	begin_to_compare(u, &req);
	store_watch_close(u->watch);
	await(u);
	assert_int_equal(req.err.status, KV_CANCELED);
	give_known(&u->task);
}

static void a_watch_can_close_while_it_reads(void **state)
{
	struct user *u = *state;
	struct store_next req = {.cb = pulled, .data = u};

	OK(watch(u, 0, false));
	world.versions[1] = 6;
	OK(scan(u, (struct store_scan){0}));
	OK(store_watch_next(u->watch, &req));
	store_watch_close(u->watch);
	await(u);
	assert_int_equal(req.err.status, KV_CANCELED);
}

/* A watch resumes after an index of an earlier store object. */
static int resume(void *ctx)
{
	struct user u;
	struct slice key = slice_str("/k0001");
	int rv = begin(&u);

	(void)ctx;
	rv = rv != KV_OK
		 ? rv
		 : scan(&u, (struct store_scan){.keys = &key, .n_keys = 1});
	rv = rv != KV_OK ? rv : watch(&u, 1000, true);
	rv = rv != KV_OK ? rv : pull(&u, 0);
	if (rv == KV_OK) {
		assert_int_equal(u.b->n, 10);
		assert_int_equal(u.b->inferred_deletes, 7);
		rv = scan(&u, (struct store_scan){0});
	}
	end(&u);
	return rv;
}

static void a_restart_compares_with_the_known_keys(void **state)
{
	(void)state;
	memset(&world, 0, sizeof world);
	world.wall_ms = 1000000;
	fill(3, 1);
	assert_true(sweep_run(resume, NULL) > 20);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(pages_share_one_listing),
	    TEST(the_index_grows_whatever_clock_and_versions_do),
	    TEST(a_large_change_is_one_transaction),
	    TEST(a_key_that_changes_again_comes_later),
	    TEST(what_cannot_be_listed_is_not_deleted),
	    TEST(old_deletes_are_forgotten),
	    TEST(a_late_page_has_a_listing_of_its_own),
	    TEST(a_key_that_is_listed_twice_counts_once),
	    TEST(an_error_while_reading_ends_the_watch),
	    TEST(a_failed_listing_is_not_vouched_for),
	    TEST(an_index_includes_what_has_moved),
	    TEST(a_read_does_not_delete_what_is_unreadable),
	    TEST(a_key_below_a_readable_one_is_deleted),
	    TEST(deletes_are_kept_until_the_watch_has_them),
	    TEST(a_known_key_below_an_unreadable_one_stays),
	    TEST(known_keys_outside_the_watch_stay),
	    TEST(a_known_key_that_returns_is_not_deleted),
	    TEST(a_watch_can_close_while_it_compares),
	    TEST(a_watch_can_close_while_it_reads),
	    cmocka_unit_test(a_restart_compares_with_the_known_keys),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* test_sqlite_backup.c: what protects the history of a backup, and the history
 * of its attributes and parents. */
#include "store/internal/backup.h"
#include "tests/unit/sqlite/test_sqlite_past.h"

#define MINUTE_MS INT64_C(60000)
#define YEAR (INT64_C(365) * 24 * 60)

static void put_at(struct world *w, int64_t minute, const char *value)
{
	clock_ms = START_MS + minute * MINUTE_MS;
	(void)world_put(w, "/a", value);
}

/* ---- the clock ----------------------------------------------------------- */

static void a_jump_ahead_prunes_nothing(void **state KV_UNUSED)
{
	struct world w;

	begin(&w, "?history=1h");
	put_at(&w, 1, "1");
	put_at(&w, 2, "2");
	put_at(&w, YEAR, "3");
	put_at(&w, YEAR + 50, "4");
	assert_view(&w, "?at=r2", "/a=1");

	/* If it was a pause, the history goes an hour after it. */
	put_at(&w, YEAR + 61, "5");
	assert_refused(&w, "?at=r2", KV_BAD_ARGUMENT, "(r3)");
	world_tear_down(&w);
}

static void times_around_a_jump_are_refused(void **state KV_UNUSED)
{
	struct world w;

	begin(&w, "?history=30d");
	put_at(&w, 1, "1");
	put_at(&w, 3, "2");
	put_at(&w, 124, "ahead");
	put_at(&w, 5, "4");
	put_at(&w, 7, "5");
	assert_view(&w, "?at=0s", "/a=5");
	put_at(&w, 180, "6");
	assert_view(&w, "?at=2020-01-01T00:02:00Z", "/a=1");
	assert_refused(&w, "?at=2020-01-01T00:06:00Z", KV_BAD_ARGUMENT,
		       "from r3 to r6 instead, probably at=r5");
	assert_view(&w, "?at=2020-01-01T03:01:00Z", "/a=6");

	/* The last write is ahead of the real clock. */
	put_at(&w, 500 * YEAR, "7");
	assert_refused(&w, "?at=10m", KV_BAD_ARGUMENT, "from r7 to r8");
	world_tear_down(&w);
}

static void a_write_with_a_slow_clock_is_in_doubt(void **state KV_UNUSED)
{
	struct world w;

	begin(&w, "?history=30d");
	put_at(&w, 10, "1");
	put_at(&w, 5, "behind");
	put_at(&w, 60, "3");
	assert_refused(&w, "?at=2020-01-01T00:20:00Z", KV_BAD_ARGUMENT,
		       "cannot be trusted");
	world_tear_down(&w);
}

/* ---- readers ------------------------------------------------------------- */

static void a_restore_outlasts_pruning(void **state KV_UNUSED)
{
	struct store *other;
	struct world w;

	begin(&w, "?history=10s");
	put_at(&w, 0, "1");
	put_at(&w, 0, "2");
	other = w.st;
	assert_int_equal(world_try_open(&w, "?at=r2", STORE_AS_SOURCE), KV_OK);
	assert_tree(&w, "/a=1");
	swap(&w, &other);
	put_at(&w, 1, "3");
	assert_refused(&w, "?at=r2", KV_BAD_ARGUMENT, "that far");
	swap(&w, &other);
	assert_tree(&w, "/a=1");
	leave(&w, other);
	world_tear_down(&w);
}

static void undone_deletes_ignore_later_writes(void **state KV_UNUSED)
{
	struct store_op del = op_delete("/a");
	struct store *other;
	struct world w;

	begin(&w, "?history=1h");
	put_at(&w, 1, "1");
	put_at(&w, 2, "2");
	assert_int_equal(world_op(&w, &del), KV_OK);
	assert_view(&w, "?at=0s..", "");
	assert_refused(&w, "?at=36500d..", KV_BAD_ARGUMENT, "Z.. (r1..)");
	assert_refused(&w, "?at=r5..", KV_BAD_ARGUMENT, "future");
	other = w.st;
	assert_int_equal(world_try_open(&w, "?at=..", 0), KV_BAD_ARGUMENT);
	assert_int_equal(world_try_open(&w, "?at=r2..r3", 0), KV_BAD_ARGUMENT);
	assert_int_equal(world_try_open(&w, "?at=2020-01-01T00:01:30Z..", 0),
			 KV_OK);
	assert_tree(&w, "/a=2");
	swap(&w, &other);
	put_at(&w, 3, "3");
	(void)world_put(&w, "/b", "1");
	swap(&w, &other);
	assert_tree(&w, "/a=2");
	leave(&w, other);
	world_tear_down(&w);
}

static void or_fail_hides_no_change(void **state KV_UNUSED)
{
	struct puller p;
	struct world w;
	sqlite3 *h;

	begin(&w, "");
	put_at(&w, 0, "1");
	puller_start(&w, &p, "", 0);
	h = plain_open(w.path);
	assert_int_equal(
	    sqlite3_exec(h, "INSERT OR FAIL INTO kv VALUES('/k', 1), ('/a', 2)",
			 NULL, NULL, NULL),
	    SQLITE_CONSTRAINT);
	assert_next(&w, &p, "/k=1");
	plain_exec(h, "UPDATE kv SET value = 2 WHERE key = '/k'");
	assert_int_equal(plain_int(h, "SELECT max(revision) FROM kv_log"), 4);
	assert_next(&w, &p, "/k=2");
	(void)sqlite3_close(h);
	puller_close(&w, &p);
	world_tear_down(&w);
}

/* ---- attributes and parents ---------------------------------------------- */

static void old_attributes_are_pruned(void **state KV_UNUSED)
{
	const unsigned flags = STORE_ATTRS | STORE_KEEPS_FLAGS;
	struct world w;

	begin(&w, "?history=150s");
	world_close(&w);
	assert_int_equal(world_try_open(&w, "", flags), KV_OK);
	for (uint64_t i = 1; i <= 20; i++) {
		struct store_op op = op_put("/a", "v");

		clock_ms += MINUTE_MS;
		op.attrs = slice_of(&i, sizeof i);
		assert_int_equal(world_op(&w, &op), KV_OK);
	}
	assert_int_equal(query(&w, "SELECT count(*) FROM kv_attrs"), 4);
	world_tear_down(&w);
}

static void put_null_znode(struct world *w, const char *key)
{
	static const uint8_t null_data[] = {0, 0, 0,
					    1}; /* see kvfile_attrs.c */
	struct store_op op = op_put(key, "");

	op.attrs = slice_of(null_data, sizeof null_data);
	assert_int_equal(world_op(w, &op), KV_OK);
}

/* Reads the key by its name, and not in a scan of the tree. */
static bool view_has(struct world *w, const char *options, const char *key)
{
	struct store *other = open_source(w, options);
	struct slice name = slice_str(key);
	struct store_page *page;
	bool has;

	swap(w, &other);
	page = world_scan(w, &(struct store_scan){.keys = &name, .n_keys = 1});
	assert_non_null(page);
	has = page->n == 1;
	store_page_free(page);
	leave(w, other);
	return has;
}

static void a_null_znode_with_children_is_a_directory(void **state KV_UNUSED)
{
	const unsigned flags = STORE_ATTRS | STORE_KEEPS_ZNODES;
	struct world w;

	begin(&w, "?history=1h");
	world_close(&w);
	assert_int_equal(world_try_open(&w, "", flags), KV_OK);
	put_null_znode(&w, "/dir");
	(void)world_put(&w, "/dir/a", "1");
	(void)world_put(&w, "/empty", "");
	(void)world_put(&w, "/empty/a", "2");
	put_null_znode(&w, "/leaf");
	(void)world_delete(&w, "/dir/a");

	/* A plain view shows the keys as they were written. */
	assert_view(&w, "?at=r3", "/dir= /dir/a=1");
	assert_view(&w, "?at=r6..", "/dir/a=1 /empty= /empty/a=2 /leaf=");
	assert_false(view_has(&w, "?at=r6..", "/dir"));
	assert_true(view_has(&w, "?at=r6..", "/empty"));
	assert_true(view_has(&w, "?at=r6..", "/leaf"));

	/* The same if the directory was deleted too. */
	(void)world_delete(&w, "/dir");
	assert_view(&w, "?at=r6..", "/dir/a=1 /empty= /empty/a=2 /leaf=");
	assert_false(view_has(&w, "?at=r6..", "/dir"));
	/* If its child does not come back, it is a key. */
	assert_view(&w, "?at=r7..", "/dir= /empty= /empty/a=2 /leaf=");
	world_tear_down(&w);
}

static bool carries_all(const void *ctx KV_UNUSED, struct slice key KV_UNUSED)
{
	return true;
}

static void saved_cb(struct store_backup *req)
{
	*(bool *)req->data = true;
}

/* Saves the parent /q with this counter, or none for 0. */
static void save_queue(struct world *w, uint64_t counter, bool only_adds)
{
	struct store_parent queue = {.key = slice_str("/q"),
				     .counter = counter};
	struct store_parents list = {.items = &queue, .n = counter > 0};
	bool done = false;
	struct store_backup req = {.action = STORE_SAVE_MANIFEST,
				   .parents = &list,
				   .carries = carries_all,
				   .manifest.followed_ms = (uint64_t)clock_ms,
				   .doubts_source = only_adds,
				   .only_adds = only_adds,
				   .epoch = 1,
				   .cb = saved_cb,
				   .data = &done};

	assert_int_equal(store_backup(w->st, &req), KV_OK);
	test_loop_until(&w->loop, &done);
	assert_int_equal(req.err.status, KV_OK);
}

static uint64_t saved_counter(struct world *w, const char *options)
{
	struct store *other = open_source(w, options);
	struct store_peek peek = {.with_parents = true};
	uint64_t counter;

	assert_int_equal(store_peek(other, &peek, &w->err), KV_OK);
	assert_int_equal(peek.n_manifests, 1);
	counter = peek.parents.n == 0 ? 0 : peek.parents.items[0].counter;
	store_peek_free(&peek);
	swap(w, &other);
	leave(w, other);
	return counter;
}

static void parents_have_a_history(void **state KV_UNUSED)
{
	struct world w;

	begin(&w, "?history=10m");
	put_at(&w, 1, "r2");
	save_queue(&w, 5, false);
	save_queue(&w, 9, false);
	save_queue(&w, 0, true);
	save_queue(&w, 1, true);
	save_queue(&w, 2, false); /* a restore is under way */
	assert_int_equal(saved_counter(&w, ""), 9);
	save_queue(&w, 9, false);
	put_at(&w, 2, "r3");
	save_queue(&w, 3, false);
	save_queue(&w, 2, false);
	put_at(&w, 3, "r4");
	clock_ms += MINUTE_MS;
	save_queue(&w, 0, false);
	assert_int_equal(saved_counter(&w, "?at=r2"), 9);
	assert_int_equal(saved_counter(&w, "?at=r3"), 2);
	assert_int_equal(saved_counter(&w, "?at=2020-01-01T00:03:30Z"), 2);
	assert_int_equal(saved_counter(&w, ""), 0);
	assert_int_equal(saved_counter(&w, "?at=r2.."), 9);
	assert_int_equal(saved_counter(&w, "?at=0s.."), 0);

	for (int64_t minute = 4; minute < 40; minute++) {
		put_at(&w, minute, "later");
		save_queue(&w, 0, false);
	}
	assert_int_equal(query(&w, "SELECT count(*) FROM kv_parents"), 0);
	assert_int_equal(query(&w, "SELECT count(*) FROM kv_backups"), 12);
	world_tear_down(&w);
}

static void
a_parent_that_changed_in_the_future_has_changed(void **state KV_UNUSED)
{
	struct world w;

	begin(&w, "?history=1h");
	put_at(&w, 1, "r2");
	save_queue(&w, 5, false);
	clock_ms += 500 * YEAR * MINUTE_MS;
	save_queue(&w, 3, false);
	assert_int_equal(saved_counter(&w, "?at=0s"), 3);
	assert_int_equal(saved_counter(&w, "?at=1s"), 3);
	world_tear_down(&w);
}

/* Returns whether the file needs the parent's ACL to add it. */
static bool raise_counter(struct world *w, struct store_parent parent)
{
	struct store_parents list = {.items = &parent, .n = 1};
	bool done = false;
	struct store_backup req = {.action = STORE_RAISE_COUNTERS,
				   .parents = &list,
				   .epoch = 1,
				   .cb = saved_cb,
				   .data = &done};

	assert_int_equal(store_backup(w->st, &req), KV_OK);
	test_loop_until(&w->loop, &done);
	assert_int_equal(req.err.status, KV_OK);
	return parent.is_gone;
}

static void a_counter_is_raised_in_its_row(void **state KV_UNUSED)
{
	struct store_parent queue = {.key = slice_str("/q"), .counter = 7};
	struct world w;

	begin(&w, "?history=1h");
	put_at(&w, 1, "r2");
	save_queue(&w, 5, false);
	assert_false(raise_counter(&w, queue));
	queue.counter = 6;
	assert_false(raise_counter(&w, queue));
	assert_int_equal(saved_counter(&w, ""), 7);
	assert_int_equal(query(&w, "SELECT count(*) FROM kv_parents"), 1);
	world_tear_down(&w);
}

static void only_a_needed_parent_is_added(void **state KV_UNUSED)
{
	struct store_parent queue = {.key = slice_str("/q"), .counter = 1};
	struct store_parent lock = {.key = slice_str("/lock"), .counter = 3};
	struct world w;

	begin(&w, "?history=1h");
	(void)world_put(&w, "/q/0", "");
	save_queue(&w, 0, false);
	assert_false(raise_counter(&w, queue)); /* its key restores it */
	assert_int_equal(saved_counter(&w, ""), 0);

	queue.counter = 2;
	queue.is_needed = queue.hides_acl = true;
	assert_true(raise_counter(&w, queue));
	assert_int_equal(saved_counter(&w, ""), 0);
	queue.hides_acl = false;
	assert_false(raise_counter(&w, queue));
	assert_int_equal(saved_counter(&w, ""), 2);

	assert_false(raise_counter(&w, lock)); /* the file has no child of it */
	assert_int_equal(saved_counter(&w, ""), 3);
	world_tear_down(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_jump_ahead_prunes_nothing),
	    cmocka_unit_test(times_around_a_jump_are_refused),
	    cmocka_unit_test(a_write_with_a_slow_clock_is_in_doubt),
	    cmocka_unit_test(a_restore_outlasts_pruning),
	    cmocka_unit_test(undone_deletes_ignore_later_writes),
	    cmocka_unit_test(or_fail_hides_no_change),
	    cmocka_unit_test(old_attributes_are_pruned),
	    cmocka_unit_test(a_null_znode_with_children_is_a_directory),
	    cmocka_unit_test(parents_have_a_history),
	    cmocka_unit_test(a_counter_is_raised_in_its_row),
	    cmocka_unit_test(only_a_needed_parent_is_added),
	    cmocka_unit_test(a_parent_that_changed_in_the_future_has_changed)};

	sqlite3_vfs_find(NULL)->xCurrentTimeInt64 = tell_time;
	return cmocka_run_group_tests(tests, NULL, NULL);
}

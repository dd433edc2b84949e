/* test_sqlite_lock.c: a lock that is got while its store is being closed;
 * values that a holder has left; tokens. */
#include "tests/unit/sqlite/test_sqlite_world.h"

static void lock_done(struct store_lock_req *req)
{
	*(bool *)req->data = true;
}

static void lost(void *ctx, const struct kv_err *why KV_UNUSED)
{
	*(bool *)ctx = true;
}

/* The worker has taken the lock when the store is closed, and the loop has not
 * heard of it. Giving it back then waits for another program, for longer than
 * the lock would have to be renewed: nobody may try, or tell of its loss. */
static void got_while_closing(void **state)
{
	struct world w;
	struct store_lock_req req = {.key = slice_str("/l"),
				     .ttl_ms = 1000,
				     .try_only = true,
				     .lost = lost,
				     .cb = lock_done};
	bool done = false, was_lost = false, closed = false;
	sqlite3 *h;

	(void)state;
	world_set_up(&w);
	world_open(&w, "?busy_timeout=1500");
	(void)world_put(&w, "/a", "1");
	h = plain_open(w.path);
	req.data = &done;
	req.lost_ctx = &was_lost;
	assert_int_equal(store_lock(w.st, &req), KV_OK);
	while (plain_int(h, "SELECT count(*) FROM sqlite_schema "
			    "WHERE name = 'kv_hold'") == 0) {
	}
	plain_exec(h, "BEGIN IMMEDIATE");
	store_close(w.st, set_flag, &closed);
	w.st = NULL;
	test_loop_until(&w.loop, &closed);
	assert_true(done);
	assert_int_equal(req.err.status, KV_OK);
	assert_false(was_lost);
	plain_exec(h, "ROLLBACK");
	assert_int_equal(sqlite3_close(h), SQLITE_OK);
	world_tear_down(&w);
}

/* Another program holds the file for ten minutes. */
static void canceled_while_the_file_is_busy(void **state)
{
	struct world w;
	struct store_lock_req req = {.key = slice_str("/l"), .cb = lock_done};
	bool done = false;
	sqlite3 *h;

	(void)state;
	world_set_up(&w);
	world_open(&w, "?busy_timeout=600000");
	(void)world_put(&w, "/a", "1");
	h = plain_open(w.path);
	plain_exec(h, "BEGIN IMMEDIATE");
	req.data = &done;
	assert_int_equal(store_lock(w.st, &req), KV_OK);
	test_loop_turns(&w.loop, 3);
	store_cancel(&req.req);
	test_loop_until(&w.loop, &done);
	assert_int_equal(req.err.status, KV_CANCELED);
	plain_exec(h, "ROLLBACK");
	assert_int_equal(sqlite3_close(h), SQLITE_OK);
	world_tear_down(&w);
}

/* Tries to lock /l, and gives it back: the token, or 0. */
static uint64_t try_lock(struct world *w)
{
	bool done = false;
	struct store_lock_req req = {.key = slice_str("/l"),
				     .try_only = true,
				     .cb = lock_done,
				     .data = &done};
	uint64_t token;

	assert_int_equal(store_lock(w->st, &req), KV_OK);
	test_loop_until(&w->loop, &done);
	token = req.token;
	if (req.err.status != KV_OK) {
		assert_int_equal(req.err.status, KV_CANNOT_LOCK);
		return 0;
	}
	done = false;
	assert_int_equal(store_unlock(w->st, &req), KV_OK);
	test_loop_until(&w->loop, &done);
	assert_int_equal(req.err.status, KV_OK);
	return token;
}

/* A file of 0.1 may have such a value, with a time in its row of kv_lock. */
static void the_next_holder_removes_a_value(void **state)
{
	static const char stands[] =
	    "INSERT OR REPLACE INTO kv_lock SELECT key, revision, "
	    "(CAST(strftime('%s', 'now') AS INTEGER) + 600) * 1000 FROM kv_log "
	    "WHERE key = CAST('/l' AS BLOB)";
	struct world w;
	sqlite3 *h;

	(void)state;
	world_set_up(&w);
	world_open(&w, "");
	(void)world_put(&w, "/l", "host 1");
	h = plain_open(w.path);
	plain_exec(h, "CREATE TABLE kv_lock(key BLOB NOT NULL PRIMARY KEY, "
		      "token INTEGER NOT NULL, until_ms INTEGER NOT NULL) "
		      "WITHOUT ROWID");
	plain_exec(h, stands);
	assert_int_not_equal(try_lock(&w), 0);
	assert_int_equal(plain_int(h, "SELECT count(*) FROM kv"), 0);
	assert_int_equal(plain_int(h, "SELECT count(*) FROM kv_lock"), 0);
	/* Somebody wrote over it: that is data. */
	(void)world_put(&w, "/l", "host 1");
	plain_exec(h, stands);
	(void)world_put(&w, "/l", "data");
	assert_int_not_equal(try_lock(&w), 0);
	assert_int_equal(plain_int(h, "SELECT count(*) FROM kv"), 1);
	assert_int_equal(plain_int(h, "SELECT count(*) FROM kv_lock"), 0);
	assert_int_equal(sqlite3_close(h), SQLITE_OK);
	world_tear_down(&w);
}

static void batch_came(struct store_next *req)
{
	*(bool *)req->data = true;
}

/* What a holder with at_key leaves when it dies: only a watch is there to see
 * it. A key that somebody has overwritten since is data. */
static void the_value_of_a_dead_holder(void **state)
{
	struct world w;
	struct store_watch_params p = {0};
	struct store_watch *watch;
	bool deleted = false;
	sqlite3 *h;

	(void)state;
	world_set_up(&w);
	world_open(&w, "");
	(void)try_lock(&w);
	(void)world_put(&w, "/l", "host 1");
	(void)world_put(&w, "/m", "host 1");
	h = plain_open(w.path);
	p.after = (uint64_t)plain_int(h, "SELECT max(revision) FROM kv_log");
	plain_exec(h, "CREATE TABLE kv_lock AS SELECT key, revision AS token, "
		      "0 AS until_ms FROM kv_log;"
		      "UPDATE kv SET value = 'data' WHERE key = '/m'");
	watch = store_watch_open(w.st, &p);
	while (!deleted) {
		bool done = false;
		struct store_next next = {.cb = batch_came, .data = &done};

		assert_int_equal(store_watch_next(watch, &next), KV_OK);
		test_loop_until(&w.loop, &done);
		assert_int_equal(next.err.status, KV_OK);
		for (size_t i = 0; i < next.batch->n; i++) {
			deleted |=
			    next.batch->changes[i].action == STORE_DELETE;
		}
		store_batch_free(next.batch);
	}
	store_watch_close(watch);
	assert_int_equal(plain_int(h, "SELECT count(*) FROM kv"), 1);
	assert_int_equal(plain_int(h, "SELECT value = 'data' FROM kv"), 1);
	assert_int_equal(plain_int(h, "SELECT count(*) FROM kv_lock"), 0);
	assert_int_equal(sqlite3_close(h), SQLITE_OK);
	world_tear_down(&w);
}

/* Also with a clock that is set back, and with an older copy of the file. */
static void tokens_always_grow(void **state)
{
	struct world w;
	uint64_t first, second;
	sqlite3 *h;

	(void)state;
	world_set_up(&w);
	world_open(&w, "");
	first = try_lock(&w);
	h = plain_open(w.path);
	/* The last one came from an hour ahead. */
	plain_exec(h, "UPDATE kv_hold SET token = token + 3600000");
	second = try_lock(&w);
	assert_int_equal(second, first + 3600000 + 1);
	/* No row: a copy from before the first lock. */
	plain_exec(h, "DELETE FROM kv_hold");
	assert_true(try_lock(&w) >= first);
	assert_int_equal(sqlite3_close(h), SQLITE_OK);
	world_tear_down(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(got_while_closing),
	    cmocka_unit_test(canceled_while_the_file_is_busy),
	    cmocka_unit_test(the_next_holder_removes_a_value),
	    cmocka_unit_test(the_value_of_a_dead_holder),
	    cmocka_unit_test(tokens_always_grow),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

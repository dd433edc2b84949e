/* test_state_orders.c: what the state keeps of the orders of a person: pauses,
 * and which of the deletes that wait were released. */
#include "state/strays.h"
#include "tests/unit/state/test_state_world.h"

/* ---- orders */

static void orders_belong_to_a_name(void **state)
{
	struct state_orders want = {
	    .paused_ms = 5, .until_ms = 6, .reconcile_ms = 7, .release_ms = 8};
	struct state_orders o;
	struct world w;

	(void)state;
	world_begin(&w);
	OK(&w, state_orders_load(w.st, "main", &o, &w.err));
	assert_int_equal(o.paused_ms, 0);
	OK(&w, state_orders_save(w.st, "main", &want, &w.err));
	/* The route gets other stores; another one has no orders. */
	assert_int_equal(world_route(&w, "c>d", ""), STATE_ROUTE_STORES);
	world_reopen(&w);
	OK(&w, state_orders_load(w.st, "main", &o, &w.err));
	assert_memory_equal(&o, &want, sizeof o);
	OK(&w, state_orders_load(w.st, "other", &o, &w.err));
	assert_int_equal(o.paused_ms, 0);
	world_close(&w);
	world_sql(w.path, "UPDATE orders SET paused_ms = 0");
	world_open(&w);
	assert_int_equal(state_orders_load(w.st, "main", &o, &w.err),
			 KV_BROKEN);
	kv_err_clear(&w.err);
	world_tear_down(&w);
}

/* ---- deletes that wait */

static void commit_held(struct world *w, const char *key, bool clear, bool end)
{
	struct state_held hold = {
	    .key = slice_str(key), .source_index = 7, .wall_ms = 70};
	struct state_checkpoint cp = {.index = 5, .complete = !clear || end};
	struct state_commit c = {.route = w->route,
				 .clear_held = clear,
				 .hold = &hold,
				 .n_hold = key[0] == '\0' ? 0 : 1,
				 .end_held = end,
				 .checkpoint = &cp};

	OK(w, state_commit(w->st, &c, &w->err));
}

static void unhold(struct world *w, const char *key)
{
	struct slice gone = slice_str(key);
	struct state_commit c = {
	    .route = w->route, .unhold = &gone, .n_unhold = 1};

	OK(w, state_commit(w->st, &c, &w->err));
}

static uint64_t hold_of(struct world *w)
{
	struct state_list_counts c;

	OK(w, state_count_lists(w->st, w->route, &c, &w->err));
	return c.hold;
}

static size_t released(struct world *w)
{
	struct state_held *rows;
	size_t n;

	OK(w, state_released_page(w->st, w->route, 100, &w->arena, &rows, &n,
				  &w->err));
	return n;
}

static int release(struct world *w, uint64_t hold)
{
	struct state_orders o;
	int status;

	kv_err_clear(&w->err);
	status =
	    state_held_release(w->st, w->route, "main", hold, 99, &o, &w->err);
	kv_err_clear(&w->err);
	return status;
}

static void a_key_that_has_returned_is_not_released(void **state KV_UNUSED)
{
	struct world w;
	struct state_held again[] = {
	    {.key = slice_str("/a")},
	    {.key = slice_str("/b"), .has_returned = true}};
	struct state_commit c = {.hold = again, .n_hold = 2};

	world_begin(&w);
	commit_held(&w, "/a", false, false);
	commit_held(&w, "/b", false, false);
	assert_int_equal(release(&w, hold_of(&w)), KV_OK);
	commit_held(&w, "", true, false);
	c.route = w.route;
	OK(&w, state_commit(w.st, &c, &w.err));
	assert_int_equal(released(&w), 1);
	world_tear_down(&w);
}

static void the_id_is_of_what_was_added(void **state)
{
	struct world w;
	uint64_t first, second;

	(void)state;
	world_begin(&w);
	assert_int_equal(hold_of(&w), 0);
	commit_held(&w, "/a", false, false);
	first = hold_of(&w);
	assert_true(first > 1);
	commit_held(&w, "/a", false, false); /* it waits already */
	world_reopen(&w);
	assert_int_equal(hold_of(&w), first);
	commit_held(&w, "/b", false, false);
	second = hold_of(&w);
	assert_true(second > first);
	world_reopen(&w); /* which key came later is forgotten */
	assert_int_equal(release(&w, first), KV_REFUSED);
	unhold(&w, "/a");
	assert_int_equal(hold_of(&w), second);
	commit_held(&w, "/a", false, false); /* again: another delete */
	assert_true(hold_of(&w) > second);
	unhold(&w, "/a");
	unhold(&w, "/b");
	assert_int_equal(hold_of(&w), 0);
	world_tear_down(&w);
}

/* A reconcile empties the list, and finds the same deletes again. */
static void a_reconcile_finds_the_same(void **state)
{
	struct world w;
	uint64_t hold;

	(void)state;
	world_begin(&w);
	commit_held(&w, "/a", false, false);
	commit_held(&w, "/b", false, false);
	hold = hold_of(&w);
	commit_held(&w, "", true, false);
	assert_int_equal(hold_of(&w), 0);
	assert_int_equal(release(&w, hold), KV_REFUSED);
	/* It is broken off, and begun again. */
	commit_held(&w, "/b", false, false);
	commit_held(&w, "", true, false);
	commit_held(&w, "/a", false, false);
	commit_held(&w, "/b", false, true);
	assert_int_equal(hold_of(&w), hold);
	assert_int_equal(release(&w, hold + 1), KV_REFUSED);
	assert_int_equal(released(&w), 0);
	assert_int_equal(release(&w, hold), KV_OK);
	assert_int_equal(released(&w), 2);
	/* What is added afterwards is not released, what a reconcile finds
	 * again still is. */
	commit_held(&w, "/c", false, false);
	assert_int_equal(release(&w, hold), KV_REFUSED);
	assert_int_equal(released(&w), 2);
	commit_held(&w, "/c", true, false);
	commit_held(&w, "/b", false, true);
	assert_int_equal(released(&w), 1);
	/* What is over is not known any more. */
	unhold(&w, "/b");
	commit_held(&w, "/b", false, false);
	assert_int_equal(released(&w), 0);
	world_tear_down(&w);
}

static void what_is_left_is_kept(void **state)
{
	struct state_orders o;
	struct world w;

	(void)state;
	world_begin(&w);
	commit_held(&w, "/a", false, false);
	assert_int_equal(release(&w, hold_of(&w)), KV_OK);
	OK(&w, state_orders_load(w.st, "main", &o, &w.err));
	assert_int_equal(o.release_ms, 99);
	OK(&w, state_held_keep(w.st, w.route, "main", &o, &w.err));
	assert_int_equal(o.release_ms, 0);
	assert_int_equal(released(&w), 0);
	assert_true(hold_of(&w) != 0);
	world_tear_down(&w);
}

/* ---- a file of schema 6, as its last version wrote it: of four keys, two are
 * missing at the source, and their deletes wait */

static const char schema_6[] =
    "PRAGMA journal_mode = WAL;"
    "CREATE TABLE route(id INTEGER PRIMARY KEY, name TEXT UNIQUE, stores "
    "TEXT NOT NULL, filters TEXT NOT NULL, sum INTEGER NOT NULL);"
    "INSERT INTO route "
    "VALUES(1,'sync',replace('6:source=6:sqlite\\n4:path=11:/tmp/a/"
    "s.db\\n6:prefix=0:\\n6:target=6:sqlite\\n4:path=11:/tmp/a/"
    "t.db\\n6:prefix=0:\\n6:escape=4:none\\n','\\n',char(10)),replace('8:"
    "conflict=11:source-wins\\n6:delete=5:owned\\n5:drift=6:repair\\n','\\n',"
    "char(10)),121329782);"
    "CREATE TABLE progress(route INTEGER PRIMARY KEY, saved INTEGER NOT "
    "NULL DEFAULT 0, position INTEGER NOT NULL DEFAULT 0, complete "
    "INTEGER NOT NULL DEFAULT 0, source_identity TEXT NOT NULL DEFAULT "
    "'', target_identity TEXT NOT NULL DEFAULT '', source_index INTEGER "
    "NOT NULL DEFAULT 0, target_index INTEGER NOT NULL DEFAULT 0, "
    "counters TEXT NOT NULL DEFAULT '', sum INTEGER NOT NULL DEFAULT 0, "
    "owned INTEGER NOT NULL DEFAULT 0, gone INTEGER NOT NULL DEFAULT 0, "
    "yielded INTEGER NOT NULL DEFAULT 0, stale INTEGER NOT NULL DEFAULT "
    "0, quarantine INTEGER NOT NULL DEFAULT 0, foreign_keys INTEGER NOT "
    "NULL DEFAULT 0, journal INTEGER NOT NULL DEFAULT 0, tally_sum "
    "INTEGER NOT NULL, fuse_since_ms INTEGER NOT NULL DEFAULT 0, "
    "fuse_deletes INTEGER NOT NULL DEFAULT 0, fuse_older BLOB NOT NULL "
    "DEFAULT x'', held INTEGER NOT NULL DEFAULT 0);"
    "INSERT INTO progress "
    "VALUES(1,1,7,4,'0158b22ffddd89a4424ba20e829b6704','"
    "bdba33c12130a52de3f91bd06181f594',7,6,'puts=4"
    " deletes=0 adopted=0 conflicts=0 splits=0 torn=0 unknown=0 "
    "reconciles=2 released=0 "
    "repaired=0',3529545139,2,0,0,2,0,1,0,1879100794,1797990428335,0,X'',2);"
    "CREATE TABLE ledger(route INTEGER NOT NULL, key BLOB NOT NULL, kind "
    "INTEGER NOT NULL, source_index INTEGER NOT NULL, version_a INTEGER "
    "NOT NULL, version_b INTEGER NOT NULL, hash BLOB NOT NULL, sum "
    "INTEGER NOT NULL, leased INTEGER NOT NULL DEFAULT 0, PRIMARY "
    "KEY(route, key)) WITHOUT ROWID;"
    "INSERT INTO ledger "
    "VALUES(1,X'2f61',4,7,3,0,X'df3ce784d856334d65cd25028f98f158',2821012864,0)"
    ";"
    "INSERT INTO ledger "
    "VALUES(1,X'2f62',4,7,4,0,X'df3ce784d856334d65cd25028f98f158',693140370,0);"
    "INSERT INTO ledger "
    "VALUES(1,X'2f63',1,4,5,0,X'df3ce784d856334d65cd25028f98f158',4051058003,0)"
    ";"
    "INSERT INTO ledger "
    "VALUES(1,X'2f64',1,5,6,0,X'df3ce784d856334d65cd25028f98f158',3729664677,0)"
    ";"
    "CREATE TABLE newest(route INTEGER PRIMARY KEY, low INTEGER NOT NULL,"
    " rows BLOB NOT NULL);"
    "INSERT INTO newest "
    "VALUES(1,0,X'0500000000000000020000002f640400000000000000020000002f63');"
    "CREATE TABLE intent(id INTEGER PRIMARY KEY, route INTEGER NOT NULL, "
    "wall_ms INTEGER NOT NULL, n INTEGER NOT NULL, sum INTEGER NOT NULL, "
    "rows BLOB NOT NULL);"
    "CREATE TABLE conflict(route INTEGER NOT NULL, seq INTEGER NOT NULL, "
    "key BLOB NOT NULL, wall_ms INTEGER NOT NULL, source_hash BLOB, "
    "target_hash BLOB, source_index INTEGER NOT NULL, decision TEXT NOT "
    "NULL, PRIMARY KEY(route, seq)) WITHOUT ROWID;"
    "CREATE TABLE quarantine(route INTEGER NOT NULL, key BLOB NOT NULL, "
    "reason TEXT NOT NULL, source_index INTEGER NOT NULL, wall_ms INTEGER"
    " NOT NULL, stale INTEGER NOT NULL, PRIMARY KEY(route, key)) WITHOUT "
    "ROWID;"
    "CREATE TABLE foreign_key(route INTEGER NOT NULL, key BLOB NOT NULL, "
    "PRIMARY KEY(route, key)) WITHOUT ROWID;"
    "INSERT INTO foreign_key VALUES(1,X'2f66');"
    "CREATE TABLE live(route INTEGER PRIMARY KEY, phase TEXT NOT NULL, "
    "seen INTEGER NOT NULL, applied INTEGER NOT NULL, held TEXT NOT NULL,"
    " error TEXT NOT NULL, wall_ms INTEGER NOT NULL, lag_ms INTEGER NOT "
    "NULL DEFAULT 0);"
    "INSERT INTO live VALUES(1,'CLOSED',7,7,'2 of 4 mirrored keys are "
    "absent at the source (0 more went within the hour); their deletes "
    "wait: check the source, or allow them with --max-delete "
    "2','',1797990428736,0);"
    "CREATE TABLE lease(route INTEGER PRIMARY KEY, name TEXT NOT NULL, "
    "ttl_ms INTEGER NOT NULL, sum INTEGER NOT NULL);"
    "CREATE TABLE held(route INTEGER NOT NULL, key BLOB NOT NULL, "
    "source_index INTEGER NOT NULL, wall_ms INTEGER NOT NULL, is_foreign "
    "INTEGER NOT NULL, PRIMARY KEY(route, key)) WITHOUT ROWID;"
    "INSERT INTO held VALUES(1,X'2f61',7,1797990428727,0);"
    "INSERT INTO held VALUES(1,X'2f62',7,1797990428727,0);"
    "CREATE TABLE deleted(route INTEGER NOT NULL, seq INTEGER NOT NULL, "
    "key BLOB NOT NULL, wall_ms INTEGER NOT NULL, source_index INTEGER "
    "NOT NULL, why TEXT NOT NULL, PRIMARY KEY(route, seq)) WITHOUT ROWID;"
    "CREATE INDEX ledger_gone ON ledger(route, source_index) WHERE kind ="
    " 2;"
    "CREATE INDEX ledger_leased ON ledger(route) WHERE leased = 1;"
    "PRAGMA application_id = 1802923379;"
    "PRAGMA user_version = 6";

static void check_summary(struct world *w, uint64_t *hold)
{
	struct state_summary *routes;
	size_t n;

	OK(w, state_summaries(w->st, &w->arena, &routes, &n, &w->err));
	assert_int_equal(n, 1);
	assert_string_equal(routes[0].name, "sync");
	assert_int_equal(routes[0].keys, 4);
	assert_int_equal(routes[0].foreign, 1);
	assert_int_equal(routes[0].held, 2);
	assert_int_equal(routes[0].checkpoint.index, 7);
	assert_int_equal(routes[0].orders.paused_ms, 0);
	*hold = routes[0].hold;
	w->route = routes[0].route;
}

static void schema_6_is_taken_over(void **state)
{
	struct state_orders o = {.paused_ms = 1};
	uint64_t hold, again;
	struct world w;

	(void)state;
	world_set_up(&w);
	world_sql(w.path, schema_6);
	/* A reader sees the same, and leaves the file as it is. */
	OK(&w, state_open(w.path, STATE_READ, &w.st, &w.err));
	check_summary(&w, &hold);
	assert_true(hold != 0);
	world_close(&w);
	world_open(&w);
	check_summary(&w, &again);
	assert_int_equal(again, hold);
	assert_int_equal(release(&w, hold + 1), KV_REFUSED);
	assert_int_equal(release(&w, hold), KV_OK);
	assert_int_equal(released(&w), 2);
	OK(&w, state_orders_save(w.st, "sync", &o, &w.err));
	world_reopen(&w);
	OK(&w, state_orders_load(w.st, "sync", &o, &w.err));
	assert_int_equal(o.paused_ms, 1);
	commit_held(&w, "/c", false, false);
	assert_true(hold_of(&w) > hold);
	world_tear_down(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(orders_belong_to_a_name),
	    cmocka_unit_test(the_id_is_of_what_was_added),
	    cmocka_unit_test(a_reconcile_finds_the_same),
	    cmocka_unit_test(what_is_left_is_kept),
	    cmocka_unit_test(a_key_that_has_returned_is_not_released),
	    cmocka_unit_test(schema_6_is_taken_over),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

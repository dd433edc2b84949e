/* test_state_lease.c: what the state keeps of leases: rows and intents that say
 * so, the lease itself, and that it is not believed when it is damaged. */
#include "state/scratch.h"
#include "tests/unit/state/test_state_world.h"

static struct state_row leased_row(const char *key, uint64_t index)
{
	struct state_row r = world_row(key, STATE_ROW_OWNED, index);

	r.leased = true;
	return r;
}

static bool is_leased(struct world *w, const char *key)
{
	struct slice k = slice_str(key);
	struct state_row row;

	OK(w, state_ledger_get(w->st, w->route, &k, 1, &row, &w->err));
	assert_int_equal(row.kind, STATE_ROW_OWNED);
	return row.leased;
}

static uint64_t leased_keys(struct world *w)
{
	struct state_summary *routes;
	size_t n;

	OK(w, state_summaries(w->st, &w->arena, &routes, &n, &w->err));
	assert_int_equal(n, 1);
	return routes[0].leased;
}

static void rows_say_that_they_are_leased(void **state)
{
	struct state_row rows[3] = {leased_row("/a", 5),
				    world_row("/b", STATE_ROW_OWNED, 6),
				    leased_row("/c", 7)};
	struct state_row *page;
	struct world w;
	size_t n;

	(void)state;
	world_begin(&w);
	world_put(&w, rows, 3);
	assert_int_equal(leased_keys(&w), 2);
	world_reopen(&w);
	assert_true(is_leased(&w, "/a"));
	assert_false(is_leased(&w, "/b"));
	OK(&w, state_ledger_page(w.st, w.route, slice_str(""), 10, &w.arena,
				 &page, &n, &w.err));
	assert_int_equal(n, 3);
	assert_true(page[0].leased && !page[1].leased && page[2].leased);
	OK(&w,
	   state_ledger_newest(w.st, w.route, 1, &w.arena, &page, &n, &w.err));
	assert_int_equal(n, 1);
	assert_true(page[0].leased);
	OK(&w, state_ledger_newest_unleased(w.st, w.route, &w.arena, &page,
					    &w.err));
	assert_true(page != NULL && slice_eq(page->key, slice_str("/b")));
	/* It changes, whatever statement puts it. */
	rows[0].leased = false;
	rows[1].leased = true;
	rows[2].kind = STATE_ROW_GONE;
	rows[2].leased = false;
	world_put(&w, rows, 3);
	assert_false(is_leased(&w, "/a"));
	assert_true(is_leased(&w, "/b"));
	assert_int_equal(leased_keys(&w), 1);
	world_tear_down(&w);
}

static void intents_say_it_too(void **state)
{
	struct slice keys[2] = {slice_str("/a"), slice_str("/b")};
	struct state_intent put[2] = {{.key = keys[0], .leased = true},
				      {.key = keys[1], .versioned = true}};
	struct state_intent *all;
	struct state_row rows[2];
	struct world w;
	int64_t id, *ids;
	size_t n;

	(void)state;
	world_begin(&w);
	OK(&w,
	   state_begin(w.st, w.route, keys, 2, rows, put, 2, 0, &id, &w.err));
	world_reopen(&w);
	OK(&w,
	   state_intents_load(w.st, w.route, &w.arena, &all, &ids, &n, &w.err));
	assert_int_equal(n, 2);
	assert_true(all[0].leased && !all[0].versioned && !all[0].is_delete);
	assert_true(!all[1].leased && all[1].versioned);
	world_tear_down(&w);
}

static void changes_say_it(void **state)
{
	struct state_backlog d[2] = {{.key = slice_str("/a"),
				      .source_key = slice_str("/a"),
				      .index = 1,
				      .leased = true},
				     {.key = slice_str("/b"),
				      .source_key = slice_str("/b"),
				      .index = 2,
				      .unreadable = true}};
	struct state_backlog *backlog;
	struct world w;
	size_t n;

	(void)state;
	world_begin(&w);
	OK(&w, state_backlog_put(w.st, w.route, d, 2, &w.err));
	OK(&w, state_backlog_page(w.st, w.route, 10, 1000, &w.arena, &backlog,
				  &n, &w.err));
	assert_int_equal(n, 2);
	assert_true(backlog[0].leased && !backlog[0].unreadable);
	assert_true(!backlog[1].leased && backlog[1].unreadable);
	world_tear_down(&w);
}

static void complete(struct world *w)
{
	struct state_checkpoint cp = {.index = 5, .complete = true};
	struct state_commit c = {.route = w->route, .checkpoint = &cp};

	OK(w, state_commit(w->st, &c, &w->err));
}

static bool is_complete(struct world *w)
{
	struct state_checkpoint cp;

	OK(w, state_checkpoint_load(w->st, w->route, &cp, &w->err));
	return cp.complete;
}

static void a_lease_is_kept(void **state)
{
	struct state_lease lease = {.id = "7587862a", .ttl_ms = 60000};
	struct state_lease got;
	struct world w;

	(void)state;
	world_begin(&w);
	OK(&w, state_lease_load(w.st, w.route, &got, &w.err));
	assert_string_equal(got.id, "");
	complete(&w);
	OK(&w, state_lease_save(w.st, w.route, &lease, &w.err));
	world_reopen(&w);
	OK(&w, state_lease_load(w.st, w.route, &got, &w.err));
	assert_string_equal(got.id, "7587862a");
	assert_int_equal(got.ttl_ms, 60000);
	assert_true(is_complete(&w));
	memset(lease.id, 'x', sizeof lease.id - 1);
	OK(&w, state_lease_save(w.st, w.route, &lease, &w.err));
	OK(&w, state_lease_load(w.st, w.route, &got, &w.err));
	assert_string_equal(got.id, lease.id);
	OK(&w, state_lease_load(w.st, w.route + 1, &got, &w.err));
	assert_string_equal(got.id, "");
	world_tear_down(&w);
}

/* Another target has no such lease. */
static void it_goes_with_the_ledger(void **state)
{
	struct state_fingerprint fp = {
	    .name = "main", .stores = "other", .filters = ""};
	struct state_lease lease = {.id = "1", .ttl_ms = 5000};
	enum state_match match;
	struct world w;

	(void)state;
	world_begin(&w);
	OK(&w, state_lease_save(w.st, w.route, &lease, &w.err));
	OK(&w, state_route_open(w.st, &fp, &w.route, &match, &w.err));
	assert_int_equal(match, STATE_ROUTE_STORES);
	OK(&w, state_lease_load(w.st, w.route, &lease, &w.err));
	assert_string_equal(lease.id, "");
	world_close(&w);
	/* Nothing of it is left (or this fails). */
	world_sql(w.path, "CREATE TABLE rows(n CHECK(n = 0));"
			  "INSERT INTO rows SELECT count(*) FROM lease");
	world_tear_down(&w);
}

static void damage_is_seen(void **state)
{
	static const char *const damages[] = {"UPDATE lease SET name = '2'",
					      "UPDATE lease SET ttl_ms = 1",
					      "UPDATE lease SET sum = sum + 1"};
	struct state_lease lease = {.id = "1", .ttl_ms = 5000}, got;
	struct state_row row = leased_row("/a", 5);
	struct slice key = slice_str("/a");
	struct world w;

	(void)state;
	for (size_t i = 0; i < KV_COUNT(damages); i++) {
		world_begin(&w);
		OK(&w, state_lease_save(w.st, w.route, &lease, &w.err));
		world_close(&w);
		world_sql(w.path, damages[i]);
		world_open(&w);
		FAILS(&w, KV_BROKEN,
		      state_lease_load(w.st, w.route, &got, &w.err));
		world_tear_down(&w);
	}
	world_begin(&w);
	world_put(&w, &row, 1);
	world_close(&w);
	world_sql(w.path, "UPDATE ledger SET leased = 0");
	world_open(&w);
	FAILS(&w, KV_BROKEN,
	      state_ledger_get(w.st, w.route, &key, 1, &row, &w.err));
	world_tear_down(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(rows_say_that_they_are_leased),
	    cmocka_unit_test(intents_say_it_too),
	    cmocka_unit_test(changes_say_it),
	    cmocka_unit_test(a_lease_is_kept),
	    cmocka_unit_test(it_goes_with_the_ledger),
	    cmocka_unit_test(damage_is_seen),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

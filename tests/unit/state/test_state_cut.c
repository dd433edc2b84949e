/* test_state_cut.c: what the state keeps of routes that were cut over, and of
 * keys that a cutover leaves alone. */
#include "tests/unit/state/test_state_world.h"

static struct state_cut only_cut(struct world *w)
{
	struct state_cut *cuts, none = {.name = "", .discard = ""};
	size_t n;

	OK(w, state_cuts_load(w->st, &w->arena, &cuts, &n, &w->err));
	assert_in_range(n, 0, 1);
	return n == 0 ? none : cuts[0];
}

static bool has_route(struct world *w, const char *name)
{
	struct state_summary *routes;
	size_t n;

	OK(w, state_summaries(w->st, &w->arena, &routes, &n, &w->err));
	for (size_t i = 0; i < n; i++) {
		if (strcmp(routes[i].name, name) == 0) {
			return true;
		}
	}
	return false;
}

static void a_cut_route_stays_cut(void **state)
{
	struct state_cut cut = {.name = "app", .discard = "main"}, found;
	struct state_orders paused = {.paused_ms = 5};
	struct world w;

	(void)state;
	world_begin(&w);
	OK(&w, state_orders_save(w.st, "main", &paused, &w.err));
	OK(&w, state_cut_save(w.st, &cut, NULL, &w.err));
	world_reopen(&w);
	found = only_cut(&w);
	assert_string_equal(found.discard, "main");
	assert_int_equal(found.cut_ms, 0);
	assert_true(has_route(&w, "main"));

	/* The switch. The half-made route would go with `forget`. */
	cut = (struct state_cut){.name = "app",
				 .discard = "",
				 .cut_ms = 7,
				 .finished_ms = 8,
				 .source_index = 9};
	OK(&w, state_cut_save(w.st, &cut, "main", &w.err));
	OK(&w, state_cut_sweep(w.st, &w.err));
	world_reopen(&w);
	found = only_cut(&w);
	assert_string_equal(found.name, "app");
	assert_string_equal(found.discard, "");
	assert_int_equal(found.cut_ms, 7);
	assert_int_equal(found.finished_ms, 8);
	assert_int_equal(found.source_index, 9);
	assert_false(has_route(&w, "main"));
	OK(&w, state_orders_load(w.st, "main", &paused, &w.err));
	assert_int_equal(paused.paused_ms, 0);
	/* Nothing is there to forget. */
	OK(&w, state_cut_save(w.st, &cut, "main", &w.err));

	world_close(&w);
	world_sql(w.path, "UPDATE cut SET finished_ms = 0");
	world_open(&w);
	arena_reset(&w.arena);
	{
		struct state_cut *cuts;
		size_t n;

		assert_int_equal(
		    state_cuts_load(w.st, &w.arena, &cuts, &n, &w.err),
		    KV_BROKEN);
		kv_err_clear(&w.err);
	}
	cut.cut_ms = 0;
	OK(&w, state_cut_save(w.st, &cut, NULL, &w.err));
	assert_string_equal(only_cut(&w).name, "");
	world_tear_down(&w);
}

static void a_switch_back_is_remembered(void **state)
{
	static const char *const damage[] = {"generation = 1", "back = 0",
					     "waiting = 0", "stores = 'x'"};
	struct state_cut cut = {.name = "app",
				.discard = "",
				.generation = 11,
				.back = true,
				.waiting = true,
				.stores = "both"};
	struct state_cut found, *cuts;
	struct world w;
	size_t n;

	(void)state;
	world_begin(&w);
	OK(&w, state_cut_save(w.st, &cut, NULL, &w.err));
	OK(&w, state_cut_discard(w.st, "app", "main", NULL, &w.err));
	world_reopen(&w);
	found = only_cut(&w);
	assert_string_equal(found.discard, "main");
	assert_int_equal(found.generation, 11);
	assert_true(found.back && found.waiting);
	assert_string_equal(found.stores, "both");
	for (size_t i = 0; i < KV_COUNT(damage); i++) {
		char sql[64];

		OK(&w, state_cut_save(w.st, &cut, NULL, &w.err));
		world_close(&w);
		(void)snprintf(sql, sizeof sql, "UPDATE cut SET %s", damage[i]);
		world_sql(w.path, sql);
		world_open(&w);
		assert_int_equal(
		    state_cuts_load(w.st, &w.arena, &cuts, &n, &w.err),
		    KV_BROKEN);
		kv_err_clear(&w.err);
	}
	world_tear_down(&w);
}

static void keys_left_alone_do_not_count(void **state)
{
	struct state_row row = {.key = slice_str("/a"),
				.kind = STATE_ROW_LEFT,
				.source_index = 3,
				.hash = kv_hash(slice_str("v"))},
			 found;
	struct state_commit c = {.rows = &row, .n_rows = 1};
	struct state_list_counts counts;
	struct world w;

	(void)state;
	world_begin(&w);
	c.route = w.route;
	OK(&w, state_commit(w.st, &c, &w.err));
	world_reopen(&w);
	OK(&w, state_ledger_get(w.st, w.route, &row.key, 1, &found, &w.err));
	assert_int_equal(found.kind, STATE_ROW_LEFT);
	assert_true(kv_hash_eq(&found.hash, &row.hash));
	OK(&w, state_count_lists(w.st, w.route, &counts, &w.err));
	assert_int_equal(counts.keys, 0);
	assert_int_equal(counts.yielded, 0);
	row.kind = STATE_ROW_NONE;
	OK(&w, state_commit(w.st, &c, &w.err));
	world_tear_down(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_cut_route_stays_cut),
	    cmocka_unit_test(a_switch_back_is_remembered),
	    cmocka_unit_test(keys_left_alone_do_not_count),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

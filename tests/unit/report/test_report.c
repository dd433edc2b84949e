/* test_report.c: what the command line and the HTTP endpoint tell of the state
 * file: a route's status, pages of the lists, one key explained. */
#include "tests/unit/state/test_state_world.h"

#include "agent/report/report.h"

static const char *text(const json_t *object, const char *name)
{
	return json_string_value(json_object_get(object, name));
}

/* ---- lists ---- */

/* Keys that stand in no JSON text or URL as they are. */
static const struct slice keys[] = {
    {(const uint8_t *)"/%41", 4},	   {(const uint8_t *)"/a", 2},
    {(const uint8_t *)"/a\0b", 4},	   {(const uint8_t *)"/a/b c?&+#", 10},
    {(const uint8_t *)"/\xc3\xa4", 3},	   {(const uint8_t *)"/\xff\xfe", 3},
    {(const uint8_t *)"/\xff\xff\xff", 4},
};

static void fill_lists(struct world *w)
{
	struct state_quarantined q[KV_COUNT(keys)] = {0};
	struct state_conflict x[KV_COUNT(keys)] = {0};
	struct state_held h[KV_COUNT(keys)] = {0};
	struct state_commit c = {.route = w->route,
				 .quarantine = q,
				 .n_quarantine = KV_COUNT(q),
				 .conflicts = x,
				 .n_conflicts = KV_COUNT(x),
				 .hold = h,
				 .n_hold = KV_COUNT(h),
				 .foreign = keys,
				 .n_foreign = KV_COUNT(keys)};

	for (size_t i = 0; i < KV_COUNT(keys); i++) {
		q[i].key = x[i].key = h[i].key = keys[i];
		q[i].reason = "too large";
		q[i].source_index = i + 1;
		x[i].decision = "source wins";
		x[i].has_source = true;
	}
	OK(w, state_commit(w->st, &c, &w->err));
}

/* Reads a list in pages of `limit`: each key must come once, in order. */
static void read_pages(struct world *w, const char *list, size_t limit)
{
	struct report_page p = {
	    .name = "main", .route = w->route, .list = list, .limit = limit};
	json_t *page = NULL, *entry;
	size_t seen = 0, i;

	do {
		json_t *before = page;

		OK(w, report_list(w->st, &p, &page, &w->err));
		json_decref(before);
		json_array_foreach(json_object_get(page, "entries"), i, entry)
		{
			assert_true(seen < KV_COUNT(keys));
			assert_string_equal(text(entry, "route"), "main");
			assert_true(slice_eq(
			    json_get_key(entry, "key", &w->arena), keys[seen]));
			seen++;
		}
		p.after = text(page, "next");
		assert_true(p.after == NULL ||
			    p.after[strspn(p.after, "abcdefghijklmnopqrstuvwxyz"
						    "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
						    "0123456789-_")] == '\0');
	} while (p.after != NULL);
	assert_int_equal(seen, KV_COUNT(keys));
	json_decref(page);
}

static void test_lists(void **state)
{
	static const char *const lists[] = {"conflicts", "quarantine",
					    "foreign", "held"};
	struct world w;

	(void)state;
	world_begin(&w);
	fill_lists(&w);
	for (size_t i = 0; i < KV_COUNT(lists); i++) {
		assert_true(report_has_list(lists[i]));
		for (size_t n = 1; n <= KV_COUNT(keys) + 1; n++) {
			read_pages(&w, lists[i], n);
		}
	}
	assert_false(report_has_list("keys"));
	world_tear_down(&w);
}

static void test_wrong_cursor(void **state)
{
	static const char *const wrong[] = {"-1", "x", "1x", "", " 1"};
	struct report_page p = {.name = "main", .limit = 2};
	struct world w;
	json_t *page;

	(void)state;
	world_begin(&w);
	fill_lists(&w);
	p.route = w.route;
	for (size_t i = 0; i < KV_COUNT(wrong); i++) {
		p.list = "conflicts";
		p.after = wrong[i];
		FAILS(&w, KV_BAD_ARGUMENT,
		      report_list(w.st, &p, &page, &w.err));
		assert_null(page);
	}
	p.list = "foreign";
	p.after = "L2E.";
	FAILS(&w, KV_BAD_ARGUMENT, report_list(w.st, &p, &page, &w.err));
	p.after = "L2E_Q"; /* no text of bytes has this length */
	FAILS(&w, KV_BAD_ARGUMENT, report_list(w.st, &p, &page, &w.err));
	world_tear_down(&w);
}

/* ---- one key ---- */

static void explains(struct world *w, const char *key,
		     enum report_filter filter, const char *says)
{
	struct report_key k = {.name = "main",
			       .route = w->route,
			       .key = slice_str(key),
			       .filter = filter};
	json_t *known;

	OK(w, report_key(w->st, &k, &known, &w->err));
	if (strstr(text(known, "explanation"), says) == NULL) {
		fail_msg("%s: '%s', expected '%s'", key,
			 text(known, "explanation"), says);
	}
	json_decref(known);
}

static void test_key(void **state)
{
	struct state_row rows[] = {
	    world_row("/differs", STATE_ROW_OWNED, 3),
	    world_row("/gone", STATE_ROW_GONE, 3),
	    world_row("/left", STATE_ROW_YIELDED, 4),
	    world_row("/ours", STATE_ROW_OWNED, 5),
	    world_row("/stale", STATE_ROW_STALE, 6),
	    world_row("/waits", STATE_ROW_OWNED, 7),
	    world_row("/yields", STATE_ROW_YIELDED, 8),
	};
	struct state_deleted deleted = {.key = slice_str("/deleted"),
					.why = "reported by the source"};
	struct state_quarantined q = {.key = slice_str("/large"),
				      .reason = "too large"};
	struct state_held held = {.key = slice_str("/waits")};
	struct slice foreign = slice_str("/theirs");
	struct state_commit c = {.rows = rows,
				 .n_rows = KV_COUNT(rows),
				 .deleted = &deleted,
				 .n_deleted = 1,
				 .quarantine = &q,
				 .n_quarantine = 1,
				 .hold = &held,
				 .n_hold = 1,
				 .foreign = &foreign,
				 .n_foreign = 1};
	struct state_difference differs = {.key = slice_str("/differs"),
					   .kind = STATE_CHANGED};
	struct state_verified part = {.found = &differs, .n = 1};
	struct state_checkpoint compared = {.complete = true};
	struct state_verify v = {0};
	struct world w;

	(void)state;
	rows[2].hash = (struct kv_hash){0};
	world_begin(&w);
	c.route = w.route;
	OK(&w, state_commit(w.st, &c, &w.err));
	OK(&w, state_verify_save(w.st, w.route, &part, &v, &w.err));
	explains(&w, "/differs", REPORT_NO_FILTER, "changed at the target");
	explains(&w, "/deleted", REPORT_NO_FILTER, "deleted at the target");
	explains(&w, "/gone", REPORT_NO_FILTER, "deleted at the source, and");
	explains(&w, "/large", REPORT_NO_FILTER, "cannot be copied");
	explains(&w, "/left", REPORT_NO_FILTER, "another route writes it");
	explains(&w, "/ours", REPORT_INCLUDED, "mirrored");
	explains(&w, "/ours", REPORT_EXCLUDED, "include or exclude");
	explains(&w, "/stale", REPORT_NO_FILTER, "has yet to be compared");
	explains(&w, "/theirs", REPORT_NO_FILTER, "only the target has it");
	explains(&w, "/waits", REPORT_NO_FILTER, "held until you release it");
	explains(&w, "/yields", REPORT_NO_FILTER, "the target differs");
	explains(&w, "/none", REPORT_NO_FILTER, "not known");
	c = (struct state_commit){.route = w.route, .checkpoint = &compared};
	OK(&w, state_commit(w.st, &c, &w.err));
	explains(&w, "/stale", REPORT_NO_FILTER, "because of delete: never");
	world_tear_down(&w);
}

static void row_is_shown_as(struct world *w, struct state_row row,
			    const char *ledger, json_int_t version)
{
	struct report_key k = {
	    .name = "main", .route = w->route, .key = slice_str("/a")};
	json_t *known, *shown;

	row.key = k.key;
	world_put(w, &row, 1);
	OK(w, report_key(w->st, &k, &known, &w->err));
	shown = json_object_get(known, "row");
	assert_string_equal(text(known, "ledger"), ledger);
	assert_int_equal(json_integer_value(json_object_get(shown, "version")),
			 version);
	assert_null(json_object_get(shown, "version_b"));
	json_decref(known);
}

/* Scripts know only the base kinds. */
static void test_key_with_special_row(void **state KV_UNUSED)
{
	struct state_row overridden = {.kind = STATE_ROW_OVERRIDDEN};
	struct state_row claim = {.kind = STATE_ROW_CLAIM};
	struct state_row revived = {.kind = STATE_ROW_REVIVED,
				    .revived_index = 9};
	struct world w;

	world_begin(&w);
	row_is_shown_as(&w, overridden, "yielded", 0);
	row_is_shown_as(&w, claim, "stale", 0);
	row_is_shown_as(&w, revived, "stale", 9);
	world_tear_down(&w);
}

/* ---- a file ---- */

static const struct store_registry no_backends;

static void test_file(void **state)
{
	struct state_row row = world_row("/a", STATE_ROW_OWNED, 5);
	struct state_orders orders = {
	    .paused_ms = 1, .until_ms = 2, .reconcile_ms = 3};
	struct report_file f;
	struct world w;
	json_t *route;

	(void)state;
	world_begin(&w);
	world_put(&w, &row, 1);
	OK(&w, state_orders_save(w.st, "main", &orders, &w.err));
	world_close(&w);
	OK(&w, report_file_open(&f, &no_backends, w.path, &w.err));
	assert_int_equal(f.n, 1);
	OK(&w, report_saved(&f, &f.routes[0], false, &route, &w.err));
	assert_string_equal(text(route, "name"), "main");
	assert_string_equal(text(route, "phase"), "STOPPED");
	assert_int_equal(json_integer_value(json_object_get(route, "keys")), 1);
	/* Known to a running agent only. */
	assert_true(json_is_null(json_object_get(route, "written")));
	/* The pause has ended, and the order waits for an agent. */
	assert_true(json_is_null(json_object_get(route, "paused")));
	assert_string_equal(text(json_object_get(route, "command"), "name"),
			    "reconcile");
	json_decref(route);
	OK(&w, report_saved(&f, &f.routes[0], true, &route, &w.err));
	assert_string_equal(text(route, "phase"), "UNCONFIGURED");
	json_decref(route);
	report_file_close(&f);
	(void)strcat(w.path, "x");
	FAILS(&w, KV_KEY_NOT_FOUND,
	      report_file_open(&f, &no_backends, w.path, &w.err));
	world_tear_down(&w);
}

/* A switch drops a ledger while `status` is reading the file. */
static void test_dropped_meanwhile(void **state KV_UNUSED)
{
	struct report_file f;
	struct world w;
	json_t *route;

	world_begin(&w);
	OK(&w, report_file_open(&f, &no_backends, w.path, &w.err));
	OK(&w, state_cut_discard(w.st, "other", "", "main", &w.err));
	OK(&w, state_cut_sweep(w.st, &w.err));
	OK(&w, report_saved(&f, &f.routes[0], false, &route, &w.err));
	assert_string_equal(text(route, "name"), "main");
	json_decref(route);
	report_file_close(&f);
	world_tear_down(&w);
}

/* An agent has the file open. What one before it has saved is not its phase. */
static void test_running(void **state)
{
	static const struct {
		uint64_t wall_ms;
		const char *phase;
	} rows[] = {{1, "INIT"}, {UINT64_MAX >> 1, "FOLLOWING"}};
	struct world w;

	(void)state;
	world_begin(&w);
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		struct state_live live = {.phase = "FOLLOWING",
					  .wall_ms = rows[i].wall_ms};
		struct report_file f;
		json_t *route;

		OK(&w, state_live_save(w.st, w.route, &live, &w.err));
		OK(&w, report_file_open(&f, &no_backends, w.path, &w.err));
		OK(&w, report_saved(&f, &f.routes[0], false, &route, &w.err));
		assert_string_equal(text(route, "phase"), rows[i].phase);
		json_decref(route);
		report_file_close(&f);
	}
	world_tear_down(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_lists),
	    cmocka_unit_test(test_wrong_cursor),
	    cmocka_unit_test(test_key),
	    cmocka_unit_test(test_key_with_special_row),
	    cmocka_unit_test(test_file),
	    cmocka_unit_test(test_running),
	    cmocka_unit_test(test_dropped_meanwhile),
	};

	json_use_kv_malloc();
	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* test_state_verify.c: how far a comparison of both stores is, and the list of
 * what differs. */
#include "tests/unit/state/test_state_world.h"

/* Saves that the keys behind `after` up to `upto` were compared, and that those
 * in `found`, of one letter each, differ. */
static void compare(struct world *w, struct state_verify *v, const char *after,
		    const char *upto, const char *found)
{
	static const enum state_difference_kind kinds[] = {
	    STATE_MISSING, STATE_EXTRA, STATE_CHANGED};
	struct state_difference rows[8] = {{.wall_ms = 7}};
	struct state_verified part = {.after = slice_str(after),
				      .upto = slice_str(upto),
				      .found = rows,
				      .n = strlen(found)};

	for (size_t i = 0; i < part.n; i++) {
		rows[i].key = slice_of(&found[i], 1);
		rows[i].kind = kinds[(size_t)(found[i] - 'a') % 3];
	}
	v->place = part.upto;
	OK(w, state_verify_save(w->st, w->route, &part, v, &w->err));
}

/* What is listed, and how many there are of each kind. */
static void expect(struct world *w, const char *keys, uint64_t missing,
		   uint64_t extra, uint64_t changed)
{
	struct state_difference *rows;
	struct state_verify v;
	char text[16] = "";
	size_t n;

	OK(w, state_difference_page(w->st, w->route, slice_of(NULL, 0), 100,
				    &w->arena, &rows, &n, &w->err));
	for (size_t i = 0; i < n; i++) {
		text[i] = (char)rows[i].key.p[0];
	}
	assert_string_equal(text, keys);
	OK(w, state_verify_load(w->st, w->route, &w->arena, &v, &w->err));
	assert_int_equal(v.n[STATE_MISSING], missing);
	assert_int_equal(v.n[STATE_EXTRA], extra);
	assert_int_equal(v.n[STATE_CHANGED], changed);
}

static void the_list_has_the_latest_of_each_key(void **state)
{
	struct state_verify v = {.began_ms = 5, .keys = 9};
	struct world w;

	(void)state;
	world_begin(&w);
	expect(&w, "", 0, 0, 0);
	compare(&w, &v, "", "c", "ac");
	compare(&w, &v, "c", "", "dex");
	expect(&w, "acdex", 2, 1, 2);
	/* The next one: `c` is the last key of its first part. */
	compare(&w, &v, "", "c", "b");
	expect(&w, "bdex", 1, 2, 1);
	world_reopen(&w);
	OK(&w, state_verify_load(w.st, w.route, &w.arena, &v, &w.err));
	assert_int_equal(v.began_ms, 5);
	assert_int_equal(v.keys, 9);
	assert_true(slice_eq(v.place, slice_str("c")));
	compare(&w, &v, "c", "d", "d");
	compare(&w, &v, "d", "", "");
	expect(&w, "bd", 1, 1, 0);
	/* Without a part the list stays. */
	v = (struct state_verify){.ended_ms = 8};
	OK(&w, state_verify_save(w.st, w.route, NULL, &v, &w.err));
	world_tear_down(&w);
}

/* The route gets other stores: it begins without all that. */
static void it_belongs_to_the_stores(void **state)
{
	struct state_verify v = {.began_ms = 5};
	struct world w;

	(void)state;
	world_begin(&w);
	compare(&w, &v, "", "", "abc");
	assert_int_equal(world_route(&w, "c>d", ""), STATE_ROUTE_STORES);
	expect(&w, "", 0, 0, 0);
	world_close(&w);
	world_sql(w.path, "CREATE TABLE t(n CHECK(n = 0));"
			  "INSERT INTO t SELECT count(*) FROM difference;"
			  "INSERT INTO t SELECT count(*) FROM verify");
	world_tear_down(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_list_has_the_latest_of_each_key),
	    cmocka_unit_test(it_belongs_to_the_stores),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

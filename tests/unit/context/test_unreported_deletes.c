/* test_unreported_deletes.c: keys that a watch may never show: when they are
 * due, what settles them, and that their number and memory are bounded. And
 * what a route of a pair knows of keys by hash. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "agent/route/env_life.h"
#include "agent/write/apply/open_writes.h"
#include "agent/write/shared.h"
#include "tests/lib/sweep.h"

static void add(struct unreported_deletes *u, const char *key, uint64_t index)
{
	char target[40];

	(void)snprintf(target, sizeof target, "/t%s", key);
	unreported_add(u, slice_str(target), slice_str(key), index);
}

static void test_due(void **state)
{
	struct unreported_deletes u;
	const struct unreported_key *k;

	(void)state;
	sweep_begin();
	unreported_init(&u);
	assert_null(unreported_due(&u, UINT64_MAX));
	add(&u, "/a", 7);
	add(&u, "/b", 5);
	assert_null(unreported_due(&u, 4));
	k = unreported_due(&u, 5);
	assert_non_null(k);
	assert_true(slice_eq(k->source_key, slice_str("/b")));
	assert_true(slice_eq(k->key, slice_str("/t/b")));
	unreported_drop(&u, unreported_due(&u, 5));
	assert_null(unreported_due(&u, 6));
	assert_non_null(unreported_due(&u, 7));
	assert_int_equal(u.keys.n, 1);
	unreported_clear(&u);
	assert_null(unreported_due(&u, UINT64_MAX));
	unreported_clear(&u);
	sweep_end();
}

static void test_seen(void **state)
{
	struct unreported_deletes u;

	(void)state;
	sweep_begin();
	unreported_init(&u);
	unreported_note_change(&u, slice_str("/a"), 9);
	add(&u, "/a", 7);
	unreported_note_change(&u, slice_str("/b"), 9);
	unreported_note_change(&u, slice_str("/a"),
			       6); /* what was before our write */
	assert_non_null(unreported_due(&u, 7));
	add(&u, "/a", 9); /* once more */
	assert_int_equal(u.keys.n, 1);
	assert_null(unreported_due(&u, 8));
	unreported_note_change(&u, slice_str("/a"), 8);
	assert_non_null(unreported_due(&u, 9));
	unreported_note_change(&u, slice_str("/a"), 9);
	assert_null(unreported_due(&u, UINT64_MAX));
	assert_int_equal(u.keys.n, 0);
	unreported_clear(&u);
	sweep_end();
}

static void test_bounded(void **state)
{
	struct unreported_deletes u;
	char key[32];

	(void)state;
	sweep_begin();
	unreported_init(&u);
	for (unsigned i = 0; i < UNREPORTED_MAX; i++) {
		(void)snprintf(key, sizeof key, "/%u", i);
		add(&u, key, i);
	}
	assert_int_equal(u.keys.n, UNREPORTED_MAX);
	assert_false(u.lost);
	add(&u, "/one more", 1);
	assert_true(u.lost);
	assert_int_equal(u.keys.n, 0);
	add(&u, "/not before it is cleared", 1);
	assert_int_equal(u.keys.n, 0);
	unreported_clear(&u);
	assert_false(u.lost);
	add(&u, "/a", 1);
	assert_int_equal(u.keys.n, 1);
	unreported_clear(&u);
	sweep_end();
}

/* What came before a state that was read is past; a delete that led to an
 * absence is still to come. */
static void test_past(void **state)
{
	static struct route_env env;
	struct slice a = slice_str("/a"), b = slice_str("/b");

	(void)state;
	unreported_init(&env.unreported);
	assert_false(env_is_overtaken(&env, a, 1, false));
	env_overtaken_add(&env, a, 10, false);
	env_overtaken_add(&env, b, 10, true);
	assert_true(env_is_overtaken(&env, a, 9, false));
	assert_true(env_is_overtaken(&env, a, 9, true));
	assert_false(env_is_overtaken(&env, a, 10, false));
	assert_true(env_is_overtaken(&env, b, 9, false));
	assert_false(env_is_overtaken(&env, b, 9, true));
	/* Those that the stream has gone past are forgotten. */
	for (env.pos.reached = 10; env.pos.reached < 1000; env.pos.reached++) {
		env_overtaken_add(
		    &env, slice_of(&env.pos.reached, sizeof env.pos.reached),
		    env.pos.reached + 1, false);
	}
	assert_true(env.open.overtaken.cap <= 64);
	env_clear(&env);
}

/* A job of the worker may still use the list when a reload replaces the routes.
 */
static void test_others_outlive_a_reload(void **state KV_UNUSED)
{
	static struct route_env env, next;
	struct shared_other *other = kv_calloc(1, sizeof *other);
	struct arena texts = {0}, job = {0};
	struct state_others others;

	next.route = 2;
	*other = (struct shared_other){
	    .env = &next, .name = "next", .cut = slice_str("/app")};
	shared_keep_texts(other, 1, &texts);
	shared_link(&env, other, 1, 0, texts);
	shared_others(&env, &job, &others);
	shared_leave(&env);
	assert_int_equal(others.n, 1);
	assert_true(slice_eq(others.list[0].cut, slice_str("/app")));
	arena_free(&job);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_due),
	    cmocka_unit_test(test_seen),
	    cmocka_unit_test(test_bounded),
	    cmocka_unit_test(test_past),
	    cmocka_unit_test(test_others_outlive_a_reload),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

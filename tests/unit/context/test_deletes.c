/* test_deletes.c: what agent/context/deletes.h asks the fuse, and what it
 * remembers between two questions. test_fuse.c has the rules of the fuse. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/context/deletes.h"
#include "agent/context/position.h"
#include "agent/rules/fuse.h"

#define NOW_MS UINT64_C(1700000000000)

static uint64_t wall_ms(struct sched *s KV_UNUSED)
{
	return NOW_MS;
}

/* A route with the default `max_delete` that has mirrored so many keys. */
static struct route_env *mirrored(uint64_t keys)
{
	static const struct sched_ops clock = {.wall_ms = wall_ms};
	static struct sched sched = {&clock};
	static struct conf_route conf;
	static struct route_env env;

	conf = (struct conf_route){.max_delete.kind = CONF_FUSE_DEFAULT};
	memset(&env, 0, sizeof env);
	env.sched = &sched;
	env.conf = &conf;
	env.lists.keys = keys;
	delete_loaded(&env);
	return &env;
}

/* What becomes of a key that the latest list or scan lacks? */
static enum delete_verdict judge_missing(struct route_env *env)
{
	return delete_judge(env, delete_why_of(env, true, true, false), NULL,
			    true);
}

static bool scan_lacks(struct route_env *env, uint64_t missing)
{
	struct delete_load load = {.ours = missing, .keys = env->lists.keys};
	char reason[KV_ERR_TEXT_MAX];

	return delete_judge_scan(env, &load, reason, sizeof reason);
}

static void an_emptied_source_holds_however_small(void **state KV_UNUSED)
{
	for (uint64_t keys = 1; keys <= 12; keys++) {
		struct route_env *env = mirrored(keys);

		delete_judge_list(env, keys);
		assert_int_equal(judge_missing(env), DELETE_HOLD);

		env = mirrored(keys + 1);
		delete_judge_list(env, keys);
		assert_int_equal(judge_missing(env), DELETE_GO);

		/* The last key is one that the target has won. */
		env = mirrored(keys + 1);
		env->lists.yielded = 1;
		delete_judge_list(env, keys);
		assert_int_equal(judge_missing(env), DELETE_HOLD);
	}
}

static void a_list_does_not_reset_the_fuse_of_a_scan(void **state KV_UNUSED)
{
	struct route_env *env = mirrored(200);

	delete_reconcile_begins(env);
	assert_true(scan_lacks(env, 100));
	delete_judge_list(env, 1);
	assert_int_equal(judge_missing(env), DELETE_HOLD);

	delete_reconcile_ends(env);
	delete_judge_list(env, 1);
	assert_int_equal(judge_missing(env), DELETE_GO);
}

static void a_scan_does_not_reset_the_fuse_of_a_list(void **state KV_UNUSED)
{
	struct route_env *env = mirrored(200);

	delete_reconcile_begins(env);
	assert_false(scan_lacks(env, 1));
	delete_judge_list(env, 100);
	assert_true(scan_lacks(env, 1));
	assert_int_equal(judge_missing(env), DELETE_HOLD);
}

static void keys_found_absent_one_by_one_trip_the_fuse(void **state KV_UNUSED)
{
	struct route_env *env = mirrored(100);

	for (int i = 0; i < 50; i++) {
		assert_int_equal(delete_judge(env, DELETE_FOUND, NULL, true),
				 DELETE_GO);
	}
	assert_int_equal(delete_judge(env, DELETE_FOUND, NULL, true),
			 DELETE_HOLD);
}

static void a_key_found_absent_waits_with_the_others(void **state KV_UNUSED)
{
	struct route_env *env = mirrored(100);

	env->lists.held = 1;
	assert_int_equal(delete_judge(env, DELETE_FOUND, NULL, true),
			 DELETE_HOLD);
	assert_int_equal(delete_judge(env, DELETE_REPORTED, NULL, true),
			 DELETE_GO);
}

static void only_unattended_deletes_count_for_the_hour(void **state KV_UNUSED)
{
	struct route_env *env = mirrored(100);

	delete_count(env, DELETE_ABSENT, true);
	delete_count(env, DELETE_RELEASED, true);
	env->rejoins = true;
	delete_count(env, DELETE_ABSENT, true);
	assert_int_equal(fuse_recent(position_edit_fuse(env), NOW_MS), 1);
}

static void deletes_count_before_they_are_saved(void **state KV_UNUSED)
{
	struct route_env *env = mirrored(200);

	delete_judge_list(env, 45);
	for (int i = 0; i < 45; i++) {
		delete_count(env, DELETE_ABSENT, true);
	}
	delete_judge_list(env, 45);
	assert_int_equal(judge_missing(env), DELETE_HOLD);
}

static void carry_out(struct route_env *env, enum delete_why why, uint64_t n)
{
	struct state_list_counts counts = env->lists;

	for (uint64_t i = 0; i < n; i++) {
		delete_count(env, why, true);
	}
	counts.keys -= n;
	counts.held -= why == DELETE_RELEASED ? n : 0;
	env_take_counts(env, &counts);
}

static void a_release_does_not_excuse_other_deletes(void **state KV_UNUSED)
{
	struct route_env *env = mirrored(300);

	env->lists.held = 100; /* for more than an hour */
	delete_judge_list(env, 45);
	carry_out(env, DELETE_ABSENT, 45);
	carry_out(env, DELETE_RELEASED, 100);
	delete_judge_list(env, 45);
	assert_int_equal(judge_missing(env), DELETE_HOLD);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(an_emptied_source_holds_however_small),
	    cmocka_unit_test(a_list_does_not_reset_the_fuse_of_a_scan),
	    cmocka_unit_test(a_scan_does_not_reset_the_fuse_of_a_list),
	    cmocka_unit_test(keys_found_absent_one_by_one_trip_the_fuse),
	    cmocka_unit_test(a_key_found_absent_waits_with_the_others),
	    cmocka_unit_test(a_release_does_not_excuse_other_deletes),
	    cmocka_unit_test(deletes_count_before_they_are_saved),
	    cmocka_unit_test(only_unattended_deletes_count_for_the_hour),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* test_position.c: a route's checkpoint moves back only by a load or a reset.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/context/position.h"
#include "store/store_ops.h"

#define RUN 1

static const struct state_checkpoint saved = {
    .index = 50, .complete = true, .source_index = 60, .target_index = 70};
static struct store target;
static struct route_env env;

static int load(void **state KV_UNUSED)
{
	memset(&env, 0, sizeof env);
	target.caps.local_indexes = false;
	env.target = &target;
	unreported_init(&env.unreported);
	position_load(&env, &saved);
	return 0;
}

static void expect_indexes(uint64_t copied, uint64_t of_source,
			   uint64_t of_target)
{
	assert_int_equal(env.pos.cp.index, copied);
	assert_int_equal(env.pos.cp.source_index, of_source);
	assert_int_equal(env.pos.cp.target_index, of_target);
}

static bool aborts(void (*operation)(struct route_env *e))
{
	int status;
	pid_t pid = fork();

	assert_true(pid >= 0);
	if (pid == 0) {
		(void)signal(SIGABRT, SIG_DFL);
		(void)close(STDERR_FILENO);
		operation(&env);
		_exit(0);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	return WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT;
}

static void advance_to_55(struct route_env *e)
{
	position_advance(e, 55, RUN, true, false);
}

static void reconcile_to_55(struct route_env *e)
{
	position_reconciled(e, 55, true, RUN);
}

static void lower_indexes_are_ignored(void **state KV_UNUSED)
{
	position_advance(&env, 5, RUN, true, false);
	position_reconciled(&env, 5, true, RUN);
	position_saw_source(&env, 5);
	position_saw_target(&env, 5);
	expect_indexes(50, 60, 70);
}

static void parked_keys_delay_the_checkpoint(void **state KV_UNUSED)
{
	position_advance(&env, 58, RUN, true, true);
	expect_indexes(50, 60, 70);
	advance_to_55(&env);
	expect_indexes(58, 60, 70);
}

static void a_load_moves_back(void **state KV_UNUSED)
{
	position_advance(&env, 80, RUN, true, false);
	position_saw_source(&env, 81);
	position_saw_target(&env, 82);
	expect_indexes(80, 81, 82);
	position_load(&env, &saved);
	advance_to_55(&env);
	expect_indexes(55, 60, 70);
}

static void only_a_doubted_source_is_reset(void **state KV_UNUSED)
{
	assert_true(aborts(position_reset_source));
	env.history.source = HISTORY_DOUBTED;
	position_reset_source(&env);
	expect_indexes(0, 0, 70);
	assert_false(env.pos.cp.complete);
	position_advance(&env, 5, RUN, true, false);
	expect_indexes(5, 0, 70);
}

static void only_a_new_target_or_a_folder_is_reset(void **state KV_UNUSED)
{
	env.history.target = HISTORY_DOUBTED;
	assert_true(aborts(position_reset_target));
	env.history.target = HISTORY_REPLACED;
	assert_false(aborts(position_reset_target));
	env.history.target = HISTORY_SAME;
	target.caps.local_indexes = true;
	position_reset_target(&env);
	expect_indexes(50, 60, 0);
}

static void no_checkpoint_is_complete_for_an_old_history(void **state KV_UNUSED)
{
	assert_false(aborts(reconcile_to_55));
	env.history.source = HISTORY_REPLACED;
	assert_true(aborts(reconcile_to_55));
}

/* No operation leads to this state, so the test plants it. */
static void a_step_back_aborts(void **state KV_UNUSED)
{
	position_advance(&env, 80, RUN, true, false);
	assert_false(aborts(advance_to_55));
	env.pos.reached = 0;
	assert_true(aborts(advance_to_55));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup(lower_indexes_are_ignored, load),
	    cmocka_unit_test_setup(parked_keys_delay_the_checkpoint, load),
	    cmocka_unit_test_setup(a_load_moves_back, load),
	    cmocka_unit_test_setup(only_a_doubted_source_is_reset, load),
	    cmocka_unit_test_setup(only_a_new_target_or_a_folder_is_reset,
				   load),
	    cmocka_unit_test_setup(no_checkpoint_is_complete_for_an_old_history,
				   load),
	    cmocka_unit_test_setup(a_step_back_aborts, load),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

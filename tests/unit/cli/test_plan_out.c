/* test_plan_out.c: the lines of a dry run that wait in a temporary file. */
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/resource.h>

#include <cmocka.h>

#include "agent/cli/copy/plan_out.h"

static char printed[256];

/* Prints a plan with one delete while no file may grow beyond `room` bytes, and
 * returns the output's error. */
static int print_delete(rlim_t room)
{
	struct out out = {.f = fmemopen(printed, sizeof printed, "w")};
	struct route_plan line = {.verdict = RECONCILE_DELETE,
				  .key = slice_str("/old")};
	struct rlimit before;
	struct plan_out plan;

	assert_non_null(out.f);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
	assert_int_equal(
	    setrlimit(RLIMIT_FSIZE, &(struct rlimit){room, before.rlim_max}),
	    0);
	plan_out_init(&plan, &out, false, NULL);
	plan_out_line(&plan, &line);
	plan_out_end(&plan, false);
	plan_out_free(&plan);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
	assert_int_equal(fclose(out.f), 0);
	return out.error;
}

static void a_kept_line_is_printed(void **state KV_UNUSED)
{
	assert_int_equal(print_delete(4096), 0);
	assert_non_null(strstr(printed, "/old"));
}

static void a_line_that_does_not_fit_is_an_error(void **state KV_UNUSED)
{
	assert_int_equal(print_delete(0), EFBIG);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_kept_line_is_printed),
	    cmocka_unit_test(a_line_that_does_not_fit_is_an_error),
	};

	(void)signal(SIGXFSZ, SIG_IGN);
	return cmocka_run_group_tests(tests, NULL, NULL);
}

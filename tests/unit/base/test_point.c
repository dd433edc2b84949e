/* test_point.c: points stop, end and fail the process at the passing that was
 * asked for, and do nothing otherwise. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define KVMIRROR_POINTS
#include "store/base/point.h"

/* A child passes the point "b" three times and ends with what it counted:
 * passings, and 10 for each that had to fail. */
static pid_t pass(const char *setting)
{
	pid_t pid = fork();
	int n = 0;

	if (pid != 0) {
		assert_true(pid > 0);
		return pid;
	}
	(void)setenv("KVMIRROR_POINTS", setting, 1);
	for (int i = 0; i < 3; i++) {
		POINT("bc");
		n += POINT_FAILS("b") ? 11 : 1;
	}
	_exit(n);
}

static int ended(pid_t pid)
{
	int st = 0;

	assert_int_equal(waitpid(pid, &st, 0), pid);
	return WIFEXITED(st) ? WEXITSTATUS(st) : -WTERMSIG(st);
}

static void nothing_is_set(void **state)
{
	(void)state;
	(void)unsetenv("KVMIRROR_POINTS");
	assert_false(POINT_FAILS("b"));
	assert_int_equal(ended(pass("")), 3);
	assert_int_equal(ended(pass("a=kill,a.b=kill,bb=kill")), 3);
	assert_int_equal(ended(pass("b:4=kill")), 3);
}

static void it_fails_once(void **state)
{
	(void)state;
	assert_int_equal(ended(pass("b=fail")), 13);
	assert_int_equal(ended(pass("b:3=fail")), 13);
	assert_int_equal(ended(pass("a=kill,b:2=fail,b:3=fail")), 23);
}

static void it_is_killed(void **state)
{
	(void)state;
	assert_int_equal(ended(pass("b:3=kill")), -SIGKILL);
	assert_int_equal(ended(pass("b:3=fail,bc=kill")), -SIGKILL);
}

static void it_stands_still(void **state)
{
	pid_t pid = pass("b:2=stop");
	int st = 0;

	(void)state;
	assert_int_equal(waitpid(pid, &st, WUNTRACED), pid);
	assert_true(WIFSTOPPED(st));
	assert_int_equal(waitpid(pid, &st, WNOHANG), 0);
	assert_int_equal(kill(pid, SIGCONT), 0);
	assert_int_equal(ended(pid), 3);
}

/* A test that asks for nothing that there is must not pass by that. */
static void a_wrong_action_is_refused(void **state)
{
	(void)state;
	assert_int_equal(ended(pass("b=kil")), -SIGABRT);
	assert_int_equal(ended(pass("b")), -SIGABRT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(nothing_is_set),
	    cmocka_unit_test(it_fails_once),
	    cmocka_unit_test(it_is_killed),
	    cmocka_unit_test(it_stands_still),
	    cmocka_unit_test(a_wrong_action_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

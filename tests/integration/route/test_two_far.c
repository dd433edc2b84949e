/* test_two_far.c: two stores that mirror each other, one of them 100 ms away,
 * there and back: see two.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/lib/integration/two.h"

static void no_echo(void **state)
{
	(void)state;
	two_no_echo_far(PLACE_ETCD, PLACE_ETCD, RIGHT);
	two_no_echo_far(PLACE_ZK, PLACE_ETCD, LEFT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(no_echo),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

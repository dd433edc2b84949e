/* test_two_way_relist.c: pairs of which one side tells no deletes: see two.h.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/lib/integration/two.h"

static void zookeeper_and_etcd(void **state)
{
	(void)state;
	two_no_echo(PLACE_ZK, PLACE_ETCD, RIGHT);
	two_no_echo(PLACE_ETCD, PLACE_ZK, RIGHT);
	two_turns(PLACE_ZK, PLACE_ETCD);
}

static void consul_and_etcd(void **state)
{
	(void)state;
	two_no_echo(PLACE_CONSUL, PLACE_ETCD, RIGHT);
	two_turns(PLACE_CONSUL, PLACE_ETCD);
}

static void keys_that_go_at_once(void **state)
{
	(void)state;
	two_gone_at_once(PLACE_ETCD, PLACE_ZK);
	two_gone_at_once(PLACE_ETCD, PLACE_CONSUL);
	two_gone_at_once(PLACE_ETCD, PLACE_ETCD);
}

static void zookeeper_and_etcd_under_kills(void **state)
{
	(void)state;
	two_under_kills(PLACE_ZK, PLACE_ETCD, 8);
}

static void consul_and_etcd_under_kills(void **state)
{
	(void)state;
	two_under_kills(PLACE_CONSUL, PLACE_ETCD, 8);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(zookeeper_and_etcd),
	    cmocka_unit_test(consul_and_etcd),
	    cmocka_unit_test(keys_that_go_at_once),
	    cmocka_unit_test(zookeeper_and_etcd_under_kills),
	    cmocka_unit_test(consul_and_etcd_under_kills),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

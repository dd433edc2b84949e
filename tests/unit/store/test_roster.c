/* test_roster.c: which URIs share the verdict on their servers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/etcd/etcd.h"
#include "store/internal/member.h"
#include "tests/lib/loop.h"

static bool share_a_roster(const char *first, const char *second)
{
	const char *texts[] = {first, second};
	struct store_registry registry = {0};
	struct roster *rosters[2];
	struct test_loop loop;
	struct kv_err err;
	bool is_shared;

	test_loop_open(&loop);
	assert_int_equal(store_register(&registry, &store_etcd_ops, &err),
			 KV_OK);
	for (size_t i = 0; i < KV_COUNT(texts); i++) {
		struct uri *u;

		assert_int_equal(uri_parse(texts[i], &u, &err), KV_OK);
		rosters[i] = store_roster_of(&registry, loop.sched, u);
		assert_non_null(rosters[i]);
		uri_free(u);
	}
	is_shared = rosters[0] == rosters[1];
	roster_drop(rosters[0]);
	roster_drop(rosters[1]);
	store_registry_free(&registry);
	test_loop_close(&loop);
	return is_shared;
}

static void test_only_the_same_store_shares(void **state KV_UNUSED)
{
	assert_true(share_a_roster("etcd://a,b/app", "etcd://a,b/cfg"));
	assert_false(share_a_roster("etcd://a,b/app", "zk://a,b/app"));
	assert_false(share_a_roster("consul://a,b?dc=x", "consul://a,b?dc=y"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_only_the_same_store_shares)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

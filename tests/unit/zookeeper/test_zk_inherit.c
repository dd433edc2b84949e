/* test_zk_inherit.c: the ACL that a new znode gets from its parent. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "store/zookeeper/client/zk_inherit.h"

#define CDR (ZK_PERM_CREATE | ZK_PERM_DELETE | ZK_PERM_READ)

static const struct zk_heir with_login = {true, true};
static const struct zk_heir without_login = {false, true};
static const struct zk_heir for_application = {true, false};

/* What a znode inherits from a parent with one entry, as "SCHEME:PERMS ...".
 * A '?' at the end means that a part is hidden. */
static const char *inherit(struct zk_heir heir, const char *scheme,
			   const char *id, int32_t perms)
{
	static char text[64];
	struct zk_acl entry = {perms, slice_str(scheme), slice_str(id)};
	struct zk_attrs parent = {.acls = &entry, .n = 1}, acl;
	struct arena arena = {0};
	bool is_whole;
	size_t n = 0;

	assert_int_equal(zk_acl_inherit(&arena, scheme == NULL ? NULL : &parent,
					heir, &acl, &is_whole),
			 KV_OK);
	for (size_t i = 0; i < acl.n; i++) {
		n += (size_t)snprintf(text + n, sizeof text - n, "%.*s:%d ",
				      (int)acl.acls[i].scheme.n,
				      acl.acls[i].scheme.p, acl.acls[i].perms);
	}
	(void)snprintf(text + n, sizeof text - n, "%s", is_whole ? "" : "?");
	arena_free(&arena);
	return text;
}

static void a_sufficient_acl_is_copied(void **state KV_UNUSED)
{
	assert_string_equal(inherit(with_login, "world", "anyone", ZK_PERM_ALL),
			    "world:31 ");
	assert_string_equal(inherit(with_login, "sasl", "joe", 15), "sasl:15 ");
	assert_string_equal(inherit(without_login, "ip", "::1", ZK_PERM_READ),
			    "ip:1 ");
}

static void kvmirror_is_not_locked_out(void **state KV_UNUSED)
{
	assert_string_equal(inherit(with_login, "world", "anyone", CDR),
			    "world:13 auth:31 ");
	assert_string_equal(inherit(without_login, "ip", "::1", CDR), "ip:15 ");
	assert_string_equal(inherit(without_login, "sasl", "joe", CDR),
			    "sasl:13 ");
	assert_string_equal(inherit(for_application, "sasl", "joe", CDR),
			    "sasl:13 ");
}

static void the_login_replaces_what_is_hidden(void **state KV_UNUSED)
{
	assert_string_equal(inherit(with_login, "digest", "joe:x", ZK_PERM_ALL),
			    "auth:31 ?");
	assert_string_equal(inherit(with_login, NULL, NULL, 0), "auth:31 ?");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_sufficient_acl_is_copied),
	    cmocka_unit_test(kvmirror_is_not_locked_out),
	    cmocka_unit_test(the_login_replaces_what_is_hidden),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

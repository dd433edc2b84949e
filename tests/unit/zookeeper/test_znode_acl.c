/* test_znode_acl.c: compares ACLs in the bytes that the backend makes of them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "store/internal/znode_acl.h"
#include "store/zookeeper/client/zk_attrs.h"

static struct arena arena;

/* Each letter is a login with all rights, and `w` lets everybody read. */
static struct slice attrs_for(const char *letters, bool is_null)
{
	struct zk_acl entries[8];
	struct zk_attrs attrs = {.null = is_null, .acls = entries};
	struct slice bytes;

	for (const char *c = letters; *c != '\0'; c++) {
		struct zk_acl login = {.perms = ZK_PERM_ALL,
				       .scheme = slice_str("sasl"),
				       .id = slice_of(c, 1)};
		struct zk_acl world = {.perms = 1,
				       .scheme = slice_str("world"),
				       .id = slice_str("anyone")};

		entries[attrs.n++] = *c == 'w' ? world : login;
	}
	assert_int_equal(zk_attrs_encode(&arena, &attrs, &bytes), KV_OK);
	return bytes;
}

static void acls_are_compared_without_the_null_flag(void **state KV_UNUSED)
{
	static const struct {
		const char *acl, *other;
		bool is_equal, has_logins;
	} rows[] = {{"", "", true, true},	{"ab", "ab", true, true},
		    {"ab", "abw", false, true}, {"abc", "ab", false, true},
		    {"a", "", false, true},	{"", "a", false, false},
		    {"ac", "ab", false, false}, {"bw", "abw", false, false}};

	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		struct slice acl = attrs_for(rows[i].acl, false);
		struct slice other = attrs_for(rows[i].other, true);

		assert_int_equal(znode_acl_eq(acl, other), rows[i].is_equal);
		assert_int_equal(znode_acl_has_logins(acl, other),
				 rows[i].has_logins);
	}
	arena_free(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(acls_are_compared_without_the_null_flag)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

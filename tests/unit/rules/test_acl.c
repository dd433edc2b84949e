/* test_acl.c: when a copy gets the ACL of its original, as tables. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/rules/acl.h"
#include "store/internal/backup.h"
#include "store/store_ops.h"
#include "store/zookeeper/client/zk_attrs.h"

static const struct store_ops no_ops;
static const struct store target = {.ops = &no_ops};
static struct arena arena;

/* Each letter is a login with all rights, and `w` lets everybody read. "" is
 * the open ACL. */
static struct slice acl_of(const char *letters)
{
	struct zk_acl entries[4];
	struct zk_attrs attrs = {.acls = entries};
	struct slice bytes;

	for (const char *c = letters; *c != '\0'; c++) {
		struct zk_acl login = {ZK_PERM_ALL, slice_str("sasl"),
				       slice_of(c, 1)};
		struct zk_acl world = {ZK_PERM_READ, slice_str("world"),
				       slice_str("anyone")};

		entries[attrs.n++] = *c == 'w' ? world : login;
	}
	assert_int_equal(zk_attrs_encode(&arena, &attrs, &bytes), KV_OK);
	return bytes;
}

static struct store_pair znode(const char *acl, uint64_t stamp)
{
	return (struct store_pair){.key = slice_str("/k"),
				   .value = slice_str("v"),
				   .attrs = acl_of(acl),
				   .acl_stamp = stamp};
}

/* The row of a copy that was made with this ACL, when both stamps were 1. */
static struct state_row row_of(const char *acl)
{
	struct store_pair both = znode(acl, 1);
	struct acl_policy policy = {.target = &target};
	struct acl_facts facts = {.source = &both, .target = &both};

	return (struct state_row){.kind = STATE_ROW_OWNED,
				  .acl = acl_decide(&policy, &facts).record};
}

static struct store_pair znode_since(const char *before, const char *now)
{
	return znode(now, before != NULL && strcmp(before, now) == 0 ? 1 : 2);
}

enum route { PLAIN, BACK, PAIR, PREFERRED, GATED };

/* clang-format off */
static const struct {
	enum route route;
	const char *recorded; /* NULL: there is no row */
	const char *original, *copy;
	enum acl_verdict verdict;
} keys[] = {
    {PLAIN,     "a",  "a",  "a",  ACL_KEEP},
    {PLAIN,     "a",  "b",  "a",  ACL_WRITE},  /* a login was replaced */
    {PLAIN,     "a",  "",   "a",  ACL_WRITE},  /* it was opened on purpose */
    {PLAIN,     "a",  "a",  "ab", ACL_KEEP},   /* an administrator's own */
    {PLAIN,     "",   "",   "b",  ACL_KEEP},
    {PLAIN,     "a",  "a",  "aw", ACL_WRITE},  /* the copy was opened */
    {PLAIN,     NULL, "a",  "",   ACL_WRITE},
    {PLAIN,     NULL, "a",  "b",  ACL_WRITE},
    {PLAIN,     NULL, "",   "b",  ACL_KEEP},   /* that would open it */
    {BACK,      "a",  "",   "a",  ACL_KEEP},
    {BACK,      "a",  "aw", "a",  ACL_KEEP},
    {BACK,      "a",  "b",  "a",  ACL_WRITE},
    {PAIR,      "a",  "b",  "a",  ACL_WRITE},
    {PAIR,      "a",  "a",  "b",  ACL_LEAVE},
    {PAIR,      "a",  "a",  "",   ACL_LEAVE},
    {PAIR,      "a",  "b",  "c",  ACL_LEAVE},
    {PREFERRED, "a",  "b",  "c",  ACL_WRITE},
    {PREFERRED, NULL, "",   "a",  ACL_LEAVE},  /* the protected one wins */
    {GATED,     "a",  "a",  "a",  ACL_KEEP},
    {GATED,     "aw", "aw", "aw", ACL_REFUSE},
    {GATED,     "",   "",   "b",  ACL_KEEP},
};
/* clang-format on */

static struct acl_policy policy_of(enum route route)
{
	return (struct acl_policy){
	    .target = &target,
	    .never_opens = route == BACK,
	    .is_pair = route == PAIR || route == PREFERRED,
	    .prefers_source = route == PREFERRED,
	    .no_public_keys = route == GATED ? "public" : NULL};
}

static void a_key_gets_the_acl_by_the_table(void **state KV_UNUSED)
{
	for (size_t i = 0; i < KV_COUNT(keys); i++) {
		const char *recorded = keys[i].recorded;
		struct acl_policy policy = policy_of(keys[i].route);
		struct store_pair source =
		    znode_since(recorded, keys[i].original);
		struct store_pair copy = znode_since(recorded, keys[i].copy);
		struct state_row row =
		    recorded != NULL ? row_of(recorded) : (struct state_row){0};
		struct acl_facts facts = {
		    .source = &source, .target = &copy, .row = &row};
		enum acl_verdict verdict = acl_decide(&policy, &facts).verdict;

		if (verdict != keys[i].verdict) {
			fail_msg("row %zu: verdict %d", i, verdict);
		}
	}
}

static void acls_are_read_only_if_a_stamp_has_changed(void **state KV_UNUSED)
{
	struct acl_policy policy = policy_of(PLAIN);
	struct state_row row = row_of("a");
	struct store_pair source = {.acl_stamp = 1, .lacks_acl = true},
			  copy = source;
	struct acl_facts facts = {
	    .source = &source, .target = &copy, .row = &row};

	assert_int_equal(acl_decide(&policy, &facts).verdict, ACL_KEEP);
	assert_false(acl_may_have_changed(&row, &source, &copy));
	copy.acl_stamp = 2;
	assert_int_equal(acl_decide(&policy, &facts).verdict, ACL_READ);
	assert_true(acl_may_have_changed(&row, &source, &copy));
	assert_false(acl_may_have_changed(&row, &source, NULL));
	source.acl_stamp = 2;
	assert_true(acl_may_have_changed(&row, &source, NULL));
}

static void a_row_from_before_acls_adopts_a_closed_copy(void **state KV_UNUSED)
{
	struct acl_policy policy = policy_of(PLAIN);
	struct state_row row = {.kind = STATE_ROW_OWNED};
	struct store_pair source = znode("a", 1), copy = znode("b", 1);
	struct acl_facts facts = {
	    .source = &source, .target = &copy, .row = &row};
	struct acl_decision d = acl_decide(&policy, &facts);

	assert_int_equal(d.verdict, ACL_KEEP);
	assert_true(acl_is_recorded(d.record, source.attrs));
	copy = znode("", 1);
	assert_int_equal(acl_decide(&policy, &facts).verdict, ACL_WRITE);
}

static void the_added_login_is_taken_off_again(void **state KV_UNUSED)
{
	struct state_row row = row_of("ac");

	assert_true(slice_eq(acl_of_original(&row, acl_of("abc"), &arena),
			     acl_of("ac")));
	assert_true(slice_eq(acl_of_original(&row, acl_of("bd"), &arena),
			     acl_of("bd")));
}

static void
an_outdated_shared_parent_is_listed_until_it_is_set(void **state KV_UNUSED)
{
	struct store_parent original = {.attrs = acl_of("b"), .acl_stamp = 2};
	struct store_parent copy = {.attrs = acl_of("ac"), .acl_stamp = 5};
	struct acl_decision d = {.record = row_of("a").acl};

	for (int look = 0; look < 2; look++) {
		d = acl_decide_shared(&original, &copy, &d.record);
		assert_int_equal(d.verdict, ACL_REFUSE);
	}
	copy = (struct store_parent){.attrs = acl_of("bc"), .acl_stamp = 6};
	assert_int_equal(acl_decide_shared(&original, &copy, &d.record).verdict,
			 ACL_KEEP);
	copy.attrs = acl_of("");
	assert_int_equal(acl_decide_shared(&original, &copy, &d.record).verdict,
			 ACL_REFUSE);
}

static int free_arena(void **state KV_UNUSED)
{
	arena_free(&arena);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_key_gets_the_acl_by_the_table),
	    cmocka_unit_test(acls_are_read_only_if_a_stamp_has_changed),
	    cmocka_unit_test(a_row_from_before_acls_adopts_a_closed_copy),
	    cmocka_unit_test(the_added_login_is_taken_off_again),
	    cmocka_unit_test(
		an_outdated_shared_parent_is_listed_until_it_is_set)};

	return cmocka_run_group_tests(tests, NULL, free_arena);
}

/* test_ownership.c: whose value a shared target has, if the evidence is
 * ambiguous. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/rules/ownership.h"

static struct reconcile_in target_has(struct kv_hash hash)
{
	return (struct reconcile_in){.source = {.present = true},
				     .target = {.present = true, .hash = hash}};
}

static void equal_open_puts_count_as_the_later_routes(void **state KV_UNUSED)
{
	struct kv_hash same = kv_hash(slice_str("same"));
	struct state_intent ours = {.hash = same};
	struct state_stake theirs = {.kind = STAKE_PUTS, .hash = same};
	struct state_stakes stakes = {.at = &theirs, .n = 1};
	struct reconcile_in in = target_has(same);

	in.intents = &ours;
	in.n_intents = 1;
	theirs.rank = RANK_LATER;
	assert_int_equal(ownership_judge(stakes, &in), SHARE_THEIRS);
	theirs.rank = RANK_EARLIER;
	assert_int_equal(ownership_judge(stakes, &in), SHARE_WANTED);
}

static void an_accepted_value_remains_the_clients(void **state KV_UNUSED)
{
	struct kv_hash value = kv_hash(slice_str("value"));
	struct state_row row = {.kind = STATE_ROW_YIELDED, .hash = value};
	struct state_stake adopted = {
	    .rank = RANK_LATER, .kind = STAKE_OWNS, .hash = value};
	struct state_stakes stakes = {.at = &adopted, .n = 1};
	struct reconcile_in in = target_has(value);

	assert_int_equal(ownership_judge(stakes, &in), SHARE_THEIRS);
	in.row = &row;
	assert_int_equal(ownership_judge(stakes, &in), SHARE_WANTED);
}

static void a_value_with_two_owners_is_left_to_the_other(void **state KV_UNUSED)
{
	struct kv_hash same = kv_hash(slice_str("same"));
	struct state_stake owners[] = {
	    {.rank = RANK_SELF, .kind = STAKE_OWNS, .hash = same},
	    {.rank = RANK_LATER, .kind = STAKE_OWNS, .hash = same}};
	struct state_stakes stakes = {.at = owners, .n = 2};
	struct reconcile_in in = target_has(same);

	assert_int_equal(ownership_judge(stakes, &in), SHARE_WANTED);
	in.source.present = false;
	assert_int_equal(ownership_judge(stakes, &in), SHARE_THEIRS);
}

static void a_handed_value_may_have_been_put_again(void **state KV_UNUSED)
{
	struct kv_hash same = kv_hash(slice_str("same"));
	struct state_stake theirs[] = {
	    {.rank = RANK_LATER, .kind = STAKE_HANDED, .hash = same},
	    {.rank = RANK_LATER, .kind = STAKE_PUTS, .hash = same}};
	struct state_stakes stakes = {.at = theirs, .n = 1};
	struct reconcile_in in = target_has(same);

	assert_int_equal(ownership_judge(stakes, &in), SHARE_GIVEN_UP);
	stakes.n = 2;
	assert_int_equal(ownership_judge(stakes, &in), SHARE_THEIRS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(equal_open_puts_count_as_the_later_routes),
	    cmocka_unit_test(a_value_with_two_owners_is_left_to_the_other),
	    cmocka_unit_test(an_accepted_value_remains_the_clients),
	    cmocka_unit_test(a_handed_value_may_have_been_put_again),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

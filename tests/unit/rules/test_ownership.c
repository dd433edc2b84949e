/* test_ownership.c: whose value a shared target has, if the evidence is
 * ambiguous. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/rules/content.h"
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

/* The target has "value" at version 7, on a lease that is not this route's. */
static bool is_recognized(struct state_stake stake, bool keeps_leases)
{
	struct kv_hash plain = kv_hash(slice_str("value"));
	struct reconcile_in in =
	    target_has(keeps_leases ? content_leased_hash(plain) : plain);

	in.target.version.a = 7;
	in.target.leased = keeps_leases;
	in.target.other_lease = true;
	ownership_recognize_copy((struct state_stakes){&stake, 1}, &in);
	if (in.target.other_lease) {
		return false;
	}
	assert_true(in.target.wrong_lease);
	assert_true(kv_hash_eq(&in.target.hash, &stake.hash));
	return true;
}

static void check_leases(bool keeps)
{
	struct kv_hash plain = kv_hash(slice_str("value"));
	struct state_stake s = {.rank = RANK_LATER,
				.kind = STAKE_OWNS,
				.hash = content_leased_hash(plain),
				.version_a = 7};

	assert_true(is_recognized(s, keeps));
	s.version_a = 6; /* a client has registered itself since */
	assert_false(is_recognized(s, keeps));
	s.kind = STAKE_PUTS;
	assert_true(is_recognized(s, keeps));
	s.kind = STAKE_HANDED; /* which names no version either */
	assert_false(is_recognized(s, keeps));
	s.kind = STAKE_PUTS;
	s.rank = RANK_SELF;
	assert_false(is_recognized(s, keeps));
	s.rank = RANK_LATER;
	s.hash = plain; /* the route's copy had no lease */
	assert_false(is_recognized(s, keeps));
}

static void another_routes_lease_is_no_clients(void **state KV_UNUSED)
{
	check_leases(true);
	check_leases(false);
}

static enum reconcile_share judge_copy(struct state_stake owner,
				       struct reconcile_in in)
{
	struct state_stakes stakes = {.at = &owner, .n = 1};

	ownership_recognize_copy(stakes, &in);
	return ownership_judge(stakes, &in);
}

static void unread_attributes_leave_it_to_the_version(void **state KV_UNUSED)
{
	struct kv_hash plain = kv_hash(slice_str("without flags"));
	struct state_row accepted = {.kind = STATE_ROW_YIELDED, .hash = plain};
	struct state_stake owner = {.rank = RANK_LATER,
				    .kind = STAKE_OWNS,
				    .hash = kv_hash(slice_str("with flags")),
				    .version_a = 7};
	struct reconcile_in in = target_has(plain);

	in.target.version.a = 7;
	assert_int_equal(judge_copy(owner, in), SHARE_WANTED);
	owner.has_unread_attrs = true;
	assert_int_equal(judge_copy(owner, in), SHARE_THEIRS);

	in.target.version.a = 8;
	assert_int_equal(judge_copy(owner, in), SHARE_WANTED);
	in.target.version.a = 7;
	in.target_history = HISTORY_REPLACED;
	assert_int_equal(judge_copy(owner, in), SHARE_WANTED);
	in.target_history = HISTORY_SAME;
	in.row = &accepted;
	assert_int_equal(judge_copy(owner, in), SHARE_WANTED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(equal_open_puts_count_as_the_later_routes),
	    cmocka_unit_test(a_value_with_two_owners_is_left_to_the_other),
	    cmocka_unit_test(an_accepted_value_remains_the_clients),
	    cmocka_unit_test(a_handed_value_may_have_been_put_again),
	    cmocka_unit_test(another_routes_lease_is_no_clients),
	    cmocka_unit_test(unread_attributes_leave_it_to_the_version),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* test_reconcile_owner.c: the decision where the target's key hangs on somebody
 * else's lease or session: it is theirs, whatever it holds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/rules/reconcile.h"

#define O STATE_ROW_OWNED
#define G STATE_ROW_GONE
#define Y STATE_ROW_YIELDED
#define N STATE_ROW_NONE

struct row_case {
	const char *what;
	char source, target; /* values, 0: absent */
	enum state_row_kind row;
	char row_value;
	/* The target has the version of the row: nobody has written it since.
	 */
	bool same_version;
	char intent; /* value of a put that may have been done; 0: none */
	bool uncarried;
	enum conf_conflict conflict;
	enum conf_delete delete_policy;
	enum conf_drift drift;
	/* expected */
	enum reconcile_verdict verdict;
	bool is_conflict;
	enum state_row_kind kind;
};

static const struct row_case table[] = {
    {"registered in both", 'a', 'a', N, .verdict = RECONCILE_FOREIGN,
     .kind = Y},
    {"registered in both, target wins", 'a', 'a', N,
     .conflict = CONF_TARGET_WINS, .verdict = RECONCILE_FOREIGN, .kind = Y},
    {"registered in both, stop", 'a', 'a', N, .conflict = CONF_STOP,
     .verdict = RECONCILE_FOREIGN, .kind = Y},
    {"ours, deleted and registered by somebody", 'a', 'a', O, 'a',
     .verdict = RECONCILE_FOREIGN, .kind = Y},
    {"ours by an older ledger, which took equal values for ours", 'a', 'a', O,
     'a', .same_version = true, .verdict = RECONCILE_FOREIGN, .kind = Y},
    {"somebody's, of what we tried to put", 'a', 'a', N, .intent = 'a',
     .verdict = RECONCILE_FOREIGN, .kind = Y},
    {"other data", 'a', 'b', N, .verdict = RECONCILE_PUT, .is_conflict = true,
     .kind = O},
    {"other data, target wins", 'a', 'b', N, .conflict = CONF_TARGET_WINS,
     .verdict = RECONCILE_YIELD, .is_conflict = true, .kind = Y},
    {"other data, stop", 'a', 'b', N, .conflict = CONF_STOP,
     .verdict = RECONCILE_STOP, .is_conflict = true, .kind = N},
    {"the source moved on after somebody registered", 'c', 'a', O, 'a',
     .verdict = RECONCILE_PUT, .is_conflict = true, .kind = O},
    {"likewise, target wins", 'c', 'a', O, 'a', .conflict = CONF_TARGET_WINS,
     .verdict = RECONCILE_YIELD, .is_conflict = true, .kind = Y},
    {"yielded, and equal by now", 'a', 'a', Y, 'b',
     .conflict = CONF_TARGET_WINS, .verdict = RECONCILE_FOREIGN, .kind = Y},
    /* gone at the source */
    {"only there", 0, 'a', N, .verdict = RECONCILE_FOREIGN, .kind = N},
    {"moved, then gone at the source", 0, 'a', O, 'a',
     .verdict = RECONCILE_FOREIGN, .kind = G},
    {"likewise, target wins", 0, 'a', O, 'a', .conflict = CONF_TARGET_WINS,
     .verdict = RECONCILE_FOREIGN, .kind = G},
    {"likewise, by an older ledger", 0, 'a', O, 'a', .same_version = true,
     .verdict = RECONCILE_FOREIGN, .kind = G},
    {"likewise, never delete", 0, 'a', O, 'a',
     .delete_policy = CONF_DELETE_NEVER, .verdict = RECONCILE_FOREIGN,
     .kind = G},
    {"delete all", 0, 'a', N, .delete_policy = CONF_DELETE_ALL,
     .verdict = RECONCILE_DELETE, .kind = G},
    /* too large, or the like */
    {"not carried", 'a', 'a', O, 'a', .uncarried = true,
     .verdict = RECONCILE_QUARANTINE, .kind = N},
};

static struct kv_hash hash_of(char value)
{
	return kv_hash(slice_of(&value, 1));
}

static struct reconcile_side side(char value, uint64_t index, uint64_t version)
{
	struct reconcile_side s = {.present = value != 0, .index = index};

	if (value != 0) {
		s.version.a = version;
		s.hash = hash_of(value);
	}
	return s;
}

static struct reconcile_in input(const struct row_case *c,
				 struct state_row *row,
				 struct state_intent *intent)
{
	struct reconcile_in in = {.source = side(c->source, 5, 5),
				  .target = side(c->target, 0, 9),
				  .obstacle = c->uncarried ? OBSTACLE_UNFIT
							   : OBSTACLE_NONE,
				  .same_data = c->source == c->target,
				  .conflict = c->conflict,
				  .delete_policy = c->delete_policy,
				  .drift = c->drift};

	in.target.other_lease = true;
	*row = (struct state_row){.kind = c->row,
				  .source_index = 4,
				  .version_a = c->same_version ? 9 : 8,
				  .hash = hash_of(c->row_value)};
	in.row = c->row == N ? NULL : row;
	*intent = (struct state_intent){.hash = hash_of(c->intent)};
	in.intents = intent;
	in.n_intents = c->intent == 0 ? 0 : 1;
	in.maybe_done = true;
	return in;
}

static void what_is_theirs_stays(void **state)
{
	(void)state;
	for (size_t i = 0; i < KV_COUNT(table); i++) {
		const struct row_case *c = &table[i];
		struct state_row row;
		struct state_intent intent;
		struct reconcile_in in = input(c, &row, &intent);
		struct reconcile_out out = reconcile(&in);

		if (out.verdict != c->verdict ||
		    out.conflict != c->is_conflict || out.row_kind != c->kind) {
			fail_msg("%s: %s%s, row %d", c->what,
				 reconcile_verdict_name(out.verdict),
				 out.conflict ? ", conflict" : "",
				 (int)out.row_kind);
		}
		/* What is put over it hangs on nobody's lease. */
		assert_int_equal(out.unbind, out.verdict == RECONCILE_PUT);
	}
}

/* Once it hangs on nothing, an equal value is as good as ours. */
static void what_was_let_go_is_adopted(void **state)
{
	struct reconcile_in in = {.source = side('a', 5, 5),
				  .target = side('a', 0, 9)};

	(void)state;
	assert_int_equal(reconcile(&in).verdict, RECONCILE_ADOPT);
}

/* A key that was theirs and went with its lease is missing: that is no drift
 * which `drift: keep` would keep. What somebody deleted is. */
static void what_expired_is_put_again(void **state)
{
	struct reconcile_in in = {.source = side('a', 4, 5),
				  .target = side('a', 0, 9),
				  .same_data = true,
				  .drift = CONF_DRIFT_KEEP};
	struct state_row row = {.kind = Y, .source_index = 4, .version_a = 9};

	(void)state;
	in.target.other_lease = true;
	assert_int_equal(reconcile(&in).verdict, RECONCILE_FOREIGN);
	row.leased = reconcile_row_is_leased(&in, Y);
	in.target = side(0, 0, 0);
	in.same_data = false;
	in.row = &row;
	assert_int_equal(reconcile(&in).verdict, RECONCILE_PUT);
	row.leased = false;
	assert_int_equal(reconcile(&in).verdict, RECONCILE_NOTHING);
}

/* ---- a pair --------------------------------------------------------------*/

static struct reconcile_out decide_pair(char source, char target,
					bool source_leased, bool target_leased,
					bool prefer_source)
{
	static struct state_row row;
	struct reconcile_in in = {.source = side(source, 5, 5),
				  .target = side(target, 7, 9),
				  .row = &row,
				  .handovers = 1,
				  .pair = prefer_source ? PAIR_SOURCE_WINS
							: PAIR_TARGET_WINS};

	row = (struct state_row){
	    .kind = O, .source_index = 4, .version_a = 9, .hash = hash_of('a')};
	in.source.other_lease = source_leased;
	in.target.other_lease = target_leased;
	in.same_data = source == target;
	return reconcile(&in);
}

/* One route sees that the copy is gone; only the other one can put it. */
static void of_a_pair_a_deleted_copy_comes_back(void **state)
{
	struct reconcile_out out;

	(void)state;
	for (int prefer = 0; prefer < 2; prefer++) {
		out = decide_pair(0, 'a', false, true, prefer == 1);
		assert_int_equal(out.verdict, RECONCILE_NOTHING);
		assert_true(out.hand_over);
		out = decide_pair('a', 0, true, false, prefer == 0);
		assert_int_equal(out.verdict, RECONCILE_PUT);
		assert_int_equal(out.guard, STORE_GUARD_ABSENT);
		assert_false(out.conflict);
	}
	/* What hangs on nothing goes with it. */
	out = decide_pair(0, 'a', false, false, true);
	assert_int_equal(out.verdict, RECONCILE_DELETE);
}

/* The preferred side wins, and it is a conflict. */
static void of_a_pair_a_change_over_theirs_is_a_conflict(void **state)
{
	struct reconcile_out out = decide_pair('b', 'a', false, true, true);

	(void)state;
	assert_int_equal(out.verdict, RECONCILE_PUT);
	assert_true(out.conflict);
	assert_true(out.unbind);
	assert_true(decide_pair('b', 'a', false, true, false).hand_over);
	out = decide_pair('a', 'b', true, false, true);
	assert_int_equal(out.verdict, RECONCILE_PUT);
	assert_true(out.conflict);
	/* Its owner changed it: that is a change like any. */
	out = decide_pair('b', 'a', true, false, false);
	assert_int_equal(out.verdict, RECONCILE_PUT);
	assert_false(out.conflict);
}

static void of_a_pair_equal_keys_are_adopted(void **state)
{
	(void)state;
	assert_int_equal(decide_pair('a', 'a', false, true, true).verdict,
			 RECONCILE_ADOPT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(what_is_theirs_stays),
	    cmocka_unit_test(what_was_let_go_is_adopted),
	    cmocka_unit_test(what_expired_is_put_again),
	    cmocka_unit_test(of_a_pair_a_deleted_copy_comes_back),
	    cmocka_unit_test(of_a_pair_a_change_over_theirs_is_a_conflict),
	    cmocka_unit_test(of_a_pair_equal_keys_are_adopted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

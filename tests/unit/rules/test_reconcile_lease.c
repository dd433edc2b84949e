/* test_reconcile_lease.c: the decision where keys are leased: what expired is
 * put again, what hangs on the wrong thing is put anew, and neither is
 * anybody's doing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/rules/content.h"
#include "agent/rules/reconcile.h"

struct row_case {
	const char *what;
	/* Values, 0: absent; capitals are leased. */
	char source, target;
	char row; /* what we wrote; 0: no row */
	bool wrong_lease;
	bool touched;  /* the target has another version than the row */
	bool restored; /* the target */
	bool drop;     /* leases: drop (both sides read as plain) */
	char intent;   /* of an open put */
	enum conf_conflict conflict;
	enum conf_drift drift;
	/* expected */
	enum reconcile_verdict verdict;
	bool is_conflict;
};

static const struct row_case table[] = {
    {"expired", 'A', 0, 'A', .verdict = RECONCILE_PUT},
    {"expired, target wins", 'A', 0, 'A', .conflict = CONF_TARGET_WINS,
     .verdict = RECONCILE_PUT},
    {"expired, stop", 'A', 0, 'A', .conflict = CONF_STOP,
     .verdict = RECONCILE_PUT},
    {"expired, drift kept", 'A', 0, 'A', .drift = CONF_DRIFT_KEEP,
     .verdict = RECONCILE_PUT},
    {"expired, and changed at the source", 'B', 0, 'A',
     .verdict = RECONCILE_PUT},
    {"expired, and plain at the source by now", 'a', 0, 'A',
     .verdict = RECONCILE_PUT},
    {"expired on both sides", 0, 0, 'A', .verdict = RECONCILE_FORGET},
    {"a plain one that is gone was taken", 'a', 0, 'a',
     .verdict = RECONCILE_PUT, .is_conflict = true},
    {"a plain one that was to be leased, and may have expired", 'A', 0, 'a',
     .intent = 'A', .verdict = RECONCILE_PUT},
    {"a plain one that was to be put plain was taken", 'b', 0, 'a',
     .intent = 'b', .verdict = RECONCILE_PUT, .is_conflict = true},
    {"as it was", 'A', 'A', 'A', .verdict = RECONCILE_NOTHING},
    {"leased by now", 'A', 'a', 'a', .verdict = RECONCILE_PUT},
    {"plain by now", 'a', 'A', 'A', .verdict = RECONCILE_PUT},
    {"leased here, plain there, not ours", 'A', 'a', 0,
     .verdict = RECONCILE_PUT, .is_conflict = true},
    {"ours, on a lease that is not", 'A', 'A', 'A', .wrong_lease = true,
     .verdict = RECONCILE_PUT},
    {"somebody's, equal, on a lease that is not ours", 'A', 'A', 0,
     .wrong_lease = true, .verdict = RECONCILE_FOREIGN},
    {"ours, taken over by somebody's lease", 'A', 'A', 'A', .wrong_lease = true,
     .touched = true, .verdict = RECONCILE_FOREIGN},
    {"ours, on an older lease at a restored target", 'A', 'A', 'A',
     .wrong_lease = true, .restored = true, .verdict = RECONCILE_PUT},
    {"taken over by somebody's lease at a restored target", 'A', 'A', 'A',
     .wrong_lease = true, .restored = true, .touched = true,
     .verdict = RECONCILE_FOREIGN},
    {"nobody's, equal, on ours", 'A', 'A', 0, .verdict = RECONCILE_ADOPT},
    {"our own put, whose answer was lost, on an older lease", 'A', 'A', 0,
     .wrong_lease = true, .intent = 'A', .verdict = RECONCILE_PUT},
    {"somebody's, another value, leased", 'A', 'B', 'A', .wrong_lease = true,
     .touched = true, .verdict = RECONCILE_PUT, .is_conflict = true},
    {"gone at the source", 0, 'A', 'A', .verdict = RECONCILE_DELETE},
    {"gone at the source, wrong lease", 0, 'A', 'A', .wrong_lease = true,
     .verdict = RECONCILE_DELETE},
    /* leases are not kept any more */
    {"dropped: it hangs on what nobody renews", 'a', 'a', 'A', .drop = true,
     .verdict = RECONCILE_PUT},
    {"dropped, and expired meanwhile", 'a', 0, 'A', .drop = true,
     .verdict = RECONCILE_PUT},
    {"dropped, and changed at the source", 'b', 'a', 'A', .drop = true,
     .verdict = RECONCILE_PUT},
    {"dropped, and gone at the source", 0, 'a', 'A', .drop = true,
     .verdict = RECONCILE_DELETE},
    {"dropped, a plain one", 'a', 'a', 'a', .drop = true,
     .verdict = RECONCILE_NOTHING},
};

static struct content content_of_letter(char letter)
{
	bool leased = letter >= 'A' && letter <= 'Z';
	static const char small[] = "abcdefghijklmnopqrstuvwxyz";
	struct content c = content_none();

	c.value = slice_of(&small[letter - (leased ? 'A' : 'a')], 1);
	c.leased = leased;
	return c;
}

static struct reconcile_side side(char letter, uint64_t index, uint64_t version)
{
	struct reconcile_side s = {.present = letter != 0, .index = index};

	if (letter != 0) {
		s.version.a = version;
		s.hash = content_hash(content_of_letter(letter));
		s.leased = content_of_letter(letter).leased;
	}
	return s;
}

static void check(const struct row_case *c)
{
	struct state_row row = {.kind = STATE_ROW_OWNED, .version_a = 9};
	struct state_intent intent = {0};
	struct reconcile_in in = {
	    .row = c->row == 0 ? NULL : &row,
	    .source = side(c->source, 5, 5),
	    .target = side(c->target, 0, c->touched ? 10 : 9),
	    .keep_leases = !c->drop,
	    .target_history = c->restored ? HISTORY_REPLACED : HISTORY_SAME,
	    .conflict = c->conflict,
	    .drift = c->drift,
	};
	struct reconcile_out out;

	if (c->row != 0) {
		row.hash = content_hash(content_of_letter(c->row));
		row.leased = content_of_letter(c->row).leased;
		row.source_index = c->source == c->row ? 5 : 4;
	}
	if (c->intent != 0) {
		intent.hash = content_hash(content_of_letter(c->intent));
		intent.leased = content_of_letter(c->intent).leased;
		in.intents = &intent;
		in.n_intents = 1;
		in.maybe_done = true;
	}
	in.target.wrong_lease = c->wrong_lease;
	in.target.other_lease = c->wrong_lease;
	in.same_data = c->source != 0 && (c->source | 32) == (c->target | 32);
	out = reconcile(&in);
	if (out.verdict != c->verdict || out.conflict != c->is_conflict) {
		fail_msg("%s: %s%s", c->what,
			 reconcile_verdict_name(out.verdict),
			 out.conflict ? ", conflict" : "");
	}
	assert_int_equal(out.repair, c->is_conflict && c->row != 0);
	if (out.verdict == RECONCILE_PUT) {
		assert_int_equal(out.guard, c->target == 0
						? STORE_GUARD_ABSENT
						: STORE_GUARD_VERSION);
		assert_int_equal(out.row_kind, STATE_ROW_OWNED);
	}
}

static void test_table(void **state)
{
	(void)state;
	for (size_t i = 0; i < KV_COUNT(table); i++) {
		check(&table[i]);
	}
}

/* A version proves nothing; of a key that was put leased, and is read without
 * leases, it has to. */
static void test_version_of_dropped_lease(void **state)
{
	struct state_row row = {.kind = STATE_ROW_OWNED,
				.version_a = 9,
				.leased = true,
				.hash = content_hash(content_of_letter('A'))};
	struct reconcile_in in = {
	    .row = &row, .source = side('b', 6, 6), .target = side('a', 0, 9)};
	struct reconcile_out out = reconcile(&in);

	(void)state;
	assert_int_equal(out.verdict, RECONCILE_PUT);
	assert_false(out.conflict);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_table),
	    cmocka_unit_test(test_version_of_dropped_lease),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* test_adopt.c: what a pass that only makes the ledger does about a key: it
 * writes nothing, whatever reconcile() says. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/read/switch/adopt.h"

/* What became of the counters: "elmcC" for equal, left, missing, changed,
 * clients. */
struct row {
	const char *what;
	bool source, target;
	char same;   /* both have the same value */
	bool leased; /* at the target, by a client */
	bool uncarried;
	bool again; /* an earlier pass has left it alone */
	enum conf_leases leases;
	enum conf_conflict conflict;
	enum conf_delete delete_policy;
	char counted;
	enum reconcile_verdict verdict;
	enum state_row_kind kind;
};

static const struct row table[] = {
    {.what = "equal",
     .source = true,
     .target = true,
     .same = true,
     .counted = 'e',
     .verdict = RECONCILE_ADOPT,
     .kind = STATE_ROW_OWNED},
    {.what = "only the source",
     .source = true,
     .counted = 'l',
     .verdict = RECONCILE_KEEP,
     .kind = STATE_ROW_LEFT},
    {.what = "only the source, and the target cannot have it",
     .source = true,
     .uncarried = true,
     .counted = 'l',
     .verdict = RECONCILE_QUARANTINE,
     .kind = STATE_ROW_NONE},
    {.what = "only the target",
     .target = true,
     .counted = 'm',
     .verdict = RECONCILE_FOREIGN,
     .kind = STATE_ROW_NONE},
    {.what = "only the target, delete: all",
     .target = true,
     .delete_policy = CONF_DELETE_ALL,
     .counted = 'm',
     .verdict = RECONCILE_FOREIGN,
     .kind = STATE_ROW_NONE},
    {.what = "they differ",
     .source = true,
     .target = true,
     .counted = 'c',
     .verdict = RECONCILE_KEEP,
     .kind = STATE_ROW_LEFT},
    {.what = "they differ, conflict: stop",
     .source = true,
     .target = true,
     .conflict = CONF_STOP,
     .counted = 'c',
     .verdict = RECONCILE_KEEP,
     .kind = STATE_ROW_LEFT},
    {.what = "only the source, in another pass",
     .source = true,
     .again = true,
     .counted = 'l',
     .verdict = RECONCILE_KEEP,
     .kind = STATE_ROW_LEFT},
    {.what = "they differ, in another pass",
     .source = true,
     .target = true,
     .again = true,
     .counted = 'c',
     .verdict = RECONCILE_KEEP,
     .kind = STATE_ROW_LEFT},
    {.what = "equal by now, in another pass",
     .source = true,
     .target = true,
     .same = true,
     .again = true,
     .counted = 'e',
     .verdict = RECONCILE_ADOPT,
     .kind = STATE_ROW_OWNED},
    {.what = "a client's, and equal",
     .source = true,
     .target = true,
     .same = true,
     .leased = true,
     .counted = 'C',
     .verdict = RECONCILE_KEEP,
     .kind = STATE_ROW_LEFT},
    {.what = "a client's, only at the target",
     .target = true,
     .leased = true,
     .counted = 'C',
     .verdict = RECONCILE_FOREIGN,
     .kind = STATE_ROW_NONE},
    {.what = "a client's, leases: skip",
     .target = true,
     .leased = true,
     .leases = CONF_LEASES_SKIP,
     .verdict = RECONCILE_NOTHING,
     .kind = STATE_ROW_NONE},
};

static struct reconcile_side side(bool present, char value, uint64_t version)
{
	struct reconcile_side s = {.present = present, .index = 5};

	if (present) {
		s.version.a = version;
		s.hash = kv_hash(slice_of(&value, 1));
	}
	return s;
}

static void no_verdict_writes(void **state)
{
	(void)state;
	for (size_t i = 0; i < KV_COUNT(table); i++) {
		const struct row *t = &table[i];
		struct conf_route conf = {.leases = t->leases};
		struct reconcile_in in = {
		    .source = side(t->source, 'a', 7),
		    .target = side(t->target, t->same ? 'a' : 'b', 8),
		    .obstacle = t->uncarried ? OBSTACLE_UNFIT : OBSTACLE_NONE,
		    .same_data = t->same,
		    .conflict = t->conflict,
		    .delete_policy = t->delete_policy};
		struct merge_item item = {.key = slice_str("/k")};
		struct state_row left = {.kind = STATE_ROW_LEFT,
					 .source_index = in.source.index,
					 .hash = in.source.hash};
		struct reconcile_out out;
		struct adopt a;

		in.row = t->again ? &left : NULL;
		in.target.other_lease = t->leased;
		adopt_init(&a);
		out = reconcile(&in);
		adopt_judge(&a, &conf, &item, &in, &out);
		if (out.verdict != t->verdict || out.row_kind != t->kind ||
		    out.conflict || a.equal != (t->counted == 'e') ||
		    a.left != (t->counted == 'l') ||
		    a.missing != (t->counted == 'm') ||
		    a.changed != (t->counted == 'c') ||
		    a.clients.n != (t->counted == 'C')) {
			fail_msg("%s: %s, row %d", t->what,
				 reconcile_verdict_name(out.verdict),
				 (int)out.row_kind);
		}
		adopt_clear(&a);
	}
}

/* On the way back, what only the source has is to be copied, however old: the
 * next reconcile must not take the row for a key that is left alone. Where both
 * sides have the key, each keeps what it has. */
static void later_changes_are_copied(void **state)
{
	struct conf_route conf = {0};
	struct merge_item item = {.key = slice_str("/k")};

	(void)state;
	for (int target = 0; target <= 1; target++) {
		for (uint64_t since = 0; since <= 6; since++) {
			struct reconcile_in in = {
			    .source = side(true, 'a', 7),
			    .target = side(target == 1, 'b', 8)};
			uint64_t index = in.source.index;
			bool later = since != 0 && target == 0;
			struct reconcile_out out = reconcile(&in);
			struct state_row row = {.kind = STATE_ROW_LEFT,
						.hash = in.source.hash};
			struct adopt a;

			adopt_init(&a);
			a.since = since;
			adopt_judge(&a, &conf, &item, &in, &out);
			assert_int_equal(out.row_kind, STATE_ROW_LEFT);
			assert_int_equal(a.later, later ? 1 : 0);

			row.source_index = in.source.index;
			in.source.index = index;
			in.row = &row;
			out = reconcile(&in);
			assert_int_equal(out.verdict, later
							  ? RECONCILE_PUT
							  : RECONCILE_NOTHING);
			adopt_clear(&a);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(later_changes_are_copied),
	    cmocka_unit_test(no_verdict_writes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

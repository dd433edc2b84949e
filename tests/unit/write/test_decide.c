/* test_decide.c: which decisions wait for a check of the primary marks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/write/apply/decide.h"

/* A version of 0 stands for a key that the target lacks. */
static bool needs_marks(enum state_row_kind kind, uint64_t saved, uint64_t read,
			size_t n_intents)
{
	static const struct state_intent put;
	struct state_row row = {.kind = kind, .version_a = saved};
	struct reconcile_in in = {
	    .row = &row,
	    .target = {.present = read != 0, .version = {read, 0}},
	    .intents = &put,
	    .n_intents = n_intents};
	struct reconcile_out out = {.verdict = RECONCILE_PUT};
	struct batch_item it = {0};

	decide_conflict(&it, &in, &out);
	return it.needs_marks;
}

static void untouched_keys_need_no_check(void **state KV_UNUSED)
{
	assert_false(needs_marks(STATE_ROW_NONE, 0, 0, 0));
	assert_false(needs_marks(STATE_ROW_GONE, 0, 0, 0));
	assert_false(needs_marks(STATE_ROW_LEFT, 0, 0, 0));
	assert_false(needs_marks(STATE_ROW_YIELDED, 0, 0, 0));
	assert_false(needs_marks(STATE_ROW_OWNED, 7, 7, 0));
	assert_false(needs_marks(STATE_ROW_STALE, 7, 7, 1));
}

static void written_keys_need_one(void **state KV_UNUSED)
{
	assert_true(needs_marks(STATE_ROW_NONE, 0, 8, 0));
	assert_true(needs_marks(STATE_ROW_OWNED, 7, 8, 0));
	assert_true(needs_marks(STATE_ROW_YIELDED, 7, 8, 0));
}

static void deleted_keys_need_one(void **state KV_UNUSED)
{
	assert_true(needs_marks(STATE_ROW_OWNED, 7, 0, 0));
	assert_true(needs_marks(STATE_ROW_YIELDED, 7, 0, 0));
	assert_true(needs_marks(STATE_ROW_LEFT, 7, 0, 0));
	/* This row does not say whether the target had the key. */
	assert_true(needs_marks(STATE_ROW_OVERRIDDEN, 0, 0, 0));
	/* The put that got no answer may have created the key. */
	assert_true(needs_marks(STATE_ROW_NONE, 0, 0, 1));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(untouched_keys_need_no_check),
	    cmocka_unit_test(written_keys_need_one),
	    cmocka_unit_test(deleted_keys_need_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* test_doubt_rule.c: which marks and which rollbacks a route has accepted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/rules/switch/doubt.h"

#define NOW_MS 1000

static const struct mark no_mark;
static const struct mark first = {.there = true, .generation = 5, .time_ms = 4};

static uint64_t judge_mark(struct state_doubt *d, const struct mark *mark)
{
	struct doubt_facts f = {.stranger = mark, .has_run = true};

	doubt_judge(d, &f);
	return d->cause;
}

static uint64_t judge_source(struct state_doubt *d, struct store_origin source)
{
	struct doubt_facts f = {
	    .stranger = &no_mark, .doubts_rollback = true, .source = &source};

	doubt_judge(d, &f);
	return d->cause;
}

static void an_older_checkpoint_accepts_marks_once(void **state KV_UNUSED)
{
	struct doubt_facts new_route = {.stranger = &first};
	struct state_doubt d = {0};

	assert_int_equal(judge_mark(&d, &first), STATE_DOUBT_NONE);
	assert_int_equal(d.released, 0);

	d = (struct state_doubt){0};
	assert_int_equal(judge_mark(&d, &no_mark), STATE_DOUBT_NONE);
	assert_int_equal(judge_mark(&d, &first), STATE_DOUBT_MARK);

	d = (struct state_doubt){0};
	doubt_judge(&d, &new_route);
	assert_int_equal(d.cause, STATE_DOUBT_MARK);
}

static void a_release_accepts_one_switch(void **state KV_UNUSED)
{
	struct mark finished = {.there = true, .generation = 9, .time_ms = 4};
	struct mark second = {.there = true, .generation = 9, .time_ms = 8};
	struct state_doubt d = {.known = 1};

	assert_int_equal(judge_mark(&d, &first), STATE_DOUBT_MARK);
	doubt_release(&d);
	doubt_reconciled(&d);
	assert_int_equal(judge_mark(&d, &first), STATE_DOUBT_NONE);
	assert_int_equal(judge_mark(&d, &finished), STATE_DOUBT_NONE);
	assert_int_equal(judge_mark(&d, &second), STATE_DOUBT_MARK);
}

static void a_mark_holds_for_as_long_as_it_counts(void **state KV_UNUSED)
{
	struct state_doubt d = {.known = 1};

	(void)judge_mark(&d, &first);
	doubt_counted(&d, 0, 0, NOW_MS);
	assert_int_equal(judge_mark(&d, &first), STATE_DOUBT_MARK);
	assert_int_equal(d.hold, NOW_MS);
	assert_int_equal(judge_mark(&d, &no_mark), STATE_DOUBT_NONE);
	assert_int_equal(d.hold, 0);
	assert_int_equal(judge_mark(&d, &first), STATE_DOUBT_MARK);
}

static void two_causes_need_two_releases(void **state KV_UNUSED)
{
	struct store_origin source = {.index = 3};
	struct doubt_facts f = {
	    .stranger = &first, .doubts_rollback = true, .source = &source};
	struct state_doubt d = {.known = 1};

	doubt_judge(&d, &f);
	assert_int_equal(d.cause, STATE_DOUBT_MARK);
	doubt_release(&d);
	doubt_judge(&d, &f);
	assert_int_equal(d.cause, STATE_DOUBT_FIRST_COPY);
	doubt_release(&d);
	doubt_judge(&d, &f);
	assert_int_equal(d.cause, STATE_DOUBT_NONE);
}

static void a_release_accepts_one_history(void **state KV_UNUSED)
{
	static const struct {
		struct store_origin source;
		enum state_doubt_cause cause;
	} steps[] = {{{.index = 3}, STATE_DOUBT_FIRST_COPY},
		     {{.index = 4, .identity = "a"}, STATE_DOUBT_NONE},
		     {{.index = 3, .identity = "a"}, STATE_DOUBT_FIRST_COPY},
		     {{.index = 9, .identity = "b"}, STATE_DOUBT_FIRST_COPY},
		     {{.index = 9, .identity = "b"}, STATE_DOUBT_NONE}};
	struct state_doubt d = {0};

	for (size_t i = 0; i < KV_COUNT(steps); i++) {
		assert_int_equal(judge_source(&d, steps[i].source),
				 steps[i].cause);
		if (d.cause != STATE_DOUBT_NONE) {
			doubt_release(&d);
		}
	}
}

static void a_ledger_makes_it_a_rollback(void **state KV_UNUSED)
{
	struct store_origin source = {.index = 3};
	struct doubt_facts f = {.stranger = &no_mark,
				.doubts_rollback = true,
				.has_run = true,
				.source = &source};
	struct state_doubt d = {0};

	assert_int_equal(judge_source(&d, source), STATE_DOUBT_FIRST_COPY);
	doubt_counted(&d, 1, 0, NOW_MS);
	doubt_judge(&d, &f);
	assert_int_equal(d.cause, STATE_DOUBT_ROLLBACK);
	assert_int_equal(d.hold, NOW_MS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(an_older_checkpoint_accepts_marks_once),
	    cmocka_unit_test(a_release_accepts_one_switch),
	    cmocka_unit_test(a_mark_holds_for_as_long_as_it_counts),
	    cmocka_unit_test(two_causes_need_two_releases),
	    cmocka_unit_test(a_release_accepts_one_history),
	    cmocka_unit_test(a_ledger_makes_it_a_rollback),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

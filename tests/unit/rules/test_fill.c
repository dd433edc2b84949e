/* test_fill.c: whether a switch explains the other data at a route's source. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "agent/rules/switch/fill.h"

#define SWITCH_MS 1000

static void the_time_or_the_identity_decides(void **state KV_UNUSED)
{
	static const struct {
		const char *from;
		struct fill_reader reader;
		enum fill_verdict verdict;
	} rows[] = {
	    {"old", {SWITCH_MS - 1, "", "new"}, FILL_YES},
	    {"", {SWITCH_MS - 1, "consul", "consul"}, FILL_YES},
	    {"old", {SWITCH_MS + 1, "old", "new"}, FILL_YES},
	    /* The route has read the primary, which was restored later. */
	    {"old", {SWITCH_MS + 1, "new", "new"}, FILL_MAYBE},
	    {"old", {SWITCH_MS + 1, "new", "restored"}, FILL_MAYBE},
	    /* The identities say nothing. */
	    {"alike", {SWITCH_MS + 1, "alike", "alike"}, FILL_MAYBE},
	    {"", {SWITCH_MS + 1, "consul", "consul"}, FILL_MAYBE},
	    {"", {SWITCH_MS + 1, "", "new"}, FILL_MAYBE},
	    {"old", {SWITCH_MS + 1, "", "new"}, FILL_MAYBE}};

	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		struct fill fill = {
		    .there = true, .is_complete = true, .time_ms = SWITCH_MS};

		(void)snprintf(fill.from, sizeof fill.from, "%s", rows[i].from);
		assert_int_equal(fill_judge(&fill, &rows[i].reader),
				 rows[i].verdict);
		fill.is_complete = false;
		assert_int_equal(fill_judge(&fill, &rows[i].reader),
				 FILL_MAYBE);
		fill.there = false;
		assert_int_equal(fill_judge(&fill, &rows[i].reader), FILL_NO);
	}
}

static void expect_better(const struct fill *better, const struct fill *worse)
{
	assert_int_equal(fill_better(better, worse).time_ms, better->time_ms);
	assert_int_equal(fill_better(worse, better).time_ms, better->time_ms);
}

static void a_complete_fill_counts_before_a_later_one(void **state KV_UNUSED)
{
	struct fill none = {.time_ms = 4};
	struct fill part = {.there = true, .time_ms = 3};
	struct fill late = {.there = true, .is_complete = true, .time_ms = 2};
	struct fill early = {.there = true, .is_complete = true, .time_ms = 1};

	expect_better(&part, &none);
	expect_better(&early, &part);
	expect_better(&late, &early);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_time_or_the_identity_decides),
	    cmocka_unit_test(a_complete_fill_counts_before_a_later_one)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

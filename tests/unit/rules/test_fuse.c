/* The delete fuse: at, below and above its rules. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include <string.h>

#include "agent/rules/fuse.h"

struct fuse_case {
	const char *what;
	struct fuse_in in;
	bool allowed;
};

static const struct fuse_case table[] = {
    {"nothing to delete", {.ledger = 10, .source_empty = true}, true},
    {"fifty of many", {.deletes = 50, .ledger = 60}, true},
    {"fifty-one are more than fifty and 20 %",
     {.deletes = 51, .ledger = 60},
     false},
    {"more than fifty, exactly 20 %", {.deletes = 200, .ledger = 1000}, true},
    {"more than 20 %", {.deletes = 201, .ledger = 1000}, false},
    {"the last hour counts",
     {.deletes = 60, .recent = 180, .ledger = 1000},
     false},
    {"the last hour was quiet",
     {.deletes = 60, .recent = 20, .ledger = 1000},
     true},
    {"an empty source",
     {.deletes = 3, .ledger = 3, .source_empty = true},
     false},
    {"a count instead",
     {.rule = {CONF_FUSE_COUNT, 5}, .deletes = 5, .ledger = 5},
     true},
    {"above the count",
     {.rule = {CONF_FUSE_COUNT, 5}, .deletes = 6, .ledger = 1000},
     false},
    {"a share instead",
     {.rule = {CONF_FUSE_PERCENT, 50}, .deletes = 5, .ledger = 10},
     true},
    {"above the share",
     {.rule = {CONF_FUSE_PERCENT, 50}, .deletes = 6, .ledger = 10},
     false},
    {"no share at all",
     {.rule = {CONF_FUSE_PERCENT, 0}, .deletes = 1, .ledger = 1000},
     false},
    {"an empty source, 50 %",
     {.rule = {CONF_FUSE_PERCENT, 50},
      .deletes = 10,
      .ledger = 10,
      .source_empty = true},
     false},
    {"an empty source, whatever the count",
     {.rule = {CONF_FUSE_COUNT, 500},
      .deletes = 23,
      .ledger = 23,
      .source_empty = true},
     false},
    {"an empty source, and foreign keys",
     {.foreign = 60, .source_empty = true},
     false},
    {"foreign keys, and nobody gave a bound",
     {.deletes = 1, .foreign = 900, .ledger = 10},
     true},
    {"a count is of foreign keys, too",
     {.rule = {CONF_FUSE_COUNT, 0}, .foreign = 60, .ledger = 10},
     false},
    {"both together are above the count",
     {.rule = {CONF_FUSE_COUNT, 9}, .deletes = 5, .foreign = 5, .ledger = 50},
     false},
    {"a share of both together",
     {.rule = {CONF_FUSE_PERCENT, 50},
      .deletes = 1,
      .foreign = 50,
      .ledger = 52},
     true},
    {"more than a share of both together",
     {.rule = {CONF_FUSE_PERCENT, 50},
      .deletes = 2,
      .foreign = 50,
      .ledger = 52},
     false},
    {"none of nine is left",
     {.deletes = 9, .ledger = 500, .hold = {.keys = 9}},
     true},
    {"none of ten is left",
     {.deletes = 10, .ledger = 500, .hold = {.keys = 10}},
     false},
    {"only yielded keys are left",
     {.deletes = 10, .ledger = 13, .ignored = 2, .hold = {.keys = 12}},
     false},
    {"one of eleven is left",
     {.deletes = 10, .ledger = 500, .hold = {.keys = 11}},
     true},
    {"new keys do not make the loss smaller",
     {.deletes = 60, .ledger = 1000, .hold = {.keys = 100}},
     false},
    {"a replaced source has no floor",
     {.deletes = 3, .ledger = 10, .hold = {.replaced = 1}},
     false},
    {"a replaced source that lacks 20 %",
     {.deletes = 2, .ledger = 10, .hold = {.replaced = 1}},
     true},
    {"a hold outlasts its cause",
     {.deletes = 1, .ledger = 999, .hold = {.cause = STATE_HOLD_MANY}},
     false},
    {"the share under which it held",
     {.rule = {CONF_FUSE_PERCENT, 50},
      .deletes = 1,
      .ledger = 999,
      .hold = {.cause = STATE_HOLD_EMPTY, .needs_percent = 51}},
     false},
    {"a larger share",
     {.rule = {CONF_FUSE_PERCENT, 51},
      .deletes = 1,
      .ledger = 999,
      .hold = {.cause = STATE_HOLD_EMPTY, .needs_percent = 51}},
     true},
    {"a number does not count directories",
     {.rule = {CONF_FUSE_COUNT, 10},
      .deletes = 16,
      .directories = 8,
      .ledger = 60},
     true},
    {"but it does after a restore",
     {.rule = {CONF_FUSE_COUNT, 10},
      .deletes = 16,
      .directories = 8,
      .ledger = 60,
      .hold = {.replaced = 1}},
     false},
    {"off",
     {.rule = {CONF_FUSE_PERCENT, 100},
      .deletes = 1000,
      .ledger = 1000,
      .source_empty = true},
     true},
};

static void test_table(void **state)
{
	char reason[KV_ERR_TEXT_MAX];

	(void)state;
	for (size_t i = 0; i < KV_COUNT(table); i++) {
		struct fuse_in in = table[i].in;

		reason[0] = '\0';
		if ((fuse_judge(&table[i].in, reason, sizeof reason) ==
		     STATE_HOLD_NONE) != table[i].allowed) {
			fail_msg("%s", table[i].what);
		}
		/* Whoever is held is told why and what to do. */
		assert_true(table[i].allowed ==
			    (strstr(reason, "--max-delete") == NULL));
		/* `run` has no such option. */
		in.follows = true;
		reason[0] = '\0';
		(void)fuse_judge(&in, reason, sizeof reason);
		assert_true(table[i].allowed ==
			    (strstr(reason, "the deletes are held") == NULL));
		assert_null(strstr(reason, "--max-delete"));
	}
}

static void test_reason_with_only_foreign_keys(void **state)
{
	struct fuse_in in = {
	    .rule = {CONF_FUSE_PERCENT, 20}, .foreign = 40, .ledger = 1};
	char reason[KV_ERR_TEXT_MAX];

	(void)state;
	(void)fuse_judge(&in, reason, sizeof reason);
	assert_ptr_equal(strstr(reason, "40 of the target's keys are absent"),
			 reason);
}

#define MINUTE_MS (60ULL * 1000)

/* Whatever the minute that a delete falls into: it counts for the next hour,
 * and not for much longer. */
static void test_hour_slides(void **state)
{
	(void)state;
	for (uint64_t at = 0; at < 120; at++) {
		struct state_fuse fuse = {0};
		uint64_t start = 1700000000000 + at * MINUTE_MS;

		assert_int_equal(fuse_recent(&fuse, 1700000000000), 0);
		fuse_count(&fuse, start);
		fuse_count(&fuse, start + MINUTE_MS);
		assert_int_equal(fuse_recent(&fuse, start + 59 * MINUTE_MS), 2);
		assert_int_equal(fuse_recent(&fuse, start + 72 * MINUTE_MS), 0);
	}
}

/* Steady deletes never add up to more than those of 70 minutes, nor to less
 * than those of 60. */
static void test_hour_is_bounded(void **state)
{
	struct state_fuse fuse = {0};
	uint64_t now = 1700000000000;

	(void)state;
	for (unsigned i = 1; i < 500; i++) {
		uint64_t recent;

		now += MINUTE_MS;
		fuse_count(&fuse, now);
		recent = fuse_recent(&fuse, now);
		assert_true(recent <= 71);
		assert_true(recent >= KV_MIN(i, 60));
	}
	/* A clock that goes back forgets none; one that leaps, all. */
	assert_true(fuse_recent(&fuse, now - 5 * 60 * MINUTE_MS) >= 60);
	assert_int_equal(fuse_recent(&fuse, now + 1000 * 60 * MINUTE_MS), 0);
}

/* A clock that was years ahead for a while, and counted then: what it counted
 * is gone an hour after it was put right, and so is what comes later. */
static void test_clock_was_ahead(void **state)
{
	struct state_fuse fuse = {0};
	uint64_t now = 1700000000000;

	(void)state;
	fuse_count(&fuse, now + 1000000 * MINUTE_MS);
	fuse_count(&fuse, now);
	assert_int_equal(fuse_recent(&fuse, now), 2);
	assert_int_equal(fuse_recent(&fuse, now + 59 * MINUTE_MS), 2);
	assert_int_equal(fuse_recent(&fuse, now + 72 * MINUTE_MS), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_table),
	    cmocka_unit_test(test_reason_with_only_foreign_keys),
	    cmocka_unit_test(test_clock_was_ahead),
	    cmocka_unit_test(test_hour_slides),
	    cmocka_unit_test(test_hour_is_bounded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

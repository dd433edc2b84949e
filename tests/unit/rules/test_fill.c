/* test_fill.c: whether a switch explains the other data at a route's source. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/rules/switch/fill.h"

#define SWITCH_MS 1000
#define BEFORE (SWITCH_MS - 1)
#define AFTER (SWITCH_MS + 1)

/* The addresses of the old store and of the new one. */
enum { UNKNOWN, OLD, NEW };

static const struct row {
	const char *from; /* the identity that the mark names */
	uint64_t copied_ms;
	struct state_store ledger;
	const char *source;
	enum fill_verdict of_whole, of_subtree;
} rows[] = {
    /* The time decides, but not for the trees that have not switched. */
    {"old", BEFORE, {"", .address = UNKNOWN}, "new", FILL_YES, FILL_MAYBE},
    {"consul",
     BEFORE,
     {"consul", .address = UNKNOWN},
     "consul",
     FILL_YES,
     FILL_MAYBE},
    /* The identity or the address does. */
    {"old", AFTER, {"old", .address = UNKNOWN}, "new", FILL_YES, FILL_YES},
    {"alike", AFTER, {"alike", .address = OLD}, "alike", FILL_YES, FILL_YES},
    {"consul",
     AFTER,
     {"consul dc1", .address = OLD},
     "consul",
     FILL_YES,
     FILL_YES},
    /* The old store's name has led to another one since. */
    {"old", AFTER, {"other", .address = OLD}, "new", FILL_MAYBE, FILL_MAYBE},
    /* The route has read the primary, which was restored later. */
    {"old", AFTER, {"new", .address = UNKNOWN}, "new", FILL_MAYBE, FILL_MAYBE},
    {"old", AFTER, {"new", .address = NEW}, "restored", FILL_MAYBE, FILL_MAYBE},
    {"alike",
     AFTER,
     {"alike", .address = UNKNOWN},
     "alike",
     FILL_MAYBE,
     FILL_MAYBE},
    {"consul",
     AFTER,
     {"consul", .address = NEW},
     "consul",
     FILL_MAYBE,
     FILL_MAYBE},
    /* Version 1.0 has saved nothing of the ledger's store. */
    {"old", AFTER, {"", .address = UNKNOWN}, "new", FILL_MAYBE, FILL_MAYBE},
    {"", AFTER, {"", .address = UNKNOWN}, "new", FILL_MAYBE, FILL_MAYBE}};

static void check_row(const struct row *row)
{
	struct fill fill = {.there = true,
			    .has_data = true,
			    .time_ms = SWITCH_MS,
			    .from.address = OLD};
	struct fill_reader reader = {.copied_ms = row->copied_ms,
				     .ledger = row->ledger,
				     .source = row->source};

	(void)identity_learn(fill.from.identity, row->from);
	assert_int_equal(fill_judge(&fill, &reader), row->of_whole);
	fill.is_partial = true;
	assert_int_equal(fill_judge(&fill, &reader), row->of_subtree);

	fill.is_partial = false;
	reader.is_source_empty = true;
	assert_int_equal(fill_judge(&fill, &reader), FILL_MAYBE);
	/* Only a count that could change the verdict is worth waiting for. */
	reader.awaits_count = true;
	assert_int_equal(fill_judge(&fill, &reader),
			 row->of_whole == FILL_YES ? FILL_PENDING : FILL_MAYBE);
	reader.is_source_empty = false;
	assert_int_equal(fill_judge(&fill, &reader), row->of_whole);
	fill.has_data = false;
	assert_int_equal(fill_judge(&fill, &reader), FILL_MAYBE);
	fill.there = false;
	assert_int_equal(fill_judge(&fill, &reader), FILL_NO);
}

static void the_time_or_the_store_decides(void **state KV_UNUSED)
{
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		check_row(&rows[i]);
	}
}

static void a_zookeeper_is_known_by_its_address(void **state KV_UNUSED)
{
	struct fill fill = {.there = true,
			    .has_data = true,
			    .from = {"of /app", .address = OLD},
			    .has_prefix_identity = true};
	struct fill_reader reader = {.copied_ms = AFTER,
				     .ledger = {"of /app/cfg", .address = OLD},
				     .source = "new"};

	assert_int_equal(fill_judge(&fill, &reader), FILL_YES);
}

static void expect_better(const struct fill *better, const struct fill *worse)
{
	assert_int_equal(fill_better(better, worse).time_ms, better->time_ms);
	assert_int_equal(fill_better(worse, better).time_ms, better->time_ms);
}

static void a_complete_fill_counts_before_a_later_one(void **state KV_UNUSED)
{
	struct fill none = {.time_ms = 5};
	struct fill put_back = {.there = true, .time_ms = 4};
	struct fill part = {
	    .there = true, .has_data = true, .is_partial = true, .time_ms = 3};
	struct fill late = {.there = true, .has_data = true, .time_ms = 2};
	struct fill early = {.there = true, .has_data = true, .time_ms = 1};

	expect_better(&put_back, &none);
	expect_better(&part, &put_back);
	expect_better(&early, &part);
	expect_better(&late, &early);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_time_or_the_store_decides),
	    cmocka_unit_test(a_zookeeper_is_known_by_its_address),
	    cmocka_unit_test(a_complete_fill_counts_before_a_later_one)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* test_schedule.c: the time between rounds keeps to the budgets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/upkeep/compare/schedule.h"

#define SECOND UINT64_C(1000)
#define DAY (SECOND * 24 * 3600)

static const struct conf_route no_settings = {};

static void end_round(struct schedule *s, uint64_t wire_bytes)
{
	struct schedule_round round = {.answers = true,
				       .wire_bytes = wire_bytes};

	schedule_note_round(s, &round, 0);
}

static uint64_t interval_after(uint64_t wire_bytes, uint64_t every_ms)
{
	struct conf_route conf = {.verify_every_ms = every_ms};
	struct schedule s = {.conf = &conf};

	end_round(&s, wire_bytes);
	return schedule_due_ms(&s);
}

static void a_route_reads_10_kb_a_second(void **state KV_UNUSED)
{
	assert_int_equal(interval_after(100, 0), 50 * SECOND);
	assert_int_equal(interval_after(6000000, 0), 600 * SECOND);
	assert_int_equal(interval_after(UINT64_C(5000000000), 0), DAY);
}

static void every_only_shortens_the_interval(void **state KV_UNUSED)
{
	assert_int_equal(interval_after(100, DAY), 50 * SECOND);
	assert_int_equal(interval_after(6000000, 60 * SECOND), 60 * SECOND);
}

static void an_agent_reads_200_kb_a_second(void **state KV_UNUSED)
{
	struct verify_turns all = {};
	struct schedule routes[40];

	for (size_t i = 0; i < KV_COUNT(routes); i++) {
		routes[i] =
		    (struct schedule){.conf = &no_settings, .all = &all};
		end_round(&routes[i], 1000000);
	}
	assert_int_equal(schedule_interval_ms(&routes[0]), 200 * SECOND);
	for (size_t i = 1; i < KV_COUNT(routes); i++) {
		schedule_clear(&routes[i]);
	}
	assert_int_equal(schedule_interval_ms(&routes[0]), 100 * SECOND);
}

static void gaps_take_a_tenth_of_the_time(void **state KV_UNUSED)
{
	struct schedule s = {.conf = &no_settings};
	struct schedule_round round = {.calls = 1,
				       .is_fast = true,
				       .answers = true,
				       .wire_bytes = 6000000};

	schedule_call(&s, 0, true);
	assert_int_equal(schedule_due_ms(&s), 0);
	/* This round has begun too early to answer the second call. */
	schedule_call(&s, SECOND, true);
	schedule_note_round(&s, &round, 2 * SECOND);
	assert_true(schedule_is_called(&s));
	assert_int_equal(schedule_due_ms(&s), 20 * SECOND);
	s.is_awaited = true;
	assert_int_equal(schedule_due_ms(&s), 0);
}

static void values_are_read_only_after_a_gap(void **state KV_UNUSED)
{
	struct schedule s = {.conf = &no_settings};

	schedule_call(&s, 0, false);
	assert_false(schedule_wants_values(&s, DAY));
	schedule_call(&s, 0, true);
	assert_true(schedule_wants_values(&s, DAY));
}

static void a_round_of_the_source_postpones_no_other(void **state KV_UNUSED)
{
	struct schedule s = {.conf = &no_settings};
	struct schedule_round round = {
	    .calls = 1, .answers = true, .omits_target = true};

	end_round(&s, 6000000);
	schedule_call_for_source(&s, 100 * SECOND);
	schedule_note_round(&s, &round, 101 * SECOND);
	assert_int_equal(schedule_due_ms(&s), 600 * SECOND);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_route_reads_10_kb_a_second),
	    cmocka_unit_test(every_only_shortens_the_interval),
	    cmocka_unit_test(an_agent_reads_200_kb_a_second),
	    cmocka_unit_test(gaps_take_a_tenth_of_the_time),
	    cmocka_unit_test(values_are_read_only_after_a_gap),
	    cmocka_unit_test(a_round_of_the_source_postpones_no_other),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

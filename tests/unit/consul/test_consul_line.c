/* test_consul_line.c: what is concluded from the time and the length of
 * Consul's answers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "store/consul/client/consul_line.h"

#define KB ((uint64_t)1000)

/* Answers of 440 KB, one after the other, over a line of `rate` bytes a second
 * and so many us there and back; packed ones are half as long. */
static struct consul_line carry(uint64_t trip_us, uint64_t rate, unsigned n)
{
	struct consul_line l = {0};

	line_note(&l, trip_us, 0);
	while (n-- > 0) {
		uint64_t bytes = line_packs(&l) ? 220 * KB : 440 * KB;

		line_note(&l, trip_us + bytes * 1000 * KB / rate, bytes);
	}
	return l;
}

static void a_thin_line_is_worth_packing(void **state)
{
	static const struct {
		uint64_t trip_us;
		uint64_t rate;
		bool packs;
	} cases[] = {
	    {100, 4000000 * KB, false},	   /* one machine */
	    {300, 120000 * KB, false},	   /* one network */
	    {300, 625 * KB, true},	   /* near, and thin */
	    {100 * KB, 625 * KB, true},	   /* far, and thin */
	    {100 * KB, 120000 * KB, false} /* far, and fast */
	};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(cases); i++) {
		for (unsigned n = 1; n < 3 * LINE_ANSWERS; n++) {
			struct consul_line l =
			    carry(cases[i].trip_us, cases[i].rate, n);

			assert_int_equal(line_packs(&l), cases[i].packs);
		}
	}
}

static void short_answers_tell_no_rate(void **state)
{
	struct consul_line l = {0};

	(void)state;
	assert_false(line_packs(&l));
	line_note(&l, 500 * KB, LINE_ANSWER - 1);
	assert_false(line_packs(&l));
	assert_int_equal(line_ahead(&l), LINE_AHEAD_FIRST);
}

/* Each seems slow; the fastest counts. */
static void one_fast_answer_tells(void **state)
{
	struct consul_line l = {0};

	(void)state;
	line_note(&l, 1 * KB, 0);
	line_note(&l, 500 * KB, 440 * KB);
	assert_true(line_packs(&l));
	line_note(&l, 50 * KB, 440 * KB);
	line_note(&l, 500 * KB, 440 * KB);
	assert_false(line_packs(&l));
}

/* A line that was fast once and is thin now, and the other way round. */
static void what_was_long_ago_does_not_count(void **state)
{
	struct consul_line l = carry(1 * KB, 120000 * KB, 1);

	(void)state;
	for (unsigned i = 0; i < 2 * LINE_ANSWERS; i++) {
		line_note(&l, 1000 * KB, 440 * KB);
	}
	assert_true(line_packs(&l));
	line_note(&l, 10 * KB, 220 * KB);
	assert_false(line_packs(&l));
}

static void more_is_under_way_on_a_long_line(void **state)
{
	struct consul_line near = carry(100, 120000 * KB, 1);
	struct consul_line far = carry(100 * KB, 120000 * KB, 1);
	struct consul_line farther = carry(1000 * KB, 120000 * KB, 1);
	struct consul_line thin = carry(100 * KB, 625 * KB, 1);

	(void)state;
	assert_false(line_is_far(&near));
	assert_true(line_is_far(&far));
	assert_int_equal(line_ahead(&near), LINE_AHEAD_LEAST);
	assert_true(line_ahead(&far) > LINE_AHEAD_LEAST);
	assert_int_equal(line_ahead(&farther), LINE_AHEAD_MOST);
	assert_int_equal(line_ahead(&thin), LINE_AHEAD_LEAST);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_thin_line_is_worth_packing),
	    cmocka_unit_test(short_answers_tell_no_rate),
	    cmocka_unit_test(one_fast_answer_tells),
	    cmocka_unit_test(what_was_long_ago_does_not_count),
	    cmocka_unit_test(more_is_under_way_on_a_long_line),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

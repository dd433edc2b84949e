/* test_recent.c: what is kept of a route's last ten minutes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/process/recent.h"

/* Samples once a second, with two writes in each. */
static void pass(struct recent *h, unsigned seconds, uint64_t lag_ms)
{
	while (seconds-- > 0) {
		recent_add(
		    h, (struct recent_sample){.now_ms = h->last.now_ms + 1000,
					      .written = h->last.written + 2,
					      .lag_ms = lag_ms});
	}
}

static struct recent_step sum(const struct recent *h)
{
	struct recent_step steps[RECENT_STEPS], all = {0};

	for (size_t i = recent_steps(h, steps); i-- > 0;) {
		all.ms += steps[i].ms;
		all.written += steps[i].written;
		if (steps[i].lag_ms > all.lag_ms) {
			all.lag_ms = steps[i].lag_ms;
		}
	}
	return all;
}

static void a_young_route_covers_its_age(void **state)
{
	struct recent h = {.last.now_ms = 5000};

	(void)state;
	pass(&h, 25, 0);
	assert_int_equal(sum(&h).ms, 25000);
	assert_int_equal(sum(&h).written, 50);
	assert_int_equal((uint64_t)sum(&h).lag_ms, 0);
}

static void a_peak_is_kept_for_ten_minutes(void **state)
{
	struct recent h = {0};

	(void)state;
	pass(&h, 1003, 0);
	pass(&h, 1, 19500); /* it may grow for another second */
	pass(&h, 600, 0);
	assert_int_equal((uint64_t)sum(&h).lag_ms, 20500);
	assert_int_equal(sum(&h).ms, 604000);
	pass(&h, 10, 0);
	assert_int_equal((uint64_t)sum(&h).lag_ms, 0);
	assert_int_equal(sum(&h).written, 1208);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_young_route_covers_its_age),
	    cmocka_unit_test(a_peak_is_kept_for_ten_minutes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

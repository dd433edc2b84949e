/* test_route_health.c: a route's health as a table, and the loss of most keys.
 * The cases with a running route are in stories/health.story. */
#include "tests/unit/route/test_route_world.h"

#define MINUTE 60000ULL
#define NOW (1000 * MINUTE)
#define AGO(minutes) (NOW - (minutes) * MINUTE)
#define FOLLOWS .phase = ROUTE_FOLLOWING, .seeded = true

static void table(void **state)
{
	/* clang-format off */
	static const struct {
		struct route_status st;
		enum health_level level;
		const char *reason; /* a part of it */
		uint64_t since_ms;
	} rows[] = {
	    {{FOLLOWS, .lag_ms = MINUTE, .foreign = 3}, HEALTH_FINE, "", NOW},
	    {{FOLLOWS, .health = {HEALTH_FINE, AGO(9), ""}}, HEALTH_FINE, "", AGO(9)},
	    {{FOLLOWS, .health = {HEALTH_DEGRADED, AGO(9), ""}}, HEALTH_FINE, "", NOW},
	    {{FOLLOWS, .outage = {AGO(30), AGO(1), {0}, OUTAGE_RECOVERS}}, HEALTH_FINE, "", NOW},
	    {{FOLLOWS, .lag_ms = 2 * MINUTE}, HEALTH_DEGRADED, "behind", AGO(2)},
	    {{FOLLOWS, .lag_ms = 10 * MINUTE}, HEALTH_NEEDS_PERSON, "behind", AGO(10)},
	    {{FOLLOWS, .refused = 1, .quarantine = 1}, HEALTH_DEGRADED, "refused 1 key", NOW},
	    {{FOLLOWS, .refused = 5, .lag_ms = 17 * MINUTE}, HEALTH_NEEDS_PERSON, "refused 5 keys", AGO(17)},
	    {{FOLLOWS, .quarantine = 2, .health = {HEALTH_DEGRADED, AGO(90), ""}}, HEALTH_DEGRADED, "2 keys in quarantine", AGO(90)},
	    {{FOLLOWS, .conflicts_open = 1}, HEALTH_DEGRADED, "its own version", NOW},
	    {{FOLLOWS, .left_out = 1}, HEALTH_DEGRADED, "leaves out", NOW},
	    {{FOLLOWS, .quarantine = 1, .verify.n = {0, 1, 1}}, HEALTH_NEEDS_PERSON, "differences in 2", NOW},
	    {{FOLLOWS, .lost_ms = AGO(59)}, HEALTH_DEGRADED, "half", AGO(59)},
	    {{FOLLOWS, .lost_ms = AGO(60)}, HEALTH_FINE, "", NOW},
	    {{FOLLOWS, .replaced.rollback_ms = AGO(59)}, HEALTH_DEGRADED, "went back", AGO(59)},
	    {{FOLLOWS, .replaced = {.values = 9, .rollback_ms = AGO(60)}}, HEALTH_FINE, "", NOW},
	    {{FOLLOWS, .stopped = true, .phase_since_ms = AGO(3)}, HEALTH_NEEDS_PERSON, "no agent", AGO(3)},
	    /* In the moment of a retry. */
	    {{FOLLOWS, .outage = {AGO(11), 0, {KV_TIMED_OUT, "slow", 0}, OUTAGE_FAILS}}, HEALTH_NEEDS_PERSON, "slow", AGO(11)},
	    {{.phase = ROUTE_RECONCILING, .lag_ms = 99 * MINUTE}, HEALTH_DEGRADED, "first copy", AGO(99)},
	    {{.phase = ROUTE_BACKOFF, .phase_since_ms = AGO(1), .error.text = "down"}, HEALTH_DEGRADED, "down", AGO(1)},
	    {{.phase = ROUTE_BACKOFF, .phase_since_ms = AGO(10), .error.text = "no file"}, HEALTH_NEEDS_PERSON, "no file", AGO(10)},
	    {{.phase = ROUTE_FAILED, .phase_since_ms = NOW, .outage = {AGO(2), 0, {KV_DENIED, "no", 0}, OUTAGE_FAILS}}, HEALTH_NEEDS_PERSON, "no", AGO(2)},
	    {{.phase = ROUTE_HELD, .phase_since_ms = AGO(1), .held = "many"}, HEALTH_NEEDS_PERSON, "many", AGO(1)},
	    {{FOLLOWS, .paused = true, .paused_since_ms = AGO(30), .lag_ms = 30 * MINUTE}, HEALTH_DEGRADED, "paused", AGO(30)},
	    {{FOLLOWS, .paused = true, .paused_since_ms = AGO(120)}, HEALTH_NEEDS_PERSON, "paused", AGO(120)},
	    {{FOLLOWS, .paused = true, .paused_since_ms = AGO(120), .paused_until_ms = 2 * NOW}, HEALTH_DEGRADED, "paused", AGO(120)},
	    {{.phase = ROUTE_CUT, .stopped = true}, HEALTH_FINE, "", NOW},
	    {{.phase = ROUTE_CUT, .phase_since_ms = AGO(1), .awaits_rejoin = true}, HEALTH_NEEDS_PERSON, "failed over", AGO(1)},
	    {{.phase = ROUTE_CUT, .client_changes = 1}, HEALTH_NEEDS_PERSON, "old store", NOW},
	};
	/* clang-format on */

	(void)state;
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		struct route_health h = route_health(&rows[i].st, NOW);

		if (h.level != rows[i].level ||
		    h.since_ms != rows[i].since_ms ||
		    strstr(h.reason, rows[i].reason) == NULL ||
		    (h.reason[0] == '\0') != (h.level == HEALTH_FINE)) {
			fail_msg("row %zu: %s since %llu: %s", i,
				 health_level_name(h.level),
				 (unsigned long long)h.since_ms, h.reason);
		}
	}
}

static void losses(void **state)
{
	struct loss wiped = {0}, slow = {0}, queue = {0}, grown = {0};

	(void)state;
	assert_int_equal(loss_note(&wiped, NOW, 300, true), 0);
	assert_int_equal(loss_note(&wiped, 2 * NOW, 150, false), 0);
	assert_int_equal(loss_note(&wiped, 2 * NOW, 149, false), 300);
	assert_int_equal(loss_note(&wiped, 2 * NOW + MINUTE, 0, false), 0);
	assert_int_equal(loss_note(&wiped, 3 * NOW, 0, false), 0);

	assert_int_equal(loss_note(&grown, NOW, 300, false), 0);
	assert_int_equal(loss_note(&grown, NOW + 2 * MINUTE, 0, false), 300);

	for (uint64_t i = 0, keys = 10000; i < 100; i++, keys -= keys / 20) {
		assert_int_equal(
		    loss_note(&slow, NOW + i * MINUTE, keys, i == 0), 0);
		assert_int_equal(
		    loss_note(&queue, NOW + i * 20000, i % 2 * 500, false), 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(table),
	    cmocka_unit_test(losses),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

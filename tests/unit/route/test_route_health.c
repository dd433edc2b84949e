/* test_route_health.c: a route's health as a table, the loss of most keys, and
 * what a route makes of a target that is full or read-only. */
#include "tests/unit/route/test_route_world.h"

#define MINUTE 60000ULL
#define NOW (1000 * MINUTE)
#define AGO(minutes) (NOW - (minutes)*MINUTE)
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
	    {{.phase = ROUTE_CUT, .stray = 1}, HEALTH_NEEDS_PERSON, "old store", NOW},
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

static void pass_time(struct world *w, uint64_t ms)
{
	uint64_t end = w->sched.now_ms + ms;

	while (w->sched.now_ms < end) {
		step(w);
	}
}

static struct world *following(void)
{
	struct world *w = world_init();

	put(&w->source, "/a", "1", FAKE_OWNER);
	start(w);
	settle(w);
	return w;
}

static void check_recovery(struct world *w, uint64_t least_ms)
{
	struct route_status st;

	pass_time(w, 11 * MINUTE);
	st = status_of(w);
	assert_int_equal(st.phase, ROUTE_FOLLOWING);
	assert_int_equal(st.health.level, HEALTH_FINE);
	assert_true(st.outage.ended_ms >= st.outage.since_ms + least_ms);
	assert_string_equal(count_side_name(&st.outage.error), "target");
	world_finish(w);
}

static void full_target_is_lag_across_a_restart(void **state)
{
	struct world *w = following();
	struct route_counts counts;

	(void)state;
	w->target.no_space_until_ms = UINT64_MAX;
	while (status_of(w).refused == 0) { /* a full server takes some puts */
		put(&w->source, "/b", w->source.index % 2 ? "1" : "2",
		    FAKE_OWNER);
		pass_time(w, 1);
	}
	pass_time(w, 5000);
	route_counts(w->route, &counts);
	assert_true(counts.errors[COUNT_ERROR_NO_SPACE] > 0);
	assert_int_equal(counts.sides[COUNT_SOURCE] + counts.sides[COUNT_AGENT],
			 0);
	stop(w);
	start(w);
	settle(w);
	pass_time(w, 1000);
	assert_int_equal(status_of(w).refused, 1);
	assert_true(status_of(w).lag_ms >= 6000);
	assert_non_null(strstr(status_of(w).health.reason, "no room"));
	w->target.no_space_until_ms = 0;
	check_recovery(w, 1000);
}

static void read_only_target_stays_failed(void **state)
{
	struct world *w = following();
	uint64_t since;

	(void)state;
	w->target.denied_until_ms = UINT64_MAX;
	put(&w->source, "/a", "2", FAKE_OWNER);
	pass_time(w, 20000);
	since = status_of(w).phase_since_ms;
	for (uint64_t end = w->sched.now_ms + 3 * MINUTE; w->sched.now_ms < end;
	     step(w)) {
		assert_int_equal(status_of(w).phase, ROUTE_FAILED);
		assert_int_equal(status_of(w).health.since_ms, since);
	}
	w->target.denied_until_ms = 0;
	check_recovery(w, 3 * MINUTE);
}

/* A server that is starting may refuse credentials that it knows. */
static void brief_refusal_after_an_outage_is_no_failure(void **state)
{
	struct world *w = following();
	uint64_t end = w->sched.now_ms + MINUTE;

	(void)state;
	w->target.outage_until_ms = w->sched.now_ms + 10000;
	put(&w->source, "/a", "2", FAKE_OWNER);
	pass_time(w, 9000);
	w->target.denied_until_ms = UINT64_MAX;
	while (status_of(w).outage.error.status != KV_DENIED) {
		assert_true(w->sched.now_ms < end);
		step(w);
	}
	pass_time(w, 1);
	assert_int_not_equal(status_of(w).phase, ROUTE_FAILED);
	w->target.denied_until_ms = 0;
	check_recovery(w, 5000);
}

static void told_deletes_are_a_loss(void **state)
{
	struct world *w = world_init();
	struct route_counts counts;
	char key[16];

	(void)state;
	for (unsigned i = 0; i < 20; i++) {
		(void)snprintf(key, sizeof key, "/k%02u", i);
		put(&w->source, key, "1", FAKE_OWNER);
	}
	start(w);
	for (unsigned i = 0; i < 20; i++) {
		settle(w);
		route_counts(w->route, &counts);
		assert_int_equal(counts.mass_deletes, i > 10);
		(void)snprintf(key, sizeof key, "/k%02u", i);
		del(&w->source, key, FAKE_OWNER);
	}
	assert_int_equal(status_of(w).health.level, HEALTH_DEGRADED);
	world_finish(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(table),
	    cmocka_unit_test(losses),
	    cmocka_unit_test(told_deletes_are_a_loss),
	    cmocka_unit_test(full_target_is_lag_across_a_restart),
	    cmocka_unit_test(read_only_target_stays_failed),
	    cmocka_unit_test(brief_refusal_after_an_outage_is_no_failure),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* test_route_lag.c: the lag of a route: true while the source is silent, while
 * stores are down, and after a restart; and what it costs to know it. */
#include "tests/unit/route/test_route_world.h"

#define SECOND ((uint64_t)1000)
#define HOUR (3600 * SECOND)

static uint64_t lag(const struct world *w)
{
	return status_of(w).lag_ms;
}

static uint64_t now(const struct world *w)
{
	return w->sched.now_ms;
}

static struct world *following(void)
{
	struct world *w = world_init();

	w->sched.hurry = 0;
	w->source.kind.silent = true;
	put(&w->source, "/a", "1", FAKE_OWNER);
	start(w);
	settle(w);
	return w;
}

/* Runs for so long, while somebody else writes to the source `writes` times a
 * second. Returns the largest lag. */
static uint64_t run(struct world *w, uint64_t ms, unsigned writes)
{
	uint64_t end = now(w) + ms, next = now(w), most = 0;

	while (now(w) < end) {
		if (writes > 0 && now(w) >= next) {
			fake_begin(&w->source);
			fake_end(&w->source);
			next = now(w) + SECOND / writes;
		}
		step(w);
		most = KV_MAX(most, lag(w));
	}
	return most;
}

/* The barrier of `wait` does not wait for the source's next regular question.
 */
static void a_barrier_holds_while_the_source_changes(void **state)
{
	struct world *w = following();
	char value[16];

	(void)state;
	w->source.kind.latency = w->target.kind.latency = 5;
	for (unsigned i = 0; i < 20; i++) {
		uint64_t called = now(w), next = called;

		(void)snprintf(value, sizeof value, "%u", i);
		put(&w->source, "/a", value, FAKE_OWNER);
		while (!route_has_as_of(w->route, called)) {
			assert_true(now(w) < called + SECOND);
			if (i % 2 == 0 && now(w) >= next) {
				put(&w->source, "/busy", value, FAKE_OWNER);
				next = now(w) + 3;
			}
			step(w);
		}
		assert_true(has(&w->target, "/a", value));
	}
	world_finish(w);
}

static void an_idle_hour(void **state)
{
	struct world *w = following();
	uint64_t asked, told, batches;

	(void)state;
	run(w, 5 * SECOND, 0);
	asked = store_answers(w->from);
	told = store_answers(w->to);
	batches = w->counts.batches;
	assert_in_range(run(w, HOUR, 0), 1, 4 * SECOND);
	/* One small question every two seconds. Every 50 seconds, a round lists
	 * both stores, and the quick check asks the target twice. */
	assert_in_range(store_answers(w->from) - asked, 1700, 1801 + 2 * 72);
	assert_in_range(store_answers(w->to) - told, 3 * 71, 4 * 72);
	assert_int_equal(w->counts.batches, batches);
	assert_int_equal(status_of(w).source_index, w->source.index);
	world_finish(w);
}

/* The same over a long line, with and without others who write. */
static void an_hour_far_away(void **state)
{
	struct world *w = following();

	(void)state;
	w->source.kind.latency = 100;
	run(w, 10 * SECOND, 0);
	assert_in_range(run(w, HOUR, 0), 1, 4 * SECOND);
	assert_in_range(run(w, HOUR, 1), 1, 4 * SECOND);
	world_finish(w);
}

/* Other keys of the store change: its index says nothing of the watch. */
static void an_hour_with_neighbours(void **state)
{
	struct world *w = following();

	(void)state;
	run(w, 5 * SECOND, 1);
	assert_in_range(run(w, HOUR, 1), 1, 4 * SECOND);
	assert_in_range(status_of(w).source_index, w->source.index - 3,
			w->source.index);
	world_finish(w);
}

/* As with an etcd before 3.4.25, which has to list all names for it. */
static void a_watch_that_is_dear_to_confirm(void **state)
{
	struct world *w = following();
	uint64_t confirms;

	(void)state;
	w->source.kind.confirm_ms = 700;
	run(w, 60 * SECOND, 1);
	confirms = w->counts.confirms;
	assert_in_range(run(w, HOUR, 1), 1, 35 * SECOND);
	assert_in_range(w->counts.confirms - confirms, 100,
			HOUR / (30 * SECOND));
	world_finish(w);
}

static void ten_minutes_without_stores(void **state)
{
	struct world *w = following();
	uint64_t begin = now(w), end = begin + 600 * SECOND;

	(void)state;
	run(w, 5 * SECOND, 0);
	begin = now(w);
	w->source.outage_until_ms = w->target.outage_until_ms = end;
	fake_cut(&w->source);
	fake_cut(&w->target);
	while (now(w) < end) {
		step(w);
		assert_in_range(lag(w), now(w) - begin,
				now(w) - begin + 4 * SECOND);
	}
	run(w, 90 * SECOND, 0);
	assert_true(run(w, 60 * SECOND, 0) <= 4 * SECOND);
	world_finish(w);
}

/* The watch is dead, and nobody notices. From the first change that it misses
 * the lag grows, until the watch is opened anew. */
static void a_watch_that_lies(void **state)
{
	struct world *w = following();
	uint64_t begin;

	(void)state;
	fake_deafen(&w->source);
	assert_true(run(w, 60 * SECOND, 0) <= 4 * SECOND);
	begin = now(w);
	put(&w->source, "/a", "2", FAKE_OWNER);
	while (now(w) < begin + 15 * SECOND) {
		step(w);
	}
	assert_true(lag(w) > 10 * SECOND);
	assert_true(has(&w->target, "/a", "1"));
	while (!has(&w->target, "/a", "2")) {
		step(w);
	}
	assert_true(now(w) - begin < 40 * SECOND);
	assert_int_equal(w->route->env.counts.watch_resets, 1);
	run(w, 5 * SECOND, 0);
	assert_true(run(w, HOUR, 1) <= 4 * SECOND);
	assert_int_equal(w->route->env.counts.watch_resets, 1);
	world_finish(w);
}

/* Deletes that wait for a person do not hold it back. */
static void a_held_route(void **state)
{
	struct world *w = world_init();
	char key[16];

	(void)state;
	source_relists(w);
	w->conf.max_delete.n = 20;
	for (unsigned i = 0; i < 200; i++) {
		(void)snprintf(key, sizeof key, "/k%03u", i);
		put(&w->source, key, "1", FAKE_OWNER);
	}
	start(w);
	settle(w);
	stop(w);
	for (unsigned i = 0; i < 150; i++) {
		(void)snprintf(key, sizeof key, "/k%03u", i);
		del(&w->source, key, FAKE_OWNER);
	}
	start(w);
	while (status_of(w).phase != ROUTE_HELD) {
		step(w);
	}
	run(w, 5 * SECOND, 0);
	assert_true(run(w, 600 * SECOND, 0) <= 4 * SECOND);
	assert_int_equal(status_of(w).held_keys, 150);
	world_finish(w);
}

/* For 600 s the lag grows a second a second. */
static void check_growth(struct world *w)
{
	uint64_t first = lag(w), begin = now(w);

	while (now(w) < begin + 600 * SECOND) {
		step(w);
		assert_in_range(lag(w), first + now(w) - begin,
				first + now(w) - begin + 4 * SECOND);
	}
}

static void note_done(struct route_command *c)
{
	c->order = ROUTE_ORDER_RESUME;
}

static void a_paused_route(void **state)
{
	struct world *w = following();
	struct route_command c = {.order = ROUTE_ORDER_PAUSE,
				  .done = note_done};

	(void)state;
	run(w, 5 * SECOND, 0);
	route_command(w->route, &c);
	while (c.order == ROUTE_ORDER_PAUSE) {
		step(w);
	}
	check_growth(w);
	route_command(w->route, &c);
	run(w, 10 * SECOND, 0);
	assert_true(lag(w) <= 4 * SECOND);
	world_finish(w);
}

/* `conflict: stop` stops the whole route. */
static void a_stopped_route(void **state)
{
	struct world *w = following();

	(void)state;
	w->conf.conflict = CONF_STOP;
	run(w, 5 * SECOND, 0);
	put(&w->target, "/a", "theirs", FAKE_OWNER);
	put(&w->source, "/a", "2", FAKE_OWNER);
	while (status_of(w).phase != ROUTE_HELD) {
		step(w);
	}
	check_growth(w);
	world_finish(w);
}

/* The target takes nothing, and the source goes on. */
static void a_target_that_refuses(void **state)
{
	struct world *w = following();

	(void)state;
	run(w, 5 * SECOND, 0);
	w->target.denied_until_ms = now(w) + 1000 * SECOND;
	put(&w->source, "/a", "2", FAKE_OWNER);
	step(w);
	check_growth(w);
	world_finish(w);
}

/* The time without an agent counts. */
static void a_restart(void **state)
{
	struct world *w = following();

	(void)state;
	run(w, 10 * SECOND, 0);
	stop(w);
	w->source.outage_until_ms = now(w) + 300 * SECOND;
	w->sched.now_ms += 100 * SECOND;
	start(w);
	run(w, 100 * SECOND, 0);
	assert_in_range(lag(w), 200 * SECOND, 210 * SECOND);
	/* Another one, so that nobody waits for a first copy in vain. */
	stop(w);
	start(w);
	run(w, 50 * SECOND, 0);
	assert_in_range(lag(w), 250 * SECOND, 265 * SECOND);
	run(w, 200 * SECOND, 0);
	assert_true(lag(w) <= 4 * SECOND);
	world_finish(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_barrier_holds_while_the_source_changes),
	    cmocka_unit_test(an_idle_hour),
	    cmocka_unit_test(an_hour_far_away),
	    cmocka_unit_test(an_hour_with_neighbours),
	    cmocka_unit_test(a_watch_that_is_dear_to_confirm),
	    cmocka_unit_test(ten_minutes_without_stores),
	    cmocka_unit_test(a_watch_that_lies),
	    cmocka_unit_test(a_held_route),
	    cmocka_unit_test(a_paused_route),
	    cmocka_unit_test(a_stopped_route),
	    cmocka_unit_test(a_target_that_refuses),
	    cmocka_unit_test(a_restart),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

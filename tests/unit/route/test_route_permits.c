/* test_route_permits.c: the memory budget of a process: who gets a permit, and
 * a route among many others. */
#include "agent/read/follow/follow_int.h"
#include "store/watch/hub.h"
#include "tests/unit/route/test_route_world.h"

#define RIVALS 12
/* Room for a few changes. */
#define ALLOWANCE 4096
#define BURST 400

/* Stands for another route. It is a follow, because a real one looks at its
 * stores. */
struct rival {
	struct follow f;
	bool has_dead_store;
};

static struct permits permits;
static struct rival rivals[RIVALS];

static void ignore(struct permit *p KV_UNUSED)
{
}

static bool has_dead_store(const struct permit *p)
{
	for (size_t i = 0; i < RIVALS; i++) {
		if (p == &rivals[i].f.permit) {
			return rivals[i].has_dead_store;
		}
	}
	return false;
}

static bool shares_delay(const struct permit *holder,
			 const struct permit *other)
{
	return has_dead_store(holder) == has_dead_store(other);
}

static struct permit *rival(size_t i)
{
	return &rivals[i].f.permit;
}

static int set_up(void **state)
{
	static const struct permit_events events = {
	    .granted = ignore, .shares_delay = shares_delay, .overdue = ignore};
	struct world *w = world_init();

	permits_init(&permits, &w->sched.base, PERMITS_MAX);
	w->permits = &permits;
	put(&w->source, "/first", "1", FAKE_OWNER);
	start(w);
	settle(w);
	for (size_t i = 0; i < RIVALS; i++) {
		rivals[i] = (struct rival){.f.env = &w->route->env};
		permit_join(rival(i), &permits, &events);
	}
	permits.allowance = ALLOWANCE;
	*state = w;
	return 0;
}

static int tear_down(void **state)
{
	for (size_t i = 0; i < RIVALS; i++) {
		permit_leave(rival(i));
	}
	world_finish(*state);
	assert_true(list_empty(&permits.held) && list_empty(&permits.awaited));
	return 0;
}

static void run_for(struct world *w, uint64_t ms)
{
	uint64_t end = w->sched.now_ms + ms;

	while (w->sched.now_ms < end) {
		step(w);
	}
}

static void rivals_ask(size_t n)
{
	for (size_t i = 0; i < n; i++) {
		(void)permit_take(rival(i));
	}
}

static size_t rivals_holding(void)
{
	size_t n = 0;

	for (size_t i = 0; i < RIVALS; i++) {
		n += rival(i)->state == PERMIT_HELD ? 1 : 0;
	}
	return n;
}

/* Returns when the route's permit is in that state. */
static void burst_until(struct world *w, enum permit_state state)
{
	char key[16];

	fake_begin(&w->source);
	for (unsigned i = 0; i < BURST; i++) {
		(void)snprintf(key, sizeof key, "/k%u", i);
		fake_put(&w->source, slice_str(key), slice_str("v"),
			 FAKE_OWNER);
	}
	fake_end(&w->source);
	for (unsigned i = 0; w->route->follow.permit.state != state; i++) {
		assert_true(i < STEPS_MAX);
		step(w);
	}
}

static void a_small_change_needs_no_permit(void **state)
{
	struct world *w = *state;

	rivals_ask(RIVALS);
	put(&w->source, "/a", "1", FAKE_OWNER);
	settle(w);
	assert_int_equal(rivals_holding(), PERMITS_MAX);
}

static void a_burst_keeps_its_place_in_the_queue(void **state)
{
	struct world *w = *state;
	uint64_t pulled_ms;

	rivals_ask(PERMITS_MAX);
	burst_until(w, PERMIT_AWAITED);
	rivals_ask(RIVALS);
	run_for(w, PERMIT_EXTRA_MS / 2);
	assert_false(rests(w));
	permit_return(rival(0));
	assert_false(permit_take(rival(0)));
	pulled_ms = w->route->follow.pulled_ms;
	run_for(w, PERMIT_EXTRA_MS / 2);
	/* It has taken one portion, and queues again for the next. */
	assert_true(w->route->follow.pulled_ms > pulled_ms);
	assert_int_equal(w->route->follow.permit.state, PERMIT_AWAITED);
	assert_int_equal(rival(PERMITS_MAX)->state, PERMIT_HELD);
	for (size_t i = 0; i < RIVALS; i++) {
		permit_return(rival(i));
	}
	settle(w);
}

static void a_holder_takes_no_more_while_others_wait(void **state)
{
	struct world *w = *state;
	struct follow *f = &w->route->follow;
	bool alone, with_rivals;

	f->pulled = &(struct store_batch){.n = BURST};
	alone = follow_has_room(f);
	rivals_ask(PERMITS_MAX);
	with_rivals = follow_has_room(f);
	f->pulled = NULL;
	assert_true(alone);
	assert_false(with_rivals);
}

static void read_nothing(struct store_watch *watch KV_UNUSED)
{
}

/* The fake store has no limit, so the test asks in its place. */
static void a_watch_gets_the_permit_of_its_route(void **state)
{
	struct world *w = *state;
	const struct follow *f = &w->route->follow;
	struct store_watch *watch = &subscriber_of(f->watch)->feed->w;

	rivals_ask(PERMITS_MAX);
	assert_false(watch_may_hold(watch, ALLOWANCE + 1, read_nothing));
	run_for(w, 1);
	assert_int_equal(watch_permit_state(watch), PERMIT_AWAITED);
	permit_return(rival(0));
	run_for(w, 1);
	assert_int_equal(watch_permit_state(watch), PERMIT_HELD);
	assert_int_equal(f->permit.state, PERMIT_HELD);
	watch_drained(watch);
	run_for(w, 1);
	assert_int_equal(f->permit.state, PERMIT_NONE);
}

static void a_dead_store_delays_only_its_own_routes(void **state)
{
	struct world *w = *state;

	for (size_t i = 0; i < RIVALS; i++) {
		rivals[i].has_dead_store = true;
	}
	rivals_ask(RIVALS);
	burst_until(w, PERMIT_AWAITED);
	settle(w);
	assert_int_equal(rivals_holding(), PERMITS_MAX);
}

static void stuck_holders_cause_few_extra_permits(void **state)
{
	struct world *w = *state;

	rivals_ask(PERMITS_MAX);
	burst_until(w, PERMIT_AWAITED);
	settle(w);
	rivals_ask(RIVALS);
	run_for(w, 10 * PERMIT_EXTRA_MS);
	assert_int_equal(rivals_holding(), PERMITS_MAX + 3);
}

static void a_failed_route_gives_way(void **state)
{
	struct world *w = *state;

	burst_until(w, PERMIT_HELD);
	w->target.denied_until_ms = UINT64_MAX;
	rivals_ask(PERMITS_MAX);
	run_for(w, PERMIT_EXTRA_MS / 2);
	assert_int_equal(rivals_holding(), PERMITS_MAX);
	assert_int_equal(status_of(w).phase, ROUTE_FAILED);
	w->target.denied_until_ms = 0;
	settle(w);
	assert_true(has(&w->target, "/k399", "v"));
}

static void a_route_drains_without_a_permit(void **state)
{
	struct world *w = *state;

	rivals_ask(RIVALS);
	burst_until(w, PERMIT_AWAITED);
	stop(w);
	assert_true(has(&w->target, "/k399", "v"));
}

/* Restarts the route while the rivals hold all permits for history checks. */
static struct history_check *restart_behind_rivals(struct world *w)
{
	stop(w);
	rivals_ask(PERMITS_MAX);
	w->permits = NULL;
	start(w);
	history_check_share_memory(&w->route->check, &permits);
	return &w->route->check;
}

static void run_until_queued(struct world *w)
{
	for (unsigned i = 0; !permits_are_awaited(&permits); i++) {
		assert_true(i < STEPS_MAX);
		step(w);
	}
}

static void a_check_compares_values_with_a_permit(void **state)
{
	struct world *w = *state;
	struct history_check *c = restart_behind_rivals(w);

	run_until_queued(w);
	assert_false(c->read[1].keys[0].with_value);
	/* As if a restored target had reused the version for another value. */
	c->read[1].keys[0].row.hash = (struct kv_hash){0};
	permit_return(rival(0));
	settle(w);
	assert_true(w->reconciles > 0);
	assert_int_equal(c->permit.state, PERMIT_NONE);
}

static void a_queued_check_stops_at_once(void **state)
{
	struct world *w = *state;
	uint64_t began_ms;

	(void)restart_behind_rivals(w);
	run_until_queued(w);
	began_ms = w->sched.now_ms;
	stop(w);
	assert_true(w->sched.now_ms - began_ms < PERMIT_OVERDUE_MS);
}

static void a_failing_check_does_not_queue(void **state)
{
	struct world *w = *state;

	(void)restart_behind_rivals(w);
	w->source.denied_until_ms = UINT64_MAX;
	run_for(w, PERMIT_EXTRA_MS / 2);
	assert_int_equal(status_of(w).phase, ROUTE_FAILED);
	assert_false(permits_are_awaited(&permits));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(a_small_change_needs_no_permit),
	    TEST(a_burst_keeps_its_place_in_the_queue),
	    TEST(a_holder_takes_no_more_while_others_wait),
	    TEST(a_watch_gets_the_permit_of_its_route),
	    TEST(a_dead_store_delays_only_its_own_routes),
	    TEST(stuck_holders_cause_few_extra_permits),
	    TEST(a_failed_route_gives_way),
	    TEST(a_route_drains_without_a_permit),
	    TEST(a_check_compares_values_with_a_permit),
	    TEST(a_queued_check_stops_at_once),
	    TEST(a_failing_check_does_not_queue),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

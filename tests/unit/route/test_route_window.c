/* test_route_window.c: several batches on their way to a distant target. */
#include "tests/unit/route/test_route_world.h"

#define KEYS 960

static const char *key_of(unsigned i)
{
	static char key[16];

	(void)snprintf(key, sizeof key, "/k%03u", i);
	return key;
}

/* Starts a route that knows how far its target is. */
static void start_at(struct world *w, unsigned latency)
{
	w->target.kind.has_room = true;
	w->target.kind.latency = latency;
	w->sched.hurry = 0;
	start(w);
	settle(w);
	put(&w->source, "/first", "1", FAKE_OWNER);
	settle(w);
}

static void change_all(struct world *w, const char *value)
{
	for (unsigned i = 0; i < KEYS; i++) {
		put(&w->source, key_of(i), value, FAKE_OWNER);
	}
}

static unsigned writes_under_way(const struct world *w)
{
	const struct follow *f = &w->route->follow;
	unsigned n = 0;

	for (size_t i = 0; i < f->n_busy; i++) {
		n += f->lane[i]->request == REQUEST_WRITE ? 1 : 0;
	}
	return n;
}

/* Settles; returns the most writes that were under way together. */
static unsigned carry(struct world *w)
{
	unsigned most = 0;

	for (unsigned i = 0; i < 20 * STEPS_MAX && !rests(w); i++) {
		step(w);
		most = KV_MAX(most, writes_under_way(w));
	}
	assert_true(rests(w));
	return most;
}

/* All keys but `other` have the value, and got it in the order of the source.
 */
static void expect_order(const struct world *w, const char *value,
			 unsigned other)
{
	uint64_t last = 0;

	for (unsigned i = 0; i < KEYS; i++) {
		const struct fake_rev *r = at(&w->target, slice_str(key_of(i)));

		if (i != other) {
			assert_true(has(&w->target, key_of(i), value));
			assert_true(r != NULL && r->index >= last);
			last = r != NULL ? r->index : last;
		}
	}
}

static void many_writes_are_under_way(void **state)
{
	struct world *w = world_init();

	(void)state;
	w->target.kind.goes_on = true;
	start_at(w, 2000);
	change_all(w, "1");
	assert_int_equal(carry(w), FOLLOW_LANES);
	expect_order(w, "1", KEYS);
	world_finish(w);
}

static void a_write_that_overtakes_is_sent_again(void **state)
{
	struct world *w = world_init();

	(void)state;
	start_at(w, 2000);
	change_all(w, "1");
	(void)carry(w);
	assert_true(w->counts.out_of_turn > 0);
	assert_int_equal(w->route->env.pos.cp.counters.splits, 0);
	expect_order(w, "1", KEYS);
	world_finish(w);
}

static void the_order_outlasts_a_conflict(void **state)
{
	struct world *w = world_init();

	(void)state;
	start_at(w, 2000);
	put(&w->target, key_of(40), "theirs", FAKE_FOREIGN);
	change_all(w, "1");
	(void)carry(w);
	expect_order(w, "1", 40);
	assert_true(has(&w->target, key_of(40), "1"));
	assert_int_equal(w->route->env.pos.cp.counters.conflicts, 1);
	world_finish(w);
}

/* Its guard needs the version that the last write has given it. */
static void a_key_waits_for_its_last_write(void **state)
{
	struct world *w = world_init();

	(void)state;
	w->target.kind.goes_on = true;
	start_at(w, 2000);
	for (unsigned i = 0; i < KEYS; i++) {
		put(&w->source, key_of(i % 100), i < KEYS - 100 ? "1" : "2",
		    FAKE_OWNER);
	}
	assert_in_range(carry(w), 2, 7);
	assert_int_equal(w->counts.guards_failed, 0);
	for (unsigned i = 0; i < 100; i++) {
		assert_true(has(&w->target, key_of(i), "2"));
	}
	world_finish(w);
}

static void a_single_change_follows_another(void **state)
{
	struct world *w = world_init();

	(void)state;
	start_at(w, 2000);
	put(&w->source, "/a", "1", FAKE_OWNER);
	while (writes_under_way(w) == 0) {
		step(w);
	}
	put(&w->source, "/b", "1", FAKE_OWNER);
	assert_int_equal(carry(w), 2);
	world_finish(w);
}

static void one_write_at_a_time_to_a_near_target(void **state)
{
	struct world *w = world_init();

	(void)state;
	start_at(w, 5);
	change_all(w, "1");
	assert_int_equal(carry(w), 1);
	world_finish(w);
}

static void one_write_at_a_time_where_a_conflict_stops(void **state)
{
	struct world *w = world_init();

	(void)state;
	w->conf.conflict = CONF_STOP;
	start_at(w, 2000);
	change_all(w, "1");
	assert_int_equal(carry(w), 1);
	world_finish(w);
}

static void lost_answers_invent_no_conflict(void **state)
{
	struct world *w = world_init();

	(void)state;
	w->target.kind.goes_on = true;
	start_at(w, 2000);
	w->target.faults.lost_write = 200;
	change_all(w, "1");
	(void)carry(w);
	assert_true(w->counts.unknown_done > 0 && w->counts.unknown_never > 0);
	for (unsigned i = 0; i < KEYS; i++) {
		assert_true(has(&w->target, key_of(i), "1"));
	}
	assert_int_equal(w->route->env.pos.cp.counters.conflicts, 0);
	world_finish(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(many_writes_are_under_way),
	    cmocka_unit_test(a_write_that_overtakes_is_sent_again),
	    cmocka_unit_test(the_order_outlasts_a_conflict),
	    cmocka_unit_test(a_key_waits_for_its_last_write),
	    cmocka_unit_test(a_single_change_follows_another),
	    cmocka_unit_test(one_write_at_a_time_to_a_near_target),
	    cmocka_unit_test(one_write_at_a_time_where_a_conflict_stops),
	    cmocka_unit_test(lost_answers_invent_no_conflict),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

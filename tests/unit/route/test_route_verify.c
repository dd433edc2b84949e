/* test_route_verify.c: a route compares both stores while it follows. What
 * somebody has changed at the target is found; what the route has not carried
 * yet never is. */
#include "tests/simulation/sim_rand.h"
#include "tests/unit/route/test_route_world.h"

#define KEYS 200

static void ordered(struct route_command *c)
{
	(void)c;
}

static void order(struct world *w, struct route_command *c, enum route_order o)
{
	*c = (struct route_command){.order = o, .done = ordered};
	route_command(w->route, c);
}

static const char *name_of(unsigned i)
{
	static char key[16];

	(void)snprintf(key, sizeof key, "/k%03u", i);
	return key;
}

static struct world *begin_with(unsigned n, bool relists)
{
	struct world *w = world_init();

	if (relists) {
		source_relists(w);
	}
	for (unsigned i = 0; i < n; i++) {
		put(&w->source, name_of(i), "1", FAKE_OWNER);
	}
	start(w);
	settle(w);
	assert_int_equal(status_of(w).verify.ended_ms, 0);
	return w;
}

static struct world *begin(unsigned n)
{
	return begin_with(n, false);
}

static uint64_t found(const struct world *w)
{
	const uint64_t *n = status_of(w).verify.n;

	return n[STATE_MISSING] + n[STATE_EXTRA] + n[STATE_CHANGED];
}

/* Waits for the end of a comparison that is, or will soon be, under way. */
static void until_ended(struct world *w)
{
	uint64_t before = status_of(w).verify.ended_ms;

	for (unsigned i = 0; i < STEPS_MAX; i++) {
		if (status_of(w).verify.ended_ms != before) {
			return;
		}
		step(w);
	}
	fail_msg("no comparison ends");
}

/* One that somebody asks for now. */
static void verify(struct world *w)
{
	struct route_command c;

	order(w, &c, ROUTE_ORDER_VERIFY);
	until_ended(w);
	for (unsigned i = 0; i < STEPS_MAX && status_of(w).command != NULL;
	     i++) {
		step(w);
	}
	assert_null(status_of(w).command);
}

/* The source loses a key, and its watch does not say so. */
static void lose(struct fake_world *w, const char *key)
{
	struct fake_key *k = fake_find(w, slice_str(key));

	k->revs[k->n - 1].present = false;
}

static void expect(struct world *w, uint64_t missing, uint64_t extra,
		   uint64_t changed)
{
	struct verify_status v = status_of(w).verify;

	assert_int_equal(v.n[STATE_MISSING], missing);
	assert_int_equal(v.n[STATE_EXTRA], extra);
	assert_int_equal(v.n[STATE_CHANGED], changed);
	assert_int_equal(v.began_ms, 0);
}

static void changes_at_the_target_are_found(void **state)
{
	struct world *w = begin(KEYS);
	struct verify_status v;

	(void)state;
	verify(w);
	expect(w, 0, 0, 0);
	assert_int_equal(status_of(w).verify.ended_keys, KEYS);
	put(&w->target, "/k007", "theirs", FAKE_FOREIGN);
	del(&w->target, "/k100", FAKE_FOREIGN);
	put(&w->target, "/theirs", "1", FAKE_FOREIGN);
	lose(&w->source, "/k150");
	verify(w);
	expect(w, 1, 1, 1);
	v = status_of(w).verify;
	assert_int_equal(v.n_first, VERIFY_FIRST);
	assert_true(slice_eq(v.first[0].key, slice_str("/k007")));
	/* The source changes the key: the route puts it right. */
	put(&w->source, "/k007", "2", FAKE_OWNER);
	settle(w);
	expect(w, 1, 1, 1);
	verify(w);
	expect(w, 1, 1, 0);
	/* So does a reconcile with all of them, and nobody has to look again.
	 */
	reconcile_now(w);
	for (unsigned i = 0; i < STEPS_MAX && found(w) > 0; i++) {
		step(w);
	}
	expect(w, 0, 0, 0);
	world_finish(w);
}

/* The stream is throttled: what it has not carried is no difference, and what
 * somebody has changed is none before the stream has come so far. */
static void it_waits_for_the_route(void **state)
{
	struct world *w = begin(20);
	uint64_t index;
	struct route_command c;

	(void)state;
	w->conf.max_writes = 1;
	w->conf.limit = CONF_LIMIT_ALL;
	route_take_settings(w->route);
	for (unsigned i = 0; i < 6; i++) {
		put(&w->source, name_of(i), "2", FAKE_OWNER);
	}
	put(&w->target, "/k010", "theirs", FAKE_FOREIGN);
	index = w->source.index;
	order(w, &c, ROUTE_ORDER_VERIFY);
	for (unsigned i = 0; i < STEPS_MAX && found(w) == 0; i++) {
		step(w);
	}
	assert_true(status_of(w).applied >= index);
	for (unsigned i = 0; i < STEPS_MAX && status_of(w).verify.began_ms != 0;
	     i++) {
		step(w);
	}
	expect(w, 0, 0, 1);
	world_finish(w);
}

static void repairs_go_through_the_stream(void **state)
{
	struct world *w = begin(KEYS);

	(void)state;
	w->conf.verify_repair = CONF_REPAIR_YES;
	put(&w->target, "/k007", "theirs", FAKE_FOREIGN);
	del(&w->target, "/k100", FAKE_FOREIGN);
	put(&w->target, "/theirs", "1", FAKE_FOREIGN);
	lose(&w->source, "/k150");
	verify(w);
	expect(w, 0, 0, 0);
	assert_true(has(&w->target, "/k007", "1"));
	assert_true(has(&w->target, "/k100", "1"));
	assert_true(has(&w->target, "/k150", NULL));
	assert_true(has(&w->target, "/theirs", "1"));
	assert_int_equal(status_of(w).counters.reconciles, 1);
	/* Too many at once wait for a person, as everywhere. */
	w->conf.max_delete.kind = CONF_FUSE_DEFAULT;
	for (unsigned i = 0; i < 100; i++) {
		lose(&w->source, name_of(i));
	}
	verify(w);
	assert_true(has(&w->target, "/k099", "1"));
	assert_in_range(status_of(w).held_keys, 50, 100);
	world_finish(w);
}

static void it_goes_on_at_its_place(void **state)
{
	struct world *w = begin(KEYS);
	struct route_command c;
	struct verify_status v;

	(void)state;
	w->conf.verify_rate = 10;
	put(&w->target, "/k007", "theirs", FAKE_FOREIGN);
	order(w, &c, ROUTE_ORDER_VERIFY);
	for (unsigned i = 0; i < STEPS_MAX && status_of(w).verify.keys < 100;
	     i++) {
		step(w);
	}
	stop(w);
	start(w);
	for (unsigned i = 0; i < STEPS_MAX && status_of(w).verify.keys == 0;
	     i++) {
		step(w);
	}
	v = status_of(w).verify;
	assert_in_range(v.keys, 40, KEYS);
	assert_int_equal(v.ended_ms, 0);
	assert_int_equal(v.n[STATE_CHANGED], 1);
	until_ended(w);
	assert_int_equal(status_of(w).verify.ended_keys, KEYS);
	/* It keeps to its rate. */
	assert_true(status_of(w).verify.ended_ms - v.began_ms >= 19000);
	/* One that is ended begins anew. */
	order(w, &c, ROUTE_ORDER_VERIFY);
	for (unsigned i = 0; i < STEPS_MAX && status_of(w).verify.keys < 100;
	     i++) {
		step(w);
	}
	order(w, &c, ROUTE_ORDER_CANCEL);
	for (unsigned i = 0; i < STEPS_MAX && status_of(w).verify.began_ms != 0;
	     i++) {
		step(w);
	}
	expect(w, 0, 0, 1);
	assert_int_equal(status_of(w).verify.keys, 0);
	world_finish(w);
}

static void it_comes_by_itself(void **state)
{
	struct world *w = begin(20);
	uint64_t first;

	(void)state;
	w->conf.verify_every_ms = 3600000;
	route_take_settings(w->route);
	until_ended(w);
	first = status_of(w).verify.ended_ms;
	until_ended(w);
	assert_in_range(status_of(w).verify.ended_ms - first, 3600000, 3700000);
	world_finish(w);
}

/* Keys change, come and go all the time while one comparison follows the other,
 * in any order of events. */
static void a_busy_route_has_no_difference(void **state)
{
	(void)state;
	for (unsigned seed = 0; seed < 12; seed++) {
		struct world *w = begin_with(30, seed % 3 == 0);
		struct sim_rand rand;
		unsigned passes = 0;
		uint64_t ended = 0;

		sim_rand_init(&rand, seed, 3);
		w->sched.fifo = seed % 2 == 0;
		w->conf.verify_every_ms = 1;
		w->conf.verify_rate = 1000000;
		route_take_settings(w->route);
		for (unsigned i = 0; i < 20000 && passes < 20; i++) {
			/* A few keys come and go; the others change. */
			bool flaps = sim_below(&rand, 2) == 0;
			const char *key =
			    name_of((unsigned)sim_below(&rand, flaps ? 3 : 40));

			if (sim_below(&rand, 6) == 0) {
				put(&w->source, key,
				    sim_below(&rand, 2) == 0 ? "1" : "2",
				    FAKE_OWNER);
			} else if (flaps && sim_below(&rand, 6) == 0) {
				del(&w->source, key, FAKE_OWNER);
			}
			step(w);
			assert_int_equal(found(w), 0);
			passes += status_of(w).verify.ended_ms != ended;
			ended = status_of(w).verify.ended_ms;
		}
		assert_true(passes > 3);
		world_finish(w);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(changes_at_the_target_are_found),
	    cmocka_unit_test(it_waits_for_the_route),
	    cmocka_unit_test(repairs_go_through_the_stream),
	    cmocka_unit_test(it_goes_on_at_its_place),
	    cmocka_unit_test(it_comes_by_itself),
	    cmocka_unit_test(a_busy_route_has_no_difference),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

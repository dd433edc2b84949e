/* test_route_verify.c: a change that the route has not copied yet is never
 * reported as a difference, under random load. The other cases are in
 * stories/verify.story. */
#include "tests/simulation/sim_rand.h"
#include "tests/unit/route/test_route_world.h"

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

static uint64_t found(const struct world *w)
{
	const struct route_status status = status_of(w);

	return state_count_differences(status.verify.n) +
	       status.verify.repairs.n;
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
	    cmocka_unit_test(a_busy_route_has_no_difference),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

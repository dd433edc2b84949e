/* test_route_stall.c: a one-shot that stands still ends, and one that moves is
 * never cut. */
#include "tests/unit/route/test_route_world.h"

#define PATIENCE_MS 10000

static struct world *pass(bool mute)
{
	struct world *w = world_init();

	w->source.kind.at = false;
	w->source.kind.silent = true;
	w->source.kind.mute = mute;
	w->source.kind.caps.scan_page = 1;
	w->one_shot = true;
	w->timeout_ms = PATIENCE_MS;
	return w;
}

static void until_done(struct world *w)
{
	while (status_of(w).phase != ROUTE_DONE) {
		step(w);
	}
}

/* All is copied, but the source does not say how far its watch is. */
static void who_stands_still_ends(void **state)
{
	struct world *w = pass(true);

	(void)state;
	put(&w->source, "/a", "1", FAKE_OWNER);
	start(w);
	while (w->route->stage != STAGE_SEED) {
		step(w);
	}
	fake_begin(&w->source); /* a neighbour writes */
	fake_end(&w->source);
	until_done(w);
	assert_int_equal(status_of(w).exit_status, KV_TIMED_OUT);
	assert_non_null(strstr(status_of(w).error.text, "nothing was read"));
	world_finish(w);
}

/* Each answer takes a while, and all of them much longer than the patience. */
static void who_moves_is_not_cut(void **state)
{
	struct world *w = pass(false);
	uint64_t begin = sched_now(&w->sched.base);
	char key[16];

	(void)state;
	for (unsigned i = 0; i < 100; i++) {
		(void)snprintf(key, sizeof key, "/k%02u", i);
		put(&w->source, key, "1", FAKE_OWNER);
	}
	w->source.kind.latency = PATIENCE_MS / 8;
	start(w);
	until_done(w);
	assert_int_equal(status_of(w).exit_status, KV_OK);
	assert_true(has(&w->target, "/k99", "1"));
	assert_true(sched_now(&w->sched.base) - begin > 3 * PATIENCE_MS);
	world_finish(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(who_stands_still_ends),
	    cmocka_unit_test(who_moves_is_not_cut),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* test_route_hold.c: deletes that wait for a person go on waiting, whatever the
 * source gains meanwhile; and keys that a restore of the target brings back. */
#include "tests/unit/route/test_route_world.h"

#define MINUTE_MS (UINT64_C(60) * 1000)
#define RULE(kind, n) ((struct conf_max_delete){kind, n})

static const char *name_of(const char *folder, unsigned i)
{
	static char name[32];

	(void)snprintf(name, sizeof name, "/%s/%03u", folder, i);
	return name;
}

/* One transaction puts, or deletes, the keys from..to-1 of a folder. */
static void change(struct world *w, const char *folder, unsigned from,
		   unsigned to, const char *value)
{
	fake_begin(&w->source);
	for (unsigned i = from; i < to; i++) {
		struct slice key = slice_str(name_of(folder, i));

		if (value != NULL) {
			fake_put(&w->source, key, slice_str(value), FAKE_OWNER);
		} else {
			fake_delete(&w->source, key, FAKE_OWNER);
		}
	}
	fake_end(&w->source);
}

static unsigned at_target(const struct world *w, const char *folder)
{
	unsigned n = 0;

	for (unsigned i = 0; i < 1000; i++) {
		n += has(&w->target, name_of(folder, i), NULL) ? 0 : 1;
	}
	return n;
}

static void pass_time(struct world *w, uint64_t ms)
{
	uint64_t end = w->sched.now_ms + ms;

	while (w->sched.now_ms < end) {
		step(w);
	}
}

/* A route with the default rule that has copied `n` keys to /old. */
static struct world *mirrored(unsigned n, bool relists)
{
	struct world *w = world_init();

	if (relists) {
		source_relists(w);
	}
	w->conf.max_delete = RULE(CONF_FUSE_DEFAULT, 0);
	change(w, "old", 0, n, "v");
	start(w);
	settle(w);
	return w;
}

static void expect_held(struct world *w, unsigned held, unsigned kept)
{
	pass_time(w, 2 * MINUTE_MS);
	assert_int_equal(status_of(w).phase, ROUTE_HELD);
	assert_int_equal(status_of(w).held_keys, held);
	assert_int_equal(at_target(w, "old"), kept);
}

static void answered(struct route_command *c)
{
	assert_int_equal(c->err.status, KV_OK);
}

static void release(struct world *w)
{
	struct route_command c = {.order = ROUTE_ORDER_RELEASE,
				  .hold = status_of(w).hold,
				  .done = answered};

	route_command(w->route, &c);
	pass_time(w, MINUTE_MS);
	assert_int_equal(status_of(w).phase, ROUTE_FOLLOWING);
}

/* A single pass with this rule. Returns how many deletes wait afterwards. */
static uint64_t sync_once(struct world *w, struct conf_max_delete rule)
{
	uint64_t held;

	w->one_shot = true;
	w->conf.max_delete = rule;
	start(w);
	settle(w);
	held = status_of(w).held_keys;
	stop(w);
	return held;
}

static void only_a_person_ends_a_hold(void **state)
{
	(void)state;
	for (unsigned relists = 0; relists < 2; relists++) {
		struct world *w = mirrored(5, relists == 1);

		fake_restore(&w->source, 0, false);
		expect_held(w, 5, 5);
		change(w, "new", 0, 300, "v");
		expect_held(w, 5, 5);
		assert_int_equal(at_target(w, "new"), 300);
		assert_non_null(strstr(status_of(w).held, "was empty"));

		/* Other deletes go on. */
		change(w, "new", 0, 1, NULL);
		expect_held(w, 5, 5);
		assert_int_equal(at_target(w, "new"), 299);

		change(w, "old", 0, 4, "back");
		expect_held(w, 1, 5);
		stop(w);
		start(w);
		expect_held(w, 1, 5);
		route_reconcile(w->route);
		pass_time(w, 90 * MINUTE_MS);
		expect_held(w, 1, 5);
		release(w);
		assert_int_equal(at_target(w, "old"), 4);

		/* The next missing key has nothing to do with that hold. */
		stop(w);
		change(w, "old", 0, 1, NULL);
		assert_int_equal(sync_once(w, RULE(CONF_FUSE_DEFAULT, 0)), 0);
		assert_int_equal(at_target(w, "old"), 3);
		world_finish(w);
	}
}

static void a_hold_ends_when_all_keys_return(void **state)
{
	struct world *w = mirrored(40, true);

	(void)state;
	change(w, "old", 0, 40, NULL);
	expect_held(w, 40, 40);
	change(w, "old", 0, 40, "back");
	settle(w);
	assert_int_equal(status_of(w).held_keys, 0);
	world_finish(w);
}

/* The route is stopped at every step of the reconcile that finds the loss. */
static void a_wipe_that_nobody_saw_holds(void **state)
{
	(void)state;
	for (unsigned stop_at = 0; stop_at < 160; stop_at++) {
		struct world *w = mirrored(10, stop_at % 2 == 1);

		stop(w);
		change(w, "old", 0, 10, NULL);
		change(w, "new", 0, 60, "v");
		fake_compact(&w->source, w->source.index);
		start(w);
		for (unsigned i = 0; i < stop_at; i++) {
			step(w);
		}
		stop(w);
		start(w);
		expect_held(w, 10, 10);
		world_finish(w);
	}
}

static void a_source_that_went_back_has_no_floor(void **state)
{
	struct world *w = mirrored(20, false);
	uint64_t backup = w->source.index;

	(void)state;
	change(w, "old", 20, 30, "v");
	settle(w);
	stop(w);
	fake_restore(&w->source, backup, false);
	change(w, "new", 0, 100, "v");
	start(w);
	expect_held(w, 10, 30);
	assert_non_null(strstr(status_of(w).held, "rolled back"));
	world_finish(w);
}

static void deletes_that_waited_for_the_hour_go(void **state)
{
	struct world *w = mirrored(100, true);

	(void)state;
	change(w, "old", 0, 45, NULL);
	settle(w);
	change(w, "old", 45, 55, NULL);
	expect_held(w, 10, 55);
	stop(w);
	start(w);
	expect_held(w, 10, 55);
	pass_time(w, 80 * MINUTE_MS);
	assert_int_equal(status_of(w).phase, ROUTE_FOLLOWING);
	assert_int_equal(at_target(w, "old"), 45);
	world_finish(w);
}

/* The bound that a script always passes is no decision of a person. */
static void only_a_larger_bound_ends_a_hold(void **state)
{
	struct world *w = mirrored(40, false);

	(void)state;
	stop(w);
	change(w, "old", 0, 40, NULL);
	assert_int_equal(sync_once(w, RULE(CONF_FUSE_COUNT, 100)), 40);
	change(w, "new", 0, 1, "v");
	assert_int_equal(sync_once(w, RULE(CONF_FUSE_COUNT, 100)), 40);
	assert_int_equal(sync_once(w, RULE(CONF_FUSE_DEFAULT, 0)), 40);
	assert_int_equal(sync_once(w, RULE(CONF_FUSE_COUNT, 101)), 0);
	assert_int_equal(at_target(w, "old"), 0);
	world_finish(w);
}

static void a_restored_target_revives_no_key_in_silence(void **state)
{
	struct world *w = mirrored(20, false);
	uint64_t backup;

	(void)state;
	w->conf.max_delete = RULE(CONF_FUSE_PERCENT, 100); /* it waits anyway */
	put(&w->target, "/theirs", "1", FAKE_FOREIGN);
	backup = w->target.index;
	del(&w->target, "/theirs", FAKE_FOREIGN);
	change(w, "old", 0, 2, NULL);
	settle(w);

	/* Without a restore, such a key is somebody else's. */
	put(&w->target, name_of("old", 1), "theirs", FAKE_FOREIGN);
	reconcile_now(w);
	assert_int_equal(status_of(w).foreign, 1);

	fake_restore(&w->target, backup, false);
	expect_held(w, 1, 20);
	assert_non_null(strstr(status_of(w).held, "target was restored"));
	assert_int_equal(status_of(w).foreign, 2);
	assert_int_equal(status_of(w).counters.conflicts, 0);
	stop(w);
	start(w);
	expect_held(w, 1, 20);
	release(w);
	assert_true(has(&w->target, name_of("old", 0), NULL));
	assert_int_equal(at_target(w, "old"), 19);
	assert_true(has(&w->target, "/theirs", "1"));
	world_finish(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(only_a_person_ends_a_hold),
	    cmocka_unit_test(a_hold_ends_when_all_keys_return),
	    cmocka_unit_test(a_wipe_that_nobody_saw_holds),
	    cmocka_unit_test(a_source_that_went_back_has_no_floor),
	    cmocka_unit_test(deletes_that_waited_for_the_hour_go),
	    cmocka_unit_test(only_a_larger_bound_ends_a_hold),
	    cmocka_unit_test(a_restored_target_revives_no_key_in_silence),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* test_route_named.c: many keys have to be read by name at a distant store,
 * because they are absent or in conflict. Many share a trip, and none is read
 * without need. The time is that of the simulation, and passes only on the way
 * to that store. */
#include "tests/unit/route/test_route_world.h"

#define KEYS 960
#define GONE 900
#define TRIP_MS 200 /* on average, there and back */
/* With one scan at a time, there would be a trip for each 16 keys. */
#define MOST_MS (GONE / 16 * TRIP_MS / 2)

static const char *key_of(unsigned i)
{
	static char key[16];

	(void)snprintf(key, sizeof key, "/k%03u", i);
	return key;
}

static struct world *mirrored(bool asks_by_name)
{
	struct world *w = world_init();

	source_relists(w);
	w->source.kind.caps.asks_by_name = asks_by_name;
	w->source.kind.caps.scan_page = KEYS;
	w->target.kind.latency = 0;
	w->sched.hurry = 0;
	for (unsigned i = 0; i < KEYS; i++) {
		put(&w->source, key_of(i), "1", FAKE_OWNER);
	}
	start(w);
	settle(w);
	/* The first check of the target reads keys by name, too. */
	for (unsigned n = 0; w->route->target.answered_ms == 0; n++) {
		assert_true(n < STEPS_MAX);
		step(w);
	}
	return w;
}

static void delete_many(struct world *w)
{
	fake_begin(&w->source);
	for (unsigned i = 0; i < GONE; i++) {
		fake_delete(&w->source, slice_str(key_of(i)), FAKE_OWNER);
	}
	fake_end(&w->source);
}

static void step_until_gone(struct world *w, unsigned i)
{
	for (unsigned n = 0; has(&w->target, key_of(i), "1"); n++) {
		assert_true(n < STEPS_MAX);
		step(w);
	}
}

/* From the first delete at the target to the last. */
static void expect_few_trips(struct world *w)
{
	uint64_t asked = w->counts.scans_of_keys;
	uint64_t begin;

	w->source.kind.latency = TRIP_MS;
	step_until_gone(w, 0);
	begin = w->sched.now_ms;
	step_until_gone(w, GONE - 1);
	assert_in_range(w->sched.now_ms - begin, 0, MOST_MS);
	assert_true(w->counts.scans_of_keys - asked >= GONE / 16);
	assert_true(has(&w->target, key_of(GONE), "1"));
}

static void those_that_a_scan_has_found(void **state)
{
	struct world *w = mirrored(false);

	(void)state;
	stop(w);
	delete_many(w);
	w->one_shot = true;
	start(w);
	expect_few_trips(w);
	world_finish(w);
}

static void those_that_have_waited(void **state)
{
	struct world *w = mirrored(false);

	(void)state;
	stop(w);
	w->conf.max_delete.kind = CONF_FUSE_DEFAULT;
	start(w);
	delete_many(w);
	for (unsigned n = 0; status_of(w).held_keys < GONE; n++) {
		assert_true(n < STEPS_MAX);
		step(w);
	}
	stop(w);
	w->conf.max_delete.kind = CONF_FUSE_PERCENT;
	start(w);
	expect_few_trips(w);
	world_finish(w);
}

/* Returns how many scans asked for keys that the watch has found absent. */
static uint64_t questions_after_a_watch(bool asks_by_name)
{
	struct world *w = mirrored(asks_by_name);
	uint64_t n = w->counts.scans_of_keys;

	delete_many(w);
	settle(w);
	assert_int_equal(status_of(w).keys, KEYS - GONE);
	n = w->counts.scans_of_keys - n;
	world_finish(w);
	return n;
}

static void a_key_is_not_asked_for_twice(void **state)
{
	(void)state;
	assert_true(questions_after_a_watch(false) >= GONE / 16);
	assert_int_equal(questions_after_a_watch(true), 0);
}

/* Such deletes are inferred all the same. */
static void the_fuse_holds_what_a_watch_has_asked_for(void **state)
{
	struct world *w = mirrored(true);

	(void)state;
	stop(w);
	w->conf.max_delete.kind = CONF_FUSE_DEFAULT;
	start(w);
	settle(w);
	delete_many(w);
	for (unsigned n = 0; status_of(w).held_keys < GONE; n++) {
		assert_true(n < STEPS_MAX);
		step(w);
	}
	assert_true(has(&w->target, key_of(0), "1"));
	world_finish(w);
}

/* In one transaction. */
static void put_many(struct fake_world *f, const char *value,
		     enum fake_writer writer)
{
	fake_begin(f);
	for (unsigned i = 0; i < GONE; i++) {
		fake_put(f, slice_str(key_of(i)), slice_str(value), writer);
	}
	fake_end(f);
}

static void conflicts_share_trips(void **state)
{
	struct world *w = mirrored(false);
	size_t most = 0;

	(void)state;
	stop(w);
	w->target.kind.caps.max_loose = KEYS;
	start(w);
	settle(w);
	put_many(&w->target, "theirs", FAKE_FOREIGN);
	put_many(&w->source, "2", FAKE_OWNER);
	w->target.kind.latency = TRIP_MS;
	for (unsigned n = 0; !rests(w); n++) {
		assert_true(n < STEPS_MAX);
		step(w);
		most = KV_MAX(most, w->route->follow.lane[0]->read[1].pending);
	}
	assert_in_range(most, 4, 8); /* scans of the target at a time */
	assert_int_equal(w->route->env.pos.cp.counters.conflicts, GONE);
	assert_true(has(&w->target, key_of(GONE - 1), "2"));
	world_finish(w);
}

/* Its first batches are saved while the checkpoint is still before it. */
static void a_large_transaction_is_not_read_again(void **state)
{
	struct world *w = mirrored(false);
	uint64_t before = w->counts.scans_of_keys;

	(void)state;
	put_many(&w->source, "2", FAKE_OWNER);
	settle(w);
	assert_true(has(&w->target, key_of(GONE - 1), "2"));
	assert_int_equal(w->counts.scans_of_keys, before);
	world_finish(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(those_that_a_scan_has_found),
	    cmocka_unit_test(those_that_have_waited),
	    cmocka_unit_test(conflicts_share_trips),
	    cmocka_unit_test(a_large_transaction_is_not_read_again),
	    cmocka_unit_test(a_key_is_not_asked_for_twice),
	    cmocka_unit_test(the_fuse_holds_what_a_watch_has_asked_for),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

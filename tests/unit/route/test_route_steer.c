/* test_route_steer.c: what a person asks of a route: pause, resume, reconcile,
 * release of deletes that wait, cancel. */
#include "tests/unit/route/test_route_world.h"

#define DAYS_MS UINT64_C(1000000000)

struct order {
	struct route_command c;
	unsigned answers;
};

static void answered(struct route_command *c)
{
	kv_container_of(c, struct order, c)->answers++;
}

/* Gives the order, and returns its answer. */
static struct kv_err give(struct world *w, enum route_order order,
			  uint64_t hold, uint64_t until_ms)
{
	struct order o = {.c = {.order = order,
				.hold = hold,
				.until_ms = until_ms,
				.done = answered}};

	route_command(w->route, &o.c);
	assert_int_equal(o.answers, 0);
	for (unsigned i = 0; i < STEPS_MAX && o.answers == 0; i++) {
		step(w);
	}
	assert_int_equal(o.answers, 1);
	return o.c.err;
}

static void ok(struct world *w, enum route_order order)
{
	struct kv_err err = give(w, order, 0, 0);

	assert_string_equal(err.text, "");
	assert_int_equal(err.status, KV_OK);
}

static void steps(struct world *w, unsigned n)
{
	for (unsigned i = 0; i < n; i++) {
		step(w);
	}
}

/* ---- pause ---- */

/* Puts keys at the source, and sees that none arrives. */
static void check_rest(struct world *w, const char *key)
{
	uint64_t index = w->target.index;

	put(&w->source, key, "later", FAKE_OWNER);
	steps(w, 2000);
	assert_int_equal(status_of(w).phase, ROUTE_PAUSED);
	assert_true(status_of(w).paused);
	assert_int_equal(w->target.index, index);
	assert_true(has(&w->target, key, NULL));
}

static void a_pause_writes_nothing_and_goes_on(void **state)
{
	(void)state;
	for (unsigned relists = 0; relists < 2; relists++) {
		struct world *w = world_init();

		if (relists == 1) {
			source_relists(w);
		}
		put(&w->source, "/a", "1", FAKE_OWNER);
		start(w);
		settle(w);
		put(&w->source, "/b", "1", FAKE_OWNER);
		ok(w, ROUTE_ORDER_PAUSE);
		assert_int_equal(status_of(w).phase, ROUTE_PAUSED);
		check_rest(w, "/c");
		ok(w, ROUTE_ORDER_PAUSE); /* twice is no error */
		w->reconciles = 0;
		ok(w, ROUTE_ORDER_RESUME);
		settle(w);
		assert_true(has(&w->target, "/b", "1"));
		assert_true(has(&w->target, "/c", "later"));
		del(&w->source, "/a", FAKE_OWNER);
		settle(w);
		assert_true(has(&w->target, "/a", NULL));
		assert_int_equal(w->reconciles, 0);
		assert_false(status_of(w).paused);
		ok(w, ROUTE_ORDER_RESUME);
		world_finish(w);
	}
}

static void a_pause_survives_a_restart(void **state)
{
	struct world *w = world_init();
	uint64_t since;

	(void)state;
	start(w);
	settle(w);
	ok(w, ROUTE_ORDER_PAUSE);
	since = status_of(w).paused_since_ms;
	assert_true(since > 0);
	stop(w);
	start(w);
	check_rest(w, "/a");
	assert_int_equal(status_of(w).paused_since_ms, since);
	assert_int_equal(w->reconciles, 0);
	ok(w, ROUTE_ORDER_RESUME);
	settle(w);
	assert_true(has(&w->target, "/a", "later"));
	assert_int_equal(w->reconciles, 0);
	/* And so does its end. */
	stop(w);
	start(w);
	settle(w);
	world_finish(w);
}

/* Whatever is under way, also when a watch was just lost. */
static void a_pause_may_come_at_any_moment(void **state)
{
	(void)state;
	for (unsigned after = 0; after < 120; after++) {
		struct world *w = world_init();
		char key[16];

		if (after % 2 == 0) {
			source_relists(w);
		}
		start(w);
		settle(w);
		for (unsigned i = 0; i < 40; i++) {
			(void)snprintf(key, sizeof key, "/k%u", i);
			put(&w->source, key, "1", FAKE_OWNER);
			if (i % 8 == 0) {
				step(w);
			}
		}
		fake_cut(&w->source);
		steps(w, after / 2);
		ok(w, ROUTE_ORDER_PAUSE);
		check_rest(w, "/a");
		ok(w, ROUTE_ORDER_RESUME);
		settle(w);
		assert_true(has(&w->target, "/k39", "1"));
		assert_int_equal(status_of(w).counters.reconciles, 1);
		world_finish(w);
	}
}

static void a_pause_waits_for_a_slow_write(void **state)
{
	struct world *w = world_init();

	(void)state;
	w->sched.hurry = 0;
	start(w);
	settle(w);
	w->target.holds_writes = true;
	put(&w->source, "/a", "1", FAKE_OWNER);
	while (w->target.held_writes == 0) {
		step(w);
	}
	assert_int_equal(give(w, ROUTE_ORDER_PAUSE, 0, 0).status, KV_TIMED_OUT);
	assert_true(status_of(w).paused);
	w->target.holds_writes = false;
	fake_cut(&w->target);
	ok(w, ROUTE_ORDER_PAUSE);
	check_rest(w, "/b");
	world_finish(w);
}

static void a_pause_outlasts_a_write_without_an_answer(void **state)
{
	struct world *w = world_init();

	(void)state;
	w->sched.hurry = 0;
	start(w);
	settle(w);
	w->target.fate = FATE_LATER;
	w->target.faults.lost_write = 1000;
	put(&w->source, "/a", "1", FAKE_OWNER);
	while (status_of(w).counters.unknown == 0) {
		step(w);
	}
	w->target.faults.lost_write = 0;
	assert_false(list_empty(&w->target.late_writes));
	ok(w, ROUTE_ORDER_PAUSE);
	assert_true(list_empty(&w->target.late_writes));
	check_rest(w, "/b");
	world_finish(w);
}

/* Its end is on the wall clock: also while no agent runs. */
static void a_pause_ends_by_itself(void **state)
{
	struct world *w = world_init();
	uint64_t until;

	(void)state;
	start(w);
	settle(w);
	until = sched_wall(&w->sched.base);
	assert_int_equal(give(w, ROUTE_ORDER_PAUSE, 0, until).status,
			 KV_BAD_ARGUMENT);
	settle(w);
	until += 60000;
	assert_int_equal(give(w, ROUTE_ORDER_PAUSE, 0, until).status, KV_OK);
	assert_int_equal(status_of(w).paused_until_ms, until);
	put(&w->source, "/a", "1", FAKE_OWNER);
	while (sched_wall(&w->sched.base) < until) {
		assert_true(has(&w->target, "/a", NULL));
		step(w);
	}
	settle(w);
	assert_true(has(&w->target, "/a", "1"));
	until = sched_wall(&w->sched.base) + 60000;
	assert_int_equal(give(w, ROUTE_ORDER_PAUSE, 0, until).status, KV_OK);
	/* A longer one takes its place. */
	assert_int_equal(give(w, ROUTE_ORDER_PAUSE, 0, until + DAYS_MS).status,
			 KV_OK);
	w->sched.now_ms += 120000;
	check_rest(w, "/b");
	stop(w);
	w->sched.now_ms += DAYS_MS;
	start(w);
	settle(w);
	assert_true(has(&w->target, "/b", "later"));
	assert_int_equal(w->reconciles, 0);
	world_finish(w);
}

/* What stops a route by itself is no pause: it is not saved as one. */
static void only_a_person_pauses(void **state)
{
	struct world *w = world_init();
	struct state_orders o;
	struct kv_err err = {0};

	(void)state;
	w->conf.conflict = CONF_STOP;
	put(&w->source, "/a", "1", FAKE_OWNER);
	put(&w->target, "/a", "2", FAKE_FOREIGN);
	start(w);
	while (status_of(w).phase != ROUTE_HELD) {
		step(w);
	}
	assert_false(status_of(w).paused);
	assert_int_equal(state_orders_load(w->state, w->name, &o, &err), KV_OK);
	assert_int_equal(o.paused_ms, 0);
	/* A pause ends its tries; after it, it is held for the same reason. */
	ok(w, ROUTE_ORDER_PAUSE);
	check_rest(w, "/b");
	ok(w, ROUTE_ORDER_RESUME);
	while (status_of(w).phase != ROUTE_HELD) {
		step(w);
	}
	assert_true(has(&w->target, "/a", "2"));
	world_finish(w);
}

/* A single pass on the state of a paused route writes nothing, and says so. */
static void a_single_pass_keeps_the_pause(void **state)
{
	struct world *w = world_init();

	(void)state;
	start(w);
	settle(w);
	ok(w, ROUTE_ORDER_PAUSE);
	stop(w);
	put(&w->source, "/a", "1", FAKE_OWNER);
	w->one_shot = true;
	start(w);
	while (status_of(w).phase != ROUTE_DONE) {
		step(w);
	}
	assert_non_null(status_of(w).held);
	assert_true(has(&w->target, "/a", NULL));
	world_finish(w);
}

/* ---- reconcile, cancel ---- */

static void put_many(struct world *w, unsigned n)
{
	char key[16];

	for (unsigned i = 0; i < n; i++) {
		(void)snprintf(key, sizeof key, "/k%03u", i);
		put(&w->source, key, "1", FAKE_OWNER);
	}
}

static void until_phase(struct world *w, enum route_phase phase)
{
	for (unsigned i = 0; status_of(w).phase != phase; i++) {
		assert_true(i < STEPS_MAX);
		step(w);
	}
}

static void a_reconcile_is_begun_once(void **state)
{
	struct world *w = world_init();
	struct kv_err err;

	(void)state;
	put_many(w, 200);
	start(w);
	settle(w);
	assert_null(status_of(w).command);
	put(&w->target, "/k001", "theirs", FAKE_FOREIGN);
	w->reconciles = 0;
	ok(w, ROUTE_ORDER_RECONCILE);
	assert_string_equal(status_of(w).command, "reconcile");
	until_phase(w, ROUTE_RECONCILING);
	ok(w, ROUTE_ORDER_RECONCILE); /* that one is meant */
	err = give(w, ROUTE_ORDER_CANCEL, 0, 0);
	assert_int_equal(err.status, KV_KEY_MODIFIED);
	assert_non_null(strstr(err.text, "cannot be canceled"));
	/* A pause interrupts it; a restart does not forget it. */
	ok(w, ROUTE_ORDER_PAUSE);
	assert_true(has(&w->target, "/k001", "theirs"));
	stop(w);
	start(w);
	ok(w, ROUTE_ORDER_RESUME);
	assert_string_equal(status_of(w).command, "reconcile");
	settle(w);
	assert_true(has(&w->target, "/k001", "1"));
	assert_null(status_of(w).command);
	assert_int_equal(status_of(w).counters.reconciles, 2);
	ok(w, ROUTE_ORDER_CANCEL); /* nothing to cancel is no error */
	world_finish(w);
}

static void a_reconcile_that_waits_is_canceled(void **state)
{
	struct world *w = world_init();

	(void)state;
	put_many(w, 10);
	start(w);
	settle(w);
	ok(w, ROUTE_ORDER_PAUSE);
	ok(w, ROUTE_ORDER_RECONCILE);
	assert_string_equal(status_of(w).command, "reconcile");
	check_rest(w, "/a");
	ok(w, ROUTE_ORDER_CANCEL);
	assert_null(status_of(w).command);
	ok(w, ROUTE_ORDER_RESUME);
	settle(w);
	assert_int_equal(status_of(w).counters.reconciles, 1);
	world_finish(w);
}

/* ---- deletes that wait ---- */

static unsigned count(const struct world *w, const char *prefix, unsigned n)
{
	unsigned found = 0;
	char key[16];

	for (unsigned i = 0; i < n; i++) {
		(void)snprintf(key, sizeof key, "%s%03u", prefix, i);
		found += has(&w->target, key, NULL) ? 0 : 1;
	}
	return found;
}

/* Deletes keys from..to-1 at the source, which does not report it. */
static void lose(struct world *w, unsigned from, unsigned to)
{
	char key[16];

	fake_begin(&w->source);
	for (unsigned i = from; i < to; i++) {
		(void)snprintf(key, sizeof key, "/k%03u", i);
		fake_delete(&w->source, slice_str(key), FAKE_OWNER);
	}
	fake_end(&w->source);
}

/* Of 200 keys, the first 100 are missing. */
static struct world *held_world(void)
{
	struct world *w = world_init();

	source_relists(w);
	w->conf.max_delete.kind = CONF_FUSE_DEFAULT;
	put_many(w, 200);
	start(w);
	settle(w);
	assert_int_equal(status_of(w).hold, 0);
	lose(w, 0, 100);
	until_phase(w, ROUTE_HELD);
	while (status_of(w).held_keys < 100) {
		step(w);
	}
	steps(w, 500);
	assert_int_equal(count(w, "/k", 200), 200);
	assert_true(status_of(w).hold != 0);
	return w;
}

static void until_gone(struct world *w, unsigned left)
{
	for (unsigned i = 0; count(w, "/k", 200) > left; i++) {
		assert_true(i < STEPS_MAX);
		step(w);
	}
}

static void a_release_is_of_what_was_seen(void **state)
{
	struct world *w = held_world();
	uint64_t older = status_of(w).hold;
	struct kv_err err;

	(void)state;
	/* The id stays as long as nothing is added: after a restart, after a
	 * reconcile, and when a key comes back. */
	stop(w);
	start(w);
	until_phase(w, ROUTE_HELD);
	assert_int_equal(status_of(w).hold, older);
	ok(w, ROUTE_ORDER_RECONCILE);
	until_phase(w, ROUTE_RECONCILING);
	steps(w, 20);
	assert_int_equal(status_of(w).hold, 0);
	err = give(w, ROUTE_ORDER_RELEASE, older, 0);
	assert_int_equal(err.status, KV_KEY_MODIFIED);
	until_phase(w, ROUTE_HELD);
	steps(w, 500);
	assert_int_equal(status_of(w).hold, older);
	put(&w->source, "/k000", "back", FAKE_OWNER);
	while (!has(&w->target, "/k000", "back")) {
		step(w);
	}
	steps(w, 500);
	assert_int_equal(status_of(w).held_keys, 99);
	assert_int_equal(status_of(w).hold, older);
	/* More of them: that is another hold. */
	lose(w, 100, 160);
	while (status_of(w).held_keys < 159) {
		step(w);
	}
	steps(w, 500);
	assert_true(status_of(w).hold != older);
	err = give(w, ROUTE_ORDER_RELEASE, older, 0);
	assert_int_equal(err.status, KV_KEY_MODIFIED);
	steps(w, 2000);
	assert_int_equal(count(w, "/k", 200), 200);
	older = status_of(w).hold;
	assert_int_equal(give(w, ROUTE_ORDER_RELEASE, older, 0).status, KV_OK);
	until_gone(w, 41);
	settle(w);
	assert_true(has(&w->target, "/k000", "back"));
	assert_null(status_of(w).command);
	assert_int_equal(status_of(w).hold, 0);
	/* Twice is no error, and lets nothing more through. */
	assert_int_equal(give(w, ROUTE_ORDER_RELEASE, older, 0).status, KV_OK);
	put_many(w, 200);
	settle(w);
	lose(w, 0, 100);
	until_phase(w, ROUTE_HELD);
	steps(w, 2000);
	assert_int_equal(count(w, "/k", 200), 200);
	assert_int_equal(give(w, ROUTE_ORDER_RELEASE, older, 0).status,
			 KV_KEY_MODIFIED);
	world_finish(w);
}

/* What a person has released does not count for the hour of the fuse. */
static void a_release_does_not_count(void **state)
{
	struct world *w = held_world();

	(void)state;
	assert_int_equal(
	    give(w, ROUTE_ORDER_RELEASE, status_of(w).hold, 0).status, KV_OK);
	until_gone(w, 100);
	settle(w);
	lose(w, 100, 105);
	until_gone(w, 95);
	settle(w);
	world_finish(w);
}

/* An earlier put of one of the keys may still land at the target: its delete
 * has to wait until it cannot. Meanwhile the others are carried out, and the
 * route does not try again and again. */
static void a_released_delete_waits_for_a_late_put(void **state)
{
	struct world *w = held_world();
	struct route_env *env = &w->route->env;

	(void)state;
	env->open.lands_until_ms = sched_now(env->sched) + 60000;
	env_open_put_add(env, slice_str("/k000"));
	assert_int_equal(
	    give(w, ROUTE_ORDER_RELEASE, status_of(w).hold, 0).status, KV_OK);
	until_gone(w, 101);
	assert_false(has(&w->target, "/k000", NULL));
	put(&w->source, "/later", "1", FAKE_OWNER);
	while (!has(&w->target, "/later", "1")) {
		step(w); /* the route goes on */
	}
	until_gone(w, 100);
	settle(w);
	world_finish(w);
}

/* The source is asked for each key, and has some of them again. */
static void what_is_there_again_stays(void **state)
{
	struct world *w = held_world();
	uint64_t hold = status_of(w).hold;

	(void)state;
	ok(w, ROUTE_ORDER_PAUSE);
	put(&w->source, "/k007", "1", FAKE_OWNER);
	assert_int_equal(give(w, ROUTE_ORDER_RELEASE, hold, 0).status, KV_OK);
	assert_string_equal(status_of(w).command, "release");
	steps(w, 1000);
	assert_int_equal(count(w, "/k", 200), 200);
	/* It is remembered. */
	stop(w);
	start(w);
	ok(w, ROUTE_ORDER_RESUME);
	until_gone(w, 101);
	settle(w);
	assert_true(has(&w->target, "/k007", "1"));
	assert_int_equal(count(w, "/k", 200), 101);
	world_finish(w);
}

static void the_rest_of_a_release_stays(void **state)
{
	struct world *w = held_world();
	unsigned left;

	(void)state;
	assert_int_equal(
	    give(w, ROUTE_ORDER_RELEASE, status_of(w).hold, 0).status, KV_OK);
	until_gone(w, 199);
	ok(w, ROUTE_ORDER_CANCEL);
	steps(w, 2000);
	left = count(w, "/k", 200);
	/* They are still more than the fuse lets through. */
	assert_true(left > 150 && left < 200);
	assert_null(status_of(w).command);
	assert_int_equal(status_of(w).phase, ROUTE_HELD);
	assert_int_equal(status_of(w).held_keys, left - 100);
	world_finish(w);
}

static void a_conflict_is_not_released(void **state)
{
	struct world *w = world_init();
	struct kv_err err;

	(void)state;
	w->conf.conflict = CONF_STOP;
	put(&w->source, "/a", "1", FAKE_OWNER);
	put(&w->target, "/a", "2", FAKE_FOREIGN);
	start(w);
	until_phase(w, ROUTE_HELD);
	assert_int_equal(status_of(w).hold, 0);
	err = give(w, ROUTE_ORDER_RELEASE, 1, 0);
	assert_int_equal(err.status, KV_KEY_MODIFIED);
	assert_non_null(strstr(err.text, "conflict"));
	/* What the text advises helps. */
	put(&w->target, "/a", "1", FAKE_FOREIGN);
	ok(w, ROUTE_ORDER_RECONCILE);
	settle(w);
	world_finish(w);
}

/* Orders that wait are answered when the route is closed. */
static void a_close_answers_all(void **state)
{
	struct world *w = world_init();
	struct order o[3] = {
	    {.c = {.order = ROUTE_ORDER_RECONCILE, .done = answered}},
	    {.c = {.order = ROUTE_ORDER_PAUSE, .done = answered}},
	    {.c = {.order = ROUTE_ORDER_RESUME, .done = answered}}};

	(void)state;
	start(w);
	settle(w);
	for (size_t i = 0; i < KV_COUNT(o); i++) {
		route_command(w->route, &o[i].c);
	}
	stop(w);
	for (size_t i = 0; i < KV_COUNT(o); i++) {
		assert_int_equal(o[i].answers, 1);
	}
	assert_int_equal(o[0].c.err.status, KV_OK);
	assert_int_equal(o[2].c.err.status, KV_CANCELED);
	world_finish(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_pause_writes_nothing_and_goes_on),
	    cmocka_unit_test(a_pause_survives_a_restart),
	    cmocka_unit_test(a_pause_may_come_at_any_moment),
	    cmocka_unit_test(a_pause_waits_for_a_slow_write),
	    cmocka_unit_test(a_pause_outlasts_a_write_without_an_answer),
	    cmocka_unit_test(a_pause_ends_by_itself),
	    cmocka_unit_test(only_a_person_pauses),
	    cmocka_unit_test(a_single_pass_keeps_the_pause),
	    cmocka_unit_test(a_reconcile_is_begun_once),
	    cmocka_unit_test(a_reconcile_that_waits_is_canceled),
	    cmocka_unit_test(a_release_is_of_what_was_seen),
	    cmocka_unit_test(a_release_does_not_count),
	    cmocka_unit_test(a_released_delete_waits_for_a_late_put),
	    cmocka_unit_test(what_is_there_again_stays),
	    cmocka_unit_test(the_rest_of_a_release_stays),
	    cmocka_unit_test(a_conflict_is_not_released),
	    cmocka_unit_test(a_close_answers_all),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

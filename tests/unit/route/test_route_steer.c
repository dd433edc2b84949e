/* test_route_steer.c: commands to a route, where the test needs its internals.
 * The other cases are in stories/pause.story and release.story. */
#include "agent/write/apply/open_writes.h"
#include "tests/unit/route/test_route_world.h"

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
			  uint64_t hold)
{
	struct order o = {
	    .c = {.order = order, .hold = hold, .done = answered}};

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
	struct kv_err err = give(w, order, 0);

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

/* ---- deletes that wait ---- */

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

/* An earlier put of one of the keys may still land at the target: its delete
 * has to wait until it cannot. Meanwhile the others are carried out, and the
 * route does not try again and again. */
static void a_released_delete_waits_for_a_late_put(void **state)
{
	struct world *w = held_world();
	struct route_env *env = &w->route->env;

	(void)state;
	env->open.lands_until_ms = sched_now(env->sched) + 60000;
	env_open_put_add(env, slice_str("/k000"), false);
	assert_int_equal(give(w, ROUTE_ORDER_RELEASE, status_of(w).hold).status,
			 KV_OK);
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
	    cmocka_unit_test(only_a_person_pauses),
	    cmocka_unit_test(a_released_delete_waits_for_a_late_put),
	    cmocka_unit_test(a_close_answers_all),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

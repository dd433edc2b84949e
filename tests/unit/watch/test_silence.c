/* test_silence.c: what a store finds out about silent watches
 * (store/watch/silence.c), with one watch and with several that share one at
 * the server. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "store/base/mem.h"
#include "store/internal/confirm.h"
#include "store/watch/hub.h"
#include "tests/simulation/fake_store.h"

#define SECOND ((uint64_t)1000)
#define MOST 3

struct world;

/* A user of a watch, who always wants more. */
struct user {
	struct world *w;
	struct store_watch *watch;
	struct store_next next;
	uint64_t position; /* of the last batch */
	uint64_t index;	   /* of the last answer */
	uint64_t asked_ms; /* when that was asked */
	unsigned answers;
	unsigned confirmed;
	unsigned changes;
	bool ended;
	bool stalled;
};

struct world {
	struct region region;
	struct sim_sched sched;
	struct fake_counts counts;
	struct fake_world source;
	struct store_registry registry;
	struct store *st;
	struct user users[MOST];
	size_t n;
	bool closed;
};

static void pull(struct user *u);

static void next_cb(struct store_next *req)
{
	struct user *u = req->data;

	if (req->err.status != KV_OK) {
		u->ended = true;
		u->stalled = req->stalled;
		return;
	}
	u->position = req->batch->index;
	u->changes += (unsigned)req->batch->n;
	store_batch_free(req->batch);
	pull(u);
}

static void pull(struct user *u)
{
	memset(&u->next, 0, sizeof u->next);
	u->next.cb = next_cb;
	u->next.data = u;
	assert_int_equal(store_watch_next(u->watch, &u->next), KV_OK);
}

static void on_asked(void *ctx, uint64_t index, uint64_t asked_ms)
{
	struct user *u = ctx;

	u->answers++;
	u->index = index;
	u->asked_ms = asked_ms;
}

static void on_confirmed(void *ctx)
{
	struct user *u = ctx;

	assert_true(store_watch_reached(u->watch) >= u->position);
	u->confirmed++;
}

static void write_key(struct world *w, const char *key)
{
	fake_begin(&w->source);
	if (key != NULL) {
		fake_put(&w->source, slice_str(key), slice_str("v"),
			 FAKE_OWNER);
	}
	fake_end(&w->source);
}

static void run(struct world *w, uint64_t ms)
{
	uint64_t end = w->sched.now_ms + ms, due;

	while (sim_sched_next_due(&w->sched, &due) && due <= end) {
		(void)sim_sched_step(&w->sched);
	}
	w->sched.now_ms = end;
}

static void listen_to(struct world *w, struct store *st, struct user *u)
{
	struct store_watch_params p = {
	    .asked = on_asked, .confirmed = on_confirmed, .asked_ctx = u};

	u->w = w;
	u->watch = store_watch_open(st, &p);
	assert_non_null(u->watch);
	pull(u);
}

static struct world *world_open(size_t n)
{
	struct world *w = test_calloc(1, sizeof *w);
	struct store_caps *caps = &w->source.kind.caps;
	struct kv_err err = {0};

	sim_sched_init(&w->sched, 5);
	w->sched.hurry = 0;
	fake_world_init(&w->source, "source", &w->sched, &w->region);
	w->source.counts = &w->counts;
	w->source.kind.silent = true;
	w->source.kind.confirm_ms = 1;
	sim_rand_init(&w->source.rand, 7, 11);
	caps->atomic = caps->told_deletes = caps->resumable = true;
	caps->max_ops = 16;
	caps->scan_page = 50;
	w->sched.worlds[0] = &w->source;
	write_key(w, "/a");
	assert_int_equal(store_register(&w->registry, &fake_store_ops, &err),
			 KV_OK);
	assert_int_equal(store_open(&w->registry, &w->sched.base,
				    "fake://source:1", 0, &w->st, &err),
			 KV_OK);
	w->n = n;
	for (size_t i = 0; i < n; i++) {
		listen_to(w, w->st, &w->users[i]);
	}
	run(w, 5 * SECOND);
	return w;
}

static void note_closed(void *ctx)
{
	((struct world *)ctx)->closed = true;
}

static void world_close(struct world *w)
{
	store_close(w->st, note_closed, w);
	while (!w->closed) {
		assert_true(sim_sched_step(&w->sched));
	}
	assert_true(sim_sched_agent_gone(&w->sched));
	store_registry_free(&w->registry);
	region_free(&w->region);
	test_free(w);
}

/* Other keys change: the watches are confirmed, no request ends, and one
 * question is asked for all of them. */
static void check_neighbours(size_t n)
{
	struct world *w = world_open(n);
	uint64_t answers = store_answers(w->st), batches = w->counts.batches;

	for (unsigned i = 0; i < 60; i++) {
		write_key(w, NULL);
		run(w, SECOND);
	}
	run(w, 5 * SECOND);
	assert_in_range(store_answers(w->st) - answers, 30, 34);
	assert_int_equal(w->counts.batches, batches);
	for (size_t i = 0; i < n; i++) {
		struct user *u = &w->users[i];

		assert_int_equal(u->index, w->source.index);
		assert_int_equal(store_watch_reached(u->watch),
				 w->source.index);
		assert_true(w->sched.now_ms - u->asked_ms <= 2 * SECOND);
		assert_true(u->confirmed > 20);
		assert_int_equal(u->changes, 0);
		assert_false(u->ended);
	}
	write_key(w, "/b");
	run(w, SECOND);
	for (size_t i = 0; i < n; i++) {
		assert_int_equal(w->users[i].changes, 1);
		assert_int_equal(w->users[i].position, w->source.index);
	}
	world_close(w);
}

static void neighbours(void **state)
{
	(void)state;
	check_neighbours(1);
}

static void neighbours_of_many(void **state)
{
	(void)state;
	check_neighbours(MOST);
}

/* A slow confirmation is followed by a long rest, which a cutover must not wait
 * for while the writers are stopped. */
static void confirmed_on_demand(void **state)
{
	struct world *w = world_open(1);
	struct store_watch *watch = w->users[0].watch;

	(void)state;
	w->source.kind.confirm_ms = 500;
	write_key(w, NULL);
	run(w, 4 * SECOND);
	write_key(w, NULL);
	run(w, 4 * SECOND);
	assert_true(store_watch_reached(watch) < w->source.index);
	store_watch_confirm(watch, w->source.index);
	run(w, 600);
	assert_int_equal(store_watch_reached(watch), w->source.index);
	world_close(w);
}

/* All who share a dead watch are told. */
static void check_stalled(size_t n)
{
	struct world *w = world_open(n);

	fake_deafen(&w->source);
	run(w, 100 * SECOND);
	assert_false(w->users[0].ended); /* it has missed nothing */
	write_key(w, "/b");
	run(w, 25 * SECOND);
	assert_false(w->users[0].ended);
	run(w, 10 * SECOND);
	for (size_t i = 0; i < n; i++) {
		assert_true(w->users[i].ended && w->users[i].stalled);
		assert_int_equal(w->users[i].next.err.status, KV_NOT_REACHABLE);
		assert_int_equal(w->users[i].changes, 0);
		store_watch_close(w->users[i].watch);
	}
	world_close(w);
}

static void a_dead_watch(void **state)
{
	(void)state;
	check_stalled(1);
}

static void a_dead_watch_of_many(void **state)
{
	(void)state;
	check_stalled(MOST);
}

/* Stores of one server share the question, and it outlives the one that asks.
 */
static void two_stores(void **state)
{
	struct world *w = world_open(1);
	struct user *u = &w->users[1];
	struct kv_err err = {0};
	struct store *st;
	uint64_t answers;

	(void)state;
	assert_int_equal(store_open(&w->registry, &w->sched.base,
				    "fake://source:1", 0, &st, &err),
			 KV_OK);
	listen_to(w, st, u);
	run(w, 5 * SECOND);
	answers = store_answers(w->st) + store_answers(st);
	run(w, 60 * SECOND);
	assert_in_range(store_answers(w->st) + store_answers(st) - answers, 29,
			31);
	assert_in_range(w->sched.now_ms - u->asked_ms, 0, 2 * SECOND);
	store_close(w->st, note_closed, w);
	w->st = st;
	run(w, 60 * SECOND);
	assert_true(w->closed);
	assert_in_range(w->sched.now_ms - u->asked_ms, 0, 2 * SECOND);
	w->closed = false;
	world_close(w);
}

/* Nobody asks when no watch is open. */
static void the_end(void **state)
{
	struct world *w = world_open(1);
	uint64_t scans;

	(void)state;
	store_watch_close(w->users[0].watch);
	run(w, 5 * SECOND);
	scans = w->counts.scans;
	run(w, 60 * SECOND);
	assert_int_equal(w->counts.scans, scans);
	world_close(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(neighbours),
	    cmocka_unit_test(neighbours_of_many),
	    cmocka_unit_test(confirmed_on_demand),
	    cmocka_unit_test(a_dead_watch),
	    cmocka_unit_test(a_dead_watch_of_many),
	    cmocka_unit_test(two_stores),
	    cmocka_unit_test(the_end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

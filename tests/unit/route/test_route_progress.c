/* test_route_progress.c: how far a copy is, and what it has done. */
#include "agent/context/env.h"
#include "agent/read/pace.h"
#include "tests/unit/route/test_route_world.h"

#define N_KEYS 400

static struct world *with_keys(bool tells_left)
{
	struct world *w = world_init();
	char key[16];

	w->source.kind.tells_left = tells_left;
	w->source.kind.latency = 1000;
	for (unsigned i = 0; i < N_KEYS; i++) {
		(void)snprintf(key, sizeof key, "/k%03u", i);
		put(&w->source, key, "12345", FAKE_OWNER);
	}
	return w;
}

/* Runs until about half of the keys are compared. */
static struct copy_progress half_way(struct world *w)
{
	struct copy_progress p;

	do {
		step(w);
		p = status_of(w).progress;
	} while (p.keys < N_KEYS / 2);
	return p;
}

static void a_source_that_counts(void **state)
{
	struct world *w = with_keys(true);
	struct copy_progress p;

	(void)state;
	start(w);
	p = half_way(w);
	assert_true(p.running);
	assert_int_equal(p.total, N_KEYS);
	assert_in_range(p.keys, N_KEYS / 2, N_KEYS - 1);
	assert_true(p.bytes > 0);
	assert_true(p.keys_per_s > 0);
	/* The rate that is shown is rounded. */
	assert_in_range(p.left_s, (N_KEYS - p.keys) / (p.keys_per_s + 1),
			2 * (N_KEYS - p.keys) / (2 * p.keys_per_s - 1) + 1);
	settle(w);
	p = status_of(w).progress;
	assert_false(p.running);
	assert_int_equal(p.keys + p.bytes + p.total + p.keys_per_s, 0);
	world_finish(w);
}

/* From the first write on, and also at less than one key a second. */
static void a_limit_sets_the_time_left(void **state)
{
	static const struct {
		uint64_t writes, bytes, ms_per_key;
	} rows[] = {{10, 0, 100}, {0, 100, 100}, {0, 5, 2000}};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		struct world *w = with_keys(true);
		struct copy_progress p;
		unsigned seen = 0;

		w->sched.hurry = 0;
		w->source.kind.latency = w->target.kind.latency = 1;
		w->conf.max_writes = rows[i].writes;
		w->conf.max_bytes = rows[i].bytes;
		start(w);
		do {
			uint64_t left;

			step(w);
			p = status_of(w).progress;
			left = (N_KEYS - p.keys) * rows[i].ms_per_key / 1000;
			if (p.left_s > 0 && p.keys > 10 &&
			    route_env_of(w->route)->pace.throttled.waiting >
				0) {
				assert_true(p.left_s >= left * 3 / 4);
				assert_true(p.keys_per_s <= 13);
				seen += p.left_s <= left * 5 / 4;
			}
		} while (p.keys < N_KEYS * 3 / 4);
		assert_true(seen > 10);
		world_finish(w);
	}
}

/* Nobody knows the number at the first copy. Later the ledger does. */
static void a_source_that_does_not(void **state)
{
	struct world *w = with_keys(false);
	struct copy_progress p;

	(void)state;
	start(w);
	p = half_way(w);
	assert_int_equal(p.total, 0);
	assert_int_equal(p.left_s, 0);
	settle(w);
	route_reconcile(w->route);
	p = half_way(w);
	/* The key that is being compared may be missing in it. */
	assert_in_range(p.total, N_KEYS - 1, N_KEYS);
	assert_int_equal(p.bytes, 0);
	settle(w);
	world_finish(w);
}

static void what_a_copy_has_done(void **state)
{
	struct world *w = with_keys(true);
	struct copy_result c;

	(void)state;
	put(&w->target, "/k000", "12345", FAKE_FOREIGN);
	start(w);
	assert_int_equal(status_of(w).copied.n, 0);
	settle(w);
	c = status_of(w).copied;
	assert_int_equal(c.n, 1);
	assert_int_equal(c.keys, N_KEYS);
	assert_int_equal(c.put, N_KEYS - 1);
	assert_int_equal(c.bytes, (N_KEYS - 1) * strlen("12345"));
	assert_int_equal(c.equal, 1);
	assert_int_equal(c.deleted, 0);
	assert_true(c.took_ms >= 1000);

	reconcile_now(w);
	c = status_of(w).copied;
	assert_int_equal(c.n, 2);
	assert_int_equal(c.keys, N_KEYS);
	assert_int_equal(c.put + c.bytes + c.deleted, 0);
	world_finish(w);
}

/* The pace is that of the last 10 to 20 seconds. */
static void the_pace_forgets(void **state)
{
	struct pace p;
	uint64_t now = 5000, keys = 0;

	(void)state;
	pace_start(&p, now);
	assert_int_equal(pace_get(&p, now, 0), 0);
	for (unsigned s = 0; s < 100; s++) {
		now += 1000;
		keys += 50;
		pace_note(&p, now, keys);
	}
	assert_int_equal(pace_get(&p, now, keys), 50);
	for (unsigned s = 0; s < 30; s++) {
		now += 1000;
		keys += 700;
		pace_note(&p, now, keys);
	}
	assert_int_equal(pace_get(&p, now, keys), 700);
	/* Nothing more comes. */
	assert_in_range(pace_get(&p, now + 100000, keys), 1, 140);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_source_that_counts),
	    cmocka_unit_test(a_source_that_does_not),
	    cmocka_unit_test(what_a_copy_has_done),
	    cmocka_unit_test(a_limit_sets_the_time_left),
	    cmocka_unit_test(the_pace_forgets),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* test_route_budget.c: max_writes and max_bytes: the bucket, and a route that
 * keeps to it. */
#include "tests/unit/route/test_route_world.h"

#define RATE 1000

/* ---- the bucket --------------------------------------------------------- */

struct taker {
	struct budget_turn turn;
	struct sim_sched *sched;
	uint64_t went_ms; /* 0: not yet */
};

static void taker_go(struct budget_turn *turn)
{
	struct taker *t = kv_container_of(turn, struct taker, turn);

	t->went_ms = t->sched->now_ms;
}

static void take(struct budget *b, struct taker *t, struct sim_sched *s,
		 size_t bytes)
{
	*t = (struct taker){.turn.go = taker_go, .sched = s};
	if (budget_take(b, &t->turn, bytes)) {
		t->went_ms = s->now_ms;
	}
}

static void until_free(struct budget *b, struct sim_sched *s)
{
	while (budget_is_awaited(b)) {
		assert_true(sim_sched_step(s));
	}
}

static void bucket_holds_one_second(void **state)
{
	struct sim_sched s;
	struct budget b;
	struct taker t[4];
	uint64_t begin;

	(void)state;
	sim_sched_init(&s, 5);
	s.now_ms += 100000;
	budget_init(&b, &s.base, NULL, RATE);
	s.now_ms += 60000; /* a rest saves nothing up */
	begin = s.now_ms;
	take(&b, &t[0], &s, 900);
	take(&b, &t[1], &s, 600);
	take(&b, &t[2], &s, 5000); /* larger than the bucket */
	take(&b, &t[3], &s, 10);   /* would fit: first come, first served */
	assert_int_equal(t[0].went_ms, begin);
	assert_int_equal(t[1].went_ms, 0);
	assert_int_equal(t[3].went_ms, 0);
	until_free(&b, &s);
	assert_int_equal(t[1].went_ms, begin + 500);
	assert_int_equal(t[2].went_ms, begin + 1500);
	assert_int_equal(t[3].went_ms, begin + 1500 + 4010);
	budget_clear(&b);
}

static void an_urgent_one_is_second(void **state)
{
	struct sim_sched s;
	struct budget b;
	struct taker t[3];
	struct taker urgent = {.turn = {.go = taker_go, .urgent = true},
			       .sched = &s};
	uint64_t begin;

	(void)state;
	sim_sched_init(&s, 5);
	s.now_ms += 100000;
	begin = s.now_ms;
	budget_init(&b, &s.base, NULL, RATE);
	for (size_t i = 0; i < KV_COUNT(t); i++) {
		take(&b, &t[i], &s, RATE);
	}
	assert_false(budget_take(&b, &urgent.turn, 10));
	until_free(&b, &s);
	assert_int_equal(t[1].went_ms, begin + 1000);
	assert_int_equal(urgent.went_ms, begin + 1010);
	assert_int_equal(t[2].went_ms, begin + 2010);
	budget_clear(&b);
}

static void bucket_takes_another_rate(void **state)
{
	struct sim_sched s;
	struct budget b;
	struct taker t[3];
	uint64_t begin;

	(void)state;
	sim_sched_init(&s, 5);
	s.now_ms += 100000;
	begin = s.now_ms;
	budget_init(&b, &s.base, NULL, RATE);
	take(&b, &t[0], &s, 11000);
	take(&b, &t[1], &s, 500); /* 10.5 s to wait */
	budget_set(&b, 10 * RATE);
	take(&b, &t[2], &s, 10);
	budget_leave(&b, &t[2].turn);
	until_free(&b, &s);
	assert_int_equal(t[1].went_ms, begin + 1050);
	assert_int_equal(t[2].went_ms, 0);
	take(&b, &t[2], &s, 10000);
	assert_int_equal(t[2].went_ms, 0);
	begin = s.now_ms;
	budget_set(&b, 0);
	until_free(&b, &s);
	assert_int_equal(t[2].went_ms, begin);
	budget_clear(&b);
}

/* ---- a route ------------------------------------------------------------ */

/* A bucket that leaks RATE a second: how full what was written makes it. */
struct leak {
	uint64_t at_ms;
	uint64_t written;
	uint64_t level; /* thousandths of a byte */
	uint64_t most;
};

static void leak_look(struct leak *l, const struct world *w)
{
	struct route_status st = status_of(w);
	uint64_t out = (w->sched.now_ms - l->at_ms) * w->conf.max_bytes;

	l->level = l->level > out ? l->level - out : 0;
	l->level += (st.written_bytes - l->written) * 1000;
	l->at_ms = w->sched.now_ms;
	l->written = st.written_bytes;
	l->most = KV_MAX(l->most, l->level / 1000);
}

static void fill(struct world *w, unsigned from, unsigned to)
{
	char key[16];

	for (unsigned i = from; i < to; i++) {
		(void)snprintf(key, sizeof key, "/k%06u", i);
		put(&w->source, key,
		    "forty-two bytes of a value, which are not all",
		    FAKE_OWNER);
	}
}

static void settle_slowly(struct world *w, struct leak *l)
{
	for (unsigned i = 0; i < STEPS_MAX && !rests(w); i++) {
		step(w);
		leak_look(l, w);
	}
	assert_true(rests(w));
}

static void until_awaited(struct world *w, const struct budget *b)
{
	for (unsigned i = 0; i < STEPS_MAX && !budget_is_awaited(b); i++) {
		step(w);
	}
	assert_true(budget_is_awaited(b));
}

static void a_route_keeps_to_it(void **state)
{
	struct world *w = world_init();
	struct leak l = {0};
	uint64_t begin = w->sched.now_ms;
	uint64_t written;

	(void)state;
	w->conf.max_bytes = RATE;
	w->conf.limit = CONF_LIMIT_ALL;
	fill(w, 0, 200);
	start(w);
	settle_slowly(w, &l);
	written = status_of(w).written_bytes;
	assert_true(written > 10 * RATE);
	assert_true(w->sched.now_ms - begin >= written - RATE);
	/* Single changes, and deletes that are told. */
	for (unsigned i = 0; i < 100; i++) {
		fill(w, 200 + i, 201 + i);
		step(w);
		leak_look(&l, w);
	}
	settle_slowly(w, &l);
	for (unsigned i = 0; i < 300; i++) {
		char key[16];

		(void)snprintf(key, sizeof key, "/k%06u", i);
		del(&w->source, key, FAKE_OWNER);
	}
	begin = w->sched.now_ms;
	settle_slowly(w, &l);
	assert_true(w->sched.now_ms - begin >= 300 * 8 - RATE);
	/* It is counted when it is answered, one answer later than another. */
	assert_in_range(l.most, RATE / 2, RATE + RATE / 10);
	assert_true(has(&w->target, "/k000299", NULL));
	world_finish(w);
}

/* What waits goes on by the new bound; nothing is compared anew. */
static void a_route_takes_another_one(void **state)
{
	struct world *w = world_init();
	uint64_t begin;

	(void)state;
	w->conf.max_bytes = 1;
	w->conf.limit = CONF_LIMIT_ALL;
	start(w);
	settle(w);
	w->reconciles = 0;
	fill(w, 0, 200);
	begin = w->sched.now_ms;
	until_awaited(w, &w->route->env.pace.bytes_out);
	w->sched.now_ms += 5000;
	assert_true(status_of(w).lag_ms >= 5000);
	w->conf.max_bytes = 0;
	route_take_settings(w->route);
	settle(w);
	assert_true(w->sched.now_ms - begin < 10000);
	assert_int_equal(w->reconciles, 0);
	assert_true(status_of(w).lag_ms < 5000);
	world_finish(w);
}

/* The copy keeps to max_writes; what follows does not have to, unless a person
 * wants it. The metric has the time that was waited. */
static void only_the_copy_is_bounded(void **state)
{
	struct world *w = world_init();
	struct route_counts c;
	uint64_t begin = w->sched.now_ms;

	(void)state;
	w->conf.max_writes = 10;
	fill(w, 0, 200);
	start(w);
	settle(w);
	route_counts(w->route, &c);
	assert_true(w->sched.now_ms - begin >= 19000);
	assert_in_range(c.throttled_ms, 18000, w->sched.now_ms - begin);
	begin = w->sched.now_ms;
	fill(w, 200, 400);
	settle(w);
	assert_true(w->sched.now_ms - begin < 10000);
	w->conf.limit = CONF_LIMIT_ALL;
	route_take_settings(w->route);
	begin = w->sched.now_ms;
	fill(w, 400, 600);
	settle(w);
	assert_true(w->sched.now_ms - begin >= 19000);
	assert_non_null(at(&w->target, slice_str("/k000599")));
	world_finish(w);
}

/* One that waits for its budget does not stand still. */
static void a_pass_has_its_time(void **state)
{
	struct world *w = world_init();
	uint64_t begin = w->sched.now_ms;

	(void)state;
	w->conf.max_bytes = 1;
	w->one_shot = true;
	w->timeout_ms = 10000;
	fill(w, 0, 3);
	start(w);
	settle(w);
	assert_int_equal(status_of(w).exit_status, KV_OK);
	assert_true(w->sched.now_ms - begin > 3 * w->timeout_ms);
	assert_non_null(at(&w->target, slice_str("/k000002")));
	world_finish(w);
}

/* In the middle of a wait, of a write or of a scan. */
static void it_ends_while_it_waits(void **state)
{
	(void)state;
	for (unsigned reads = 0; reads < 2; reads++) {
		struct world *w = world_init();
		w->conf.max_bytes = 1;
		fill(w, 0, 200);
		start(w);
		until_awaited(w, reads ? &w->route->env.pace.bytes_in
				       : &w->route->env.pace.bytes_out);
		stop(w);
		w->conf.max_bytes = 0;
		start(w);
		settle(w);
		assert_non_null(at(&w->target, slice_str("/k000199")));
		world_finish(w);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(bucket_holds_one_second),
	    cmocka_unit_test(an_urgent_one_is_second),
	    cmocka_unit_test(bucket_takes_another_rate),
	    cmocka_unit_test(a_route_keeps_to_it),
	    cmocka_unit_test(a_route_takes_another_one),
	    cmocka_unit_test(only_the_copy_is_bounded),
	    cmocka_unit_test(a_pass_has_its_time),
	    cmocka_unit_test(it_ends_while_it_waits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

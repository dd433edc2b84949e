/* test_route_story.c: a reconcile that meets a conflict in any order of events,
 * or has to wait for its turn. Simpler cases are in stories/trouble.story. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "agent/route/route_int.h"
#include "store/base/log.h"
#include "tests/simulation/lab.h"

static struct lab *begin(const struct lab_kind *kind)
{
	struct lab *l = test_calloc(1, sizeof *l);

	log_set_level(LOG_LEVEL_ERROR);
	lab_init(l, kind);
	return l;
}

static void end(struct lab *l)
{
	lab_finish(l);
	region_free(&l->region);
	test_free(l);
}

static struct route_status status_of(const struct lab *l)
{
	struct route_status st;

	route_status(l->route, &st);
	return st;
}

static void step_until(struct lab *l, bool (*done)(struct lab *l))
{
	for (unsigned i = 0; !done(l); i++) {
		assert_true(i < LAB_STEPS_MAX);
		lab_step(l);
	}
}

static bool is_held(struct lab *l)
{
	return status_of(l).held != NULL;
}

/* Somebody writes the key that the scan has found missing, at any instant and
 * in many orders of events. If its write meets that conflict, the scan ends in
 * the midst of keys that it would delete. */
static void a_write_stops_the_scan(void **state)
{
	unsigned stopped = 0;

	(void)state;
	for (unsigned run = 0; run < 150; run++) {
		struct lab *l = begin(&(struct lab_kind){
		    .told = true, .atomic = true, .conflict = CONF_STOP});
		char key[16];

		sim_rand_init(&l->sched.rand, run, 1);
		l->conf.delete_policy = CONF_DELETE_ALL;
		l->target.kind.caps.max_ops = 1;
		l->target.kind.caps.scan_page = 1;
		l->source.kind.latency = 0;
		lab_put(&l->source, "/a", "one", FAKE_OWNER);
		lab_put(&l->source, "/b", "one", FAKE_OWNER);
		for (unsigned i = 0; i < 99; i++) {
			(void)snprintf(key, sizeof key, "/x%02u", i);
			lab_put(&l->target, key, "theirs", FAKE_FOREIGN);
		}
		lab_start(l);
		lab_steps(l, run % 50);
		if (!lab_has(&l->target, "/a", "one")) {
			lab_put(&l->target, "/a", "theirs", FAKE_FOREIGN);
			step_until(l, is_held);
			assert_true(lab_has(&l->target, "/a", "theirs"));
			assert_true(lab_has(&l->target, "/x00", "theirs"));
			/* The backlog may not write what was not compared. */
			assert_false(
			    seed_lend(&l->route->seed, slice_str("/x98")));
			stopped += l->target.guards_failed > 0;
		}
		end(l);
	}
	assert_true(stopped > 0);
}

static bool waits_its_turn(struct lab *l)
{
	struct route_status st = status_of(l);

	return st.phase == ROUTE_PROBING && st.error.status == KV_OK &&
	       strstr(st.error.text, "at most 1 at a time") != NULL;
}

static void opened_cb(struct turn *pass)
{
	(void)pass;
}

/* A reconcile waits while as many as are allowed go on, and says so; one that
 * cannot go on lets others in. */
static void one_at_a_time(void **state)
{
	struct lab *l =
	    begin(&(struct lab_kind){.told = true, .atomic = true, .at = true});
	struct turn other = {.begin = opened_cb};
	struct turns turns;

	(void)state;
	turns_init(&turns, &l->sched.base, 1);
	l->turns = &turns;
	assert_true(turns_take(&turns, &other));
	lab_put(&l->source, "/a", "one", FAKE_OWNER);
	lab_start(l);
	step_until(l, waits_its_turn);
	lab_steps(l, 200);
	assert_true(waits_its_turn(l));
	assert_null(lab_now(&l->target, slice_str("/a")));
	turns_give_back(&turns, &other);
	assert_true(lab_rest(l));
	assert_true(turns_take(&turns, &other)); /* it has left */
	turns_give_back(&turns, &other);

	/* Its target goes away in the middle of a reconcile. */
	route_reconcile(l->route);
	while (status_of(l).phase != ROUTE_RECONCILING) {
		lab_step(l);
	}
	l->target.outage_until_ms = UINT64_MAX;
	fake_cut(&l->target);
	assert_false(turns_take(&turns, &other));
	while (other.at != TURN_TAKEN) {
		lab_step(l);
	}
	l->target.outage_until_ms = 0;
	step_until(l, waits_its_turn);
	turns_give_back(&turns, &other);
	assert_true(lab_rest(l));

	/* One that is closed while it waits leaves no trace. */
	assert_true(turns_take(&turns, &other));
	route_reconcile(l->route);
	step_until(l, waits_its_turn);
	lab_finish(l);
	turns_give_back(&turns, &other);
	turns_clear(&turns);
	region_free(&l->region);
	test_free(l);
}

/* A route cannot write before its reverse route has started. With one turn for
 * both, neither may wait for the other to give it back. */
static void share_a_turn(bool is_free)
{
	struct lab *l = begin(&(struct lab_kind){
	    .told = true, .atomic = true, .at = true, .pair = true});
	struct turn other = {.begin = opened_cb};
	struct turns turns;

	turns_init(&turns, &l->sched.base, 1);
	l->turns = &turns;
	lab_put(&l->source, "/a", "one", FAKE_OWNER);
	lab_put(&l->target, "/b", "two", FAKE_FOREIGN);
	lab_start(l);
	if (!is_free) {
		assert_true(turns_take(&turns, &other));
		step_until(l, waits_its_turn);
		lab_steps(l, 200);
		turns_give_back(&turns, &other);
	}
	assert_true(lab_rest(l));
	assert_true(lab_has(&l->target, "/a", "one"));
	assert_true(lab_has(&l->source, "/b", "two"));
	turns_clear(&turns);
	lab_finish(l);
	region_free(&l->region);
	test_free(l);
}

static void a_pair_shares_a_free_turn(void **state KV_UNUSED)
{
	share_a_turn(true);
}

static void a_pair_shares_an_awaited_turn(void **state KV_UNUSED)
{
	share_a_turn(false);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(a_write_stops_the_scan),
	    cmocka_unit_test(one_at_a_time),
	    cmocka_unit_test(a_pair_shares_a_free_turn),
	    cmocka_unit_test(a_pair_shares_an_awaited_turn),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* duo_main.c: one seed of the simulation of a pair.
 *
 *   storm: steps of the agent, users, faults, crashes
 *     --> rest: faults end, users rest --> both follow, both sides are equal
 *     --> nothing is written any more --> a reconcile of both writes nothing
 *     --> both rows of each key are one fact --> close: nothing leaks
 *
 * Before they close, some seeds have a day with a contested key. Some delete
 * keys, restore either store, and go through storm and rest again. All end with
 * a day of transactions.
 *
 * Its options are those of seeds.h and packed.h.
 */
#include <stdlib.h>

#include "../packed.h"
#include "../seeds.h"
#include "duo.h"

#define REST_STEPS 60000
#define REST_MS (UINT64_C(2) * 3600 * 1000)
#define HELD_TRIES 5

/* ---- steps --------------------------------------------------------------- */

static void step(struct duo *d)
{
	d->counts->steps++;
	if (!sim_sched_step(&d->sched)) {
		d->sched.now_ms += 1000;
	}
	duo_reap(d);
	duo_look(d);
	duo_keep_evidence(d);
	duo_steer_release(d);
}

void duo_run_steps(struct duo *d, uint64_t n)
{
	for (uint64_t i = 0; i < n; i++) {
		step(d);
	}
}

static void storm_life(struct duo *d)
{
	const struct duo_plan *p = &d->plan;

	if (d->harness.life == LIFE_DOWN) {
		if (sim_chance(&d->rand, 1, 6)) {
			duo_new_settings(d);
			duo_start(d);
		}
	} else if (p->crash_one_in > 0 &&
		   sim_chance(&d->rand, 1, p->crash_one_in)) {
		duo_crash(d);
	} else if (d->harness.life == LIFE_UP && d->agent.reloads) {
		return;
	} else if (d->harness.life == LIFE_UP && p->reloads &&
		   sim_chance(&d->era_rand, 1, 100)) {
		duo_reload(d);
	} else if (d->harness.life == LIFE_UP && p->stop_one_in > 0 &&
		   sim_chance(&d->rand, 1, p->stop_one_in)) {
		duo_close(d);
	}
}

static void storm(struct duo *d)
{
	for (unsigned i = 0; i < d->plan.storm_steps && !run_failed(); i++) {
		if (sim_chance(&d->rand, 1, d->plan.act_one_in)) {
			duo_act(d);
		}
		duo_steer(d);
		duo_contest_act(d);
		step(d);
		storm_life(d);
	}
}

/* ---- rest ---------------------------------------------------------------- */

typedef bool (*until_fn)(struct duo *d);

static bool run_until(struct duo *d, until_fn until, uint64_t ms)
{
	uint64_t end = d->sched.now_ms + ms;

	for (unsigned i = 0; i < REST_STEPS && d->sched.now_ms <= end; i++) {
		if (run_failed() || until(d)) {
			return !run_failed();
		}
		step(d);
	}
	return false;
}

static bool never(struct duo *d KV_UNUSED)
{
	return false;
}

void duo_run_for(struct duo *d, uint64_t ms)
{
	(void)run_until(d, never, ms);
}

static bool is_down(struct duo *d)
{
	return d->harness.life == LIFE_DOWN;
}

/* Is a route held for a reason that no release ends? */
static bool any_held(struct duo *d)
{
	for (size_t i = 0; i < 2; i++) {
		if (d->agent.status[i].phase == ROUTE_HELD &&
		    d->agent.status[i].held_for != WAIT_NONE &&
		    !duo_awaits_release(d, i)) {
			return true;
		}
	}
	return false;
}

/* Both follow and have saved all, and both sides are equal. */
static bool is_at_rest(struct duo *d)
{
	char why[256];

	if (d->agent.reloads) {
		return false;
	}
	for (size_t i = 0; i < 2; i++) {
		if (d->agent.status[i].phase != ROUTE_FOLLOWING ||
		    d->agent.status[i].saved != d->worlds[i].index ||
		    !list_empty(&d->worlds[i].late_writes)) {
			return false;
		}
	}
	return duo_equal(d, why, sizeof why);
}

static bool is_at_rest_or_held(struct duo *d)
{
	return is_at_rest(d) || any_held(d);
}

static void fail_rest(struct duo *d, const char *when)
{
	char why[256] = "both sides are equal";
	const struct route_status *s = d->agent.status;

	(void)duo_equal(d, why, sizeof why);
	run_fail(
	    "no rest %s: %s; %s, seen %llu, applied %llu, saved %llu of "
	    "%llu; %s, seen %llu, applied %llu, saved %llu of %llu; %s %s",
	    when, why, route_phase_name(s[0].phase),
	    (unsigned long long)s[0].seen, (unsigned long long)s[0].applied,
	    (unsigned long long)s[0].saved,
	    (unsigned long long)d->worlds[0].index,
	    route_phase_name(s[1].phase), (unsigned long long)s[1].seen,
	    (unsigned long long)s[1].applied, (unsigned long long)s[1].saved,
	    (unsigned long long)d->worlds[1].index, s[0].error.text,
	    s[1].error.text);
}

static void expect_rest(struct duo *d, const char *when)
{
	if (!run_until(d, is_at_rest, REST_MS)) {
		fail_rest(d, when);
	}
}

/* Conflicts under `stop` are ended by users. */
static void release(struct duo *d)
{
	char why[256];

	for (int i = 0; i < HELD_TRIES && !run_failed(); i++) {
		if (!run_until(d, is_at_rest_or_held, REST_MS)) {
			fail_rest(d, "after the faults");
			return;
		}
		if (!any_held(d)) {
			return;
		}
		d->counts->held++;
		if (d->conf[0].conflict != CONF_STOP) {
			run_fail("held: %s", d->agent.status[0].held == NULL
						 ? d->agent.status[1].held
						 : d->agent.status[0].held);
			return;
		}
		if (duo_equal(d, why, sizeof why)) {
			duo_run_for(d, 1000);
		}
		duo_make_equal(d);
		route_reconcile(duo_route(d, 0));
		route_reconcile(duo_route(d, 1));
	}
	expect_rest(d, "after what held it was gone");
}

/* Nobody writes, so kvmirror writes nothing. */
static void expect_silence(struct duo *d, uint64_t was, const char *when)
{
	if (!run_failed() && d->agent_writes != was) {
		run_fail("%llu writes %s",
			 (unsigned long long)(d->agent_writes - was), when);
	}
}

static void rest_up(struct duo *d)
{
	uint64_t was;

	if (d->harness.life == LIFE_DOWN) {
		duo_start(d);
	}
	d->person.orders[0].resumed = false;
	d->person.orders[1].resumed = false;
	if (!run_until(d, duo_steer_end, REST_MS)) {
		run_fail("the pair is not resumed");
		return;
	}
	release(d);
	if (run_failed()) {
		return;
	}
	was = d->agent_writes;
	duo_run_for(d, 10000);
	expect_rest(d, "when late writes are dead");
	expect_silence(d, was, "at rest");
	duo_check_rows(d);
	if (run_failed()) {
		return;
	}
	route_reconcile(duo_route(d, 0));
	route_reconcile(duo_route(d, 1));
	duo_run_for(d, 1000);
	expect_rest(d, "after a reconcile");
	expect_silence(d, was, "of a reconcile at rest");
	duo_check_rows(d);
	duo_end_excuses(d);
}

static void rest(struct duo *d)
{
	duo_rest(d);
	trace("---- users rest");
	if (d->harness.life == LIFE_CLOSING &&
	    !run_until(d, is_down, REST_MS)) {
		run_fail("the agent does not close");
	}
	if (!run_failed()) {
		rest_up(d);
	}
}

/* A storm is too short for many deletes to be copied before a restore. */
static void restore_after_deletes(struct duo *d)
{
	size_t side = (size_t)sim_below(&d->era_rand, 2);
	uint64_t backup = d->worlds[side].index;

	duo_work(d);
	release(d);
	if (!run_failed()) {
		duo_unrest(d);
		duo_restore(d, side, backup);
		storm(d);
	}
	if (!run_failed()) {
		rest(d);
	}
}

static void finish(struct duo *d)
{
	duo_close(d);
	if (!run_until(d, is_down, REST_MS)) {
		run_fail("the agent does not close");
	}
	d->counts->converged += !run_failed();
}

/* ---- a run --------------------------------------------------------------- */

static void set_up(struct duo *d, struct sim_mem *mem)
{
	static const char *const names[2] = {"left", "right"};

	sim_sched_init(&d->sched, d->seed);
	trace_set_clock(&d->sched);
	harness_init(&d->harness, &d->sched, mem);
	for (size_t i = 0; i < 2; i++) {
		struct fake_world *w = &d->worlds[i];

		fake_world_init(w, names[i], &d->sched, d->region);
		w->applied = duo_applied;
		w->ctx = d;
		w->trace = trace_is_on() ? trace_world : NULL;
		d->sched.worlds[i] = w;
	}
	duo_plan(d);
	duo_steer_init(d);
	duo_contest_init(d);
	sim_mem_apart(mem, d->plan.apart);
	d->counts->strict += d->strict;
}

static uint64_t run_seed(const struct seeds_run *run)
{
	struct fake_counts faults = {0};
	struct duo *d = calloc(1, sizeof *d);
	uint64_t outcome;

	if (d == NULL) {
		abort();
	}
	d->seed = run->number;
	d->region = run->region;
	d->counts = run->counts;
	d->faults = &faults;
	d->fresh_state = run->fresh_state;
	duo_wrap_set(d);
	duo_plant_set((enum duo_plant)run->plant);
	set_up(d, run->mem);
	storm(d);
	if (!run_failed()) {
		rest(d);
	}
	if (!run_failed() && duo_contest_day(d)) {
		rest_up(d);
	}
	if (!run_failed() && d->plan.restores) {
		restore_after_deletes(d);
	}
	if (!run_failed()) {
		duo_transactions_begin(d);
		expect_rest(d, "after the transactions");
		duo_transactions_end(d);
	}
	if (!run_failed()) {
		finish(d);
	}
	duo_wrap_set(NULL);
	duo_plant_set(DUO_PLANT_none);
	harness_free(&d->harness);
	state_copy_clear(&d->old_state);
#define X(name) d->counts->name += faults.name;
	PACKED_COUNT_MAP(X)
#undef X
	outcome = seeds_outcome(&d->sched);
	free(d);
	return outcome;
}

int main(int argc, char **argv)
{
	static const char *const plants[] = {DUO_PLANT_MAP(SEEDS_NAME)};
	static const char *const counters[] = {DUO_COUNT_MAP(SEEDS_NAME)
						   DUO_EXCUSE_MAP(SEEDS_NAME)};
	static const struct simulation duo = {.name = "duo",
					      .run = run_seed,
					      .option = packed_take_option,
					      .usage = "[--packed]",
					      .plants = plants,
					      .n_plants = KV_COUNT(plants),
					      .counters = counters,
					      .n_counters = KV_COUNT(counters)};

	return seeds_main(&duo, argc, argv);
}

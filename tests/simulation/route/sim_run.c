/* sim_run.c: one seed, from its plan to its verdict.
 *
 *   fill --> storm: steps of the agent, actions of the world, crashes
 *        --> rest: faults end, the source rests, the agent gets time
 *        --> equal (G1) --> late writes are dead --> still equal
 *        --> the quarantine is right --> drift is repaired or listed
 *        --> a reconcile --> equal, foreign keys and drift as the policies say
 *        --> an ordinary day (sim_day.c)
 *        --> close: nothing leaks --> the state's lists are right (G6)
 */
#include "../ha/ha.h"
#include "agent/route/route_int.h"
#include "store/watch/hub.h"

#define REST_STEPS 40000
#define REST_MS (UINT64_C(2) * 3600 * 1000)
#define HELD_MS 90000
/* Enough to retry keys that found no room, but not for the hourly reconcile. */
#define RETRIES_MS (UINT64_C(15) * 60 * 1000)

/* ---- steps --------------------------------------------------------------- */

/* While the agent is down its lease may be all that waits: the clock would jump
 * to its end each time. */
static bool stands_still(struct sim *sim)
{
	return sim->plan.leases && sim->agent.life == LIFE_DOWN &&
	       !sim_chance(&sim->rand, 1, 16);
}

/* Does the route's watch share another one's, or has it fallen behind one? */
static void count_shared(struct sim *sim)
{
	const struct route *r = sim->agent.route;
	const struct subscriber *sub;

	if (sim->agent.life == LIFE_DOWN || r == NULL ||
	    r->follow.watch == NULL) {
		return;
	}
	sub = kv_container_of(r->follow.watch, const struct subscriber, w);
	sim->counts->watches_shared += sub->hub != NULL;
	sim->counts->watches_left_behind +=
	    sub->hub == NULL && (sub->feed == NULL || sub->resuming);
}

static void watch_beside(struct sim *sim)
{
	count_shared(sim);
	beside_act(&sim->beside);
	if (sim->beside.failure[0] != '\0') {
		run_fail("%s", sim->beside.failure);
	}
}

static void step(struct sim *sim)
{
	sim->counts->steps++;
	watch_beside(sim);
	if (sim->ha != NULL) {
		ha_step(sim);
	} else if (stands_still(sim)) {
		return;
	} else if (!sim_sched_step(&sim->sched)) {
		sim->sched.now_ms += 1000; /* nobody waits for anything */
	}
	sim_agent_reap(sim);
	actors_keep_evidence(sim);
	check_step(sim);
}

static bool is_done(const struct sim *sim)
{
	return sim->agent.life == LIFE_UP &&
	       sim->agent.status.phase == ROUTE_DONE;
}

/* What a one-shot that ended well claims. */
static void check_done(struct sim *sim)
{
	const struct route_status *st = &sim->agent.status;

	trace("agent: done, %s, index %llu", kv_status_name(st->exit_status),
	      (unsigned long long)st->end_index);
	if (st->exit_status == KV_OK && st->held == NULL &&
	    !sim->agent.dry_run) {
		check_end_index(sim, st->end_index);
	}
}

static void storm_life(struct sim *sim)
{
	const struct sim_plan *p = &sim->plan;
	struct sim_rand *r = &sim->rand;

	if (sim->agent.life == LIFE_DOWN) {
		if (sim_chance(r, 1, 6)) {
			sim_agent_start(sim);
		}
	} else if (p->crash_one_in > 0 && sim_chance(r, 1, p->crash_one_in)) {
		sim_agent_crash(sim, p->older_state && sim_chance(r, 1, 3));
	} else if (is_done(sim)) {
		check_done(sim);
		sim_agent_close(sim);
	} else if (sim->agent.life == LIFE_UP && p->stop_one_in > 0 &&
		   sim_chance(r, 1, p->stop_one_in)) {
		sim_agent_close(sim);
	} else if (p->older_state && sim_chance(r, 1, 60)) {
		sim_agent_remember_state(sim);
	}
}

static void storm(struct sim *sim)
{
	for (unsigned i = 0; i < sim->plan.storm_steps && !run_failed(); i++) {
		if (sim_chance(&sim->rand, 1, sim->plan.act_one_in)) {
			actors_act(sim);
		}
		orders_act(sim);
		rights_act(sim);
		sim_contest_act(sim);
		step(sim);
		(sim->ha != NULL ? ha_storm : storm_life)(sim);
	}
}

/* ---- rest ---------------------------------------------------------------- */

bool sim_run_until(struct sim *sim, until_fn until, uint64_t ms)
{
	uint64_t end = sim->sched.now_ms + ms;

	for (unsigned i = 0; i < REST_STEPS && sim->sched.now_ms <= end; i++) {
		if (run_failed() || until(sim)) {
			return !run_failed();
		}
		step(sim);
	}
	return false;
}

static bool never(struct sim *sim)
{
	(void)sim;
	return false;
}

void sim_run_for(struct sim *sim, uint64_t ms)
{
	(void)sim_run_until(sim, never, ms);
}

static bool is_down(struct sim *sim)
{
	return sim->agent.life == LIFE_DOWN;
}

static bool mirrors(struct sim *sim, bool strict)
{
	return sim->sched.steps % 16 == 0 && check_looks_equal(sim, strict);
}

static bool is_held(const struct sim *sim)
{
	return sim->agent.life == LIFE_UP &&
	       sim->agent.status.phase == ROUTE_HELD;
}

/* A route that a conflict holds stands still; one whose deletes wait goes on.
 * While changes are still to come, both sides can be equal by chance. */
static bool is_equal(struct sim *sim)
{
	const struct route_status *st = &sim->agent.status;

	if (is_held(sim) && sim->conf.conflict == CONF_STOP) {
		return true;
	}
	return (is_held(sim) || st->phase == ROUTE_FOLLOWING) &&
	       st->applied >= sim->source.index && mirrors(sim, false);
}

/* The route asked for a reconcile, and it is over. */
static bool is_reconciled(struct sim *sim)
{
	return sim->agent.status.phase == ROUTE_FOLLOWING &&
	       sim->agent.status.counters.reconciles > sim->reconciles_before;
}

static bool is_judged(struct sim *sim)
{
	return is_held(sim) || is_reconciled(sim);
}

static bool is_strict(struct sim *sim)
{
	return is_reconciled(sim) && mirrors(sim, true);
}

static void fail_converge(struct sim *sim, bool strict, const char *when)
{
	char why[256] = "equal, but the route does not follow";
	const struct route_status *st = &sim->agent.status;

	(void)check_mirror(sim, strict, why, sizeof why);
	run_fail("G1: no convergence %s: %s; phase %s, seen %llu, applied "
		 "%llu, saved %llu, source %llu%s%s",
		 when, why, route_phase_name(st->phase),
		 (unsigned long long)st->seen, (unsigned long long)st->applied,
		 (unsigned long long)st->saved,
		 (unsigned long long)sim->source.index,
		 st->error.status == KV_OK ? "" : ", error: ", st->error.text);
}

static void expect_equal(struct sim *sim, bool strict, const char *when)
{
	char why[256];

	if (!run_failed() && !check_mirror(sim, strict, why, sizeof why)) {
		run_fail("G1: not equal %s: %s", when, why);
	}
}

static void await_right_quarantine(struct sim *sim)
{
	uint64_t end = sim->sched.now_ms + RETRIES_MS;
	char why[256];

	while (!run_failed() && !is_held(sim) &&
	       !check_quarantine(sim, why, sizeof why)) {
		if (sim->sched.now_ms > end) {
			run_fail("G6: without a reconcile, %s", why);
		}
		sim_run_for(sim, 5000);
	}
}

static void expect_reason_for_hold(struct sim *sim)
{
	const char *held = sim->agent.status.held;

	if (!check_held_ok(sim)) {
		run_fail("held without a reason: %s",
			 held == NULL ? "?" : held);
	}
}

/* Held: judged anew by a reconcile; then there must be a reason. */
static bool held_to_the_end(struct sim *sim)
{
	if (!is_held(sim)) {
		return false;
	}
	route_reconcile(sim->agent.route);
	sim_run_for(sim, HELD_MS);
	if (!is_held(sim)) {
		return false;
	}
	expect_reason_for_hold(sim);
	return true;
}

/* Without any command. False: the route is held, or the run has failed. */
static bool heals(struct sim *sim)
{
	bool is_healed;

	sim->must_heal = true;
	is_healed = sim_run_until(sim, is_equal, ROUNDS_HEAL_MS);
	if (!is_healed) {
		fail_converge(sim, false, "by itself");
	}
	sim->must_heal = false;
	return is_healed && !held_to_the_end(sim);
}

static void rest_following(struct sim *sim)
{
	/* Longer than a lease stands that nobody renews any more. */
	uint64_t grace = sim->target.kind.caps.write_timeout_ms +
			 UINT64_C(1000) + 2 * sim_lease_ms(sim);

	if (sim->agent.life == LIFE_DOWN) {
		sim_agent_start(sim);
	}
	sim->person.resumed = false;
	if (!sim_run_until(sim, orders_end, REST_MS)) {
		run_fail("the route is not resumed");
		return;
	}
	actors_touch(sim);
	actors_show_rewind(sim);
	if (!sim_run_until(sim, is_equal, REST_MS)) {
		fail_converge(sim, false, "after the faults");
		return;
	}
	if (held_to_the_end(sim)) {
		return;
	}
	if (!sim_run_until(sim, is_equal, REST_MS)) {
		fail_converge(sim, false, "after it was held");
		return;
	}
	if (is_held(sim)) {
		expect_reason_for_hold(sim);
		return;
	}
	sim_run_for(sim, grace);
	/* The last change may have met a conflict that holds the route. */
	if (sim->conf.conflict == CONF_STOP &&
	    !sim_run_until(sim, is_equal, HELD_MS)) {
		fail_converge(sim, false, "when late writes are dead");
		return;
	}
	if (held_to_the_end(sim)) {
		return;
	}
	expect_equal(sim, false, "when late writes are dead");
	await_right_quarantine(sim);
	if (run_failed() || !heals(sim)) {
		return;
	}
	sim->reconciles_before = sim->agent.status.counters.reconciles;
	route_reconcile(sim->agent.route);
	/* A route that a conflict holds tries again now and then, and is not in
	 * phase HELD meanwhile: what counts is how that ends. */
	if (!sim_run_until(sim, is_reconciled, HELD_MS) &&
	    (!sim_run_until(sim, is_judged, HELD_MS) ||
	     (is_held(sim) && !check_held_ok(sim)))) {
		fail_converge(sim, true, "by a reconcile");
		return;
	}
	if (is_held(sim)) {
		return;
	}
	if (!sim_run_until(sim, is_strict, HELD_MS)) {
		fail_converge(sim, true, "after a reconcile");
		return;
	}
	sim_run_for(sim, 5000 + 2 * sim_lease_ms(sim));
	expect_equal(sim, true, "after the last reconcile");
	/* It may have begun another one by itself, which empties the lists. */
	if (!sim_run_until(sim, is_reconciled, HELD_MS)) {
		fail_converge(sim, true, "after the last reconcile");
	}
	if (!run_failed()) {
		sim_session_check_sum(sim);
		day_pass(sim);
	}
	sim->converged = !run_failed();
}

static bool is_over(struct sim *sim)
{
	return is_done(sim);
}

static bool nothing_late(struct sim *sim)
{
	return list_empty(&sim->target.late_writes);
}

static void rest_one_shot(struct sim *sim)
{
	if (sim->agent.life == LIFE_UP) {
		sim_agent_close(sim);
		(void)sim_run_until(sim, is_down, REST_MS);
	}
	(void)sim_run_until(sim, nothing_late, REST_MS);
	if (run_failed()) {
		return;
	}
	sim_agent_start(sim);
	if (!sim_run_until(sim, is_over, REST_MS)) {
		fail_converge(sim, true, "of a one-shot");
		return;
	}
	check_done(sim);
	if (sim->agent.status.exit_status == KV_OK &&
	    sim->agent.status.held == NULL) {
		expect_equal(sim, true, "after a one-shot");
		sim->converged = !run_failed();
	} else if (!check_held_ok(sim)) {
		run_fail("the last one-shot ended with %s: %s%s",
			 kv_status_name(sim->agent.status.exit_status),
			 sim->agent.status.error.text,
			 sim->agent.status.held == NULL
			     ? ""
			     : sim->agent.status.held);
	}
}

static void add_counters(struct sim *sim)
{
	const struct state_counters *c = &sim->agent.status.counters;

	sim->counts->reconciles += c->reconciles;
	sim->counts->conflicts += c->conflicts;
	sim->counts->repaired += c->repaired;
	sim->counts->adopted += c->adopted;
	sim->counts->splits += c->splits;
	sim->counts->torn += c->torn;
	sim->counts->unknown += c->unknown;
	sim->counts->released += c->released;
}

static void rest(struct sim *sim)
{
	actors_rest(sim);
	rights_grant_all(sim);
	sim_session_raise_limit(sim);
	fake_contest_end(&sim->target);
	trace("---- the source rests");
	if (sim->ha != NULL) {
		ha_rest(sim);
	}
	if (sim->agent.life == LIFE_CLOSING &&
	    !sim_run_until(sim, is_down, REST_MS)) {
		run_fail("the agent does not close");
	}
	if (sim->agent.life == LIFE_UP && sim->agent.one_shot &&
	    !sim->plan.one_shot) {
		sim_agent_close(sim);
		(void)sim_run_until(sim, is_down, REST_MS);
	}
	if (run_failed()) {
		return;
	}
	if (sim->plan.one_shot) {
		rest_one_shot(sim);
	} else {
		rest_following(sim);
	}
	add_counters(sim);
	if (run_failed()) {
		return;
	}
	if (sim->ha != NULL) {
		ha_finish(sim);
	} else {
		sim_agent_close(sim);
	}
	if (!sim_run_until(sim, is_down, REST_MS)) {
		run_fail("the agent does not close");
	}
	if (sim->converged && !run_failed()) {
		check_lists(sim);
		sim->counts->converged++;
	}
}

/* ---- a run --------------------------------------------------------------- */

static void set_up(struct sim *sim)
{
	sim_sched_init(&sim->sched, sim->seed);
	trace_set_clock(&sim->sched);
	sim_agent_init(sim);
	fake_world_init(&sim->source, "source", &sim->sched, sim->region);
	fake_world_init(&sim->target, "target", &sim->sched, sim->region);
	sim->sched.worlds[0] = &sim->source;
	sim->sched.worlds[1] = &sim->target;
	plan_draw(sim);
	beside_init(&sim->beside, sim->seed);
	orders_init(sim);
	sim_session_init(sim);
	sim_contest_init(sim);
	sim_mem_apart(sim->mem, sim->plan.apart);
	for (size_t i = 0; i < 2; i++) {
		sim->sched.worlds[i]->applied = check_applied;
		sim->sched.worlds[i]->expired = check_expired;
		sim->sched.worlds[i]->ctx = sim;
		sim->sched.worlds[i]->trace =
		    trace_is_on() ? trace_world : NULL;
	}
	if (sim->ha != NULL) {
		ha_init(sim);
	}
	plan_fill(sim);
}

/* Nothing of a failed run may reach into the next one. */
static void tear_down(struct sim *sim)
{
	if (sim->ha != NULL) {
		ha_free(sim);
	}
	harness_free(&sim->harness);
	state_copy_clear(&sim->old_state);
	sim->counts->watches_beside += sim->beside.batches;
}

void sim_run(struct sim *sim)
{
	set_up(sim);
	storm(sim);
	if (!run_failed()) {
		rest(sim);
	}
	tear_down(sim);
}

/* ha_run.c: what befalls the agents, and how a run with `ha` ends.
 *
 *   storm: kills, stops, freezes, partitions, seized locks, a damaged journal,
 *          `ha` switched on and off
 *   --> calm: a take-over against the clock --> convergence (sim_run.c)
 *   --> an idle leader --> a new agent loads the journal: its lists are right
 */
#include <string.h>

#include "ha.h"
#include "state/record/records.h"

#define PATIENCE_MS 300000

static bool one_in(struct sim *sim, uint64_t n)
{
	return n > 0 && sim_chance(&sim->rand, 1, n);
}

void ha_init(struct sim *sim)
{
	struct ha *ha = sim->ha;

	ha->n = (size_t)sim_range(&sim->rand, 2, HA_AGENTS);
	ha->ttl_ms = sim->conf.ha_ttl_ms;
	ha->ops = ha_store_ops(sim);
	ha->switches = one_in(sim, 5);
	ha->damages = one_in(sim, 8);
	ha->freezes = !one_in(sim, 3);
	ha->setting = ha->switches && one_in(sim, 2) ? HA_OFF : HA_ON;
	for (size_t i = 0; i < ha->n; i++) {
		struct ha_agent *a = &ha->agents[i];

		a->sim = sim;
		a->name[0] = (char)('A' + i);
		sim_mem_init(&a->mem, trace_is_on());
		sim_sched_init(&a->sched, sim_next(&sim->rand));
		a->sched.hurry = 0;
		a->sched.fifo = sim->sched.fifo;
		memcpy(a->sched.worlds, sim->sched.worlds,
		       sizeof a->sched.worlds);
	}
	sim->target.applied = ha_applied;
	ha_look(sim);
}

void ha_free(struct sim *sim)
{
	ha_enter(sim, NULL);
	for (size_t i = 0; i < sim->ha->n; i++) {
		struct ha_agent *a = &sim->ha->agents[i];

		state_close(a->state);
		sim_mem_drop(&a->mem);
		state_copy_clear(&a->file);
		state_copy_clear(&a->older);
	}
	sim->state = NULL;
}

/* Runs one thing, of an agent that is not frozen or of the servers. */
void ha_step(struct sim *sim)
{
	struct ha *ha = sim->ha;
	struct sim_sched *s = &sim->sched;
	struct ha_agent *next = NULL;
	uint64_t first, due, ties = 1;

	if (ha->asked == NULL && sim->person.waits) {
		ha->asked = ha->leader;
	}
	if (!sim->quiet && one_in(sim, s->hurry)) {
		s->now_ms += sim_range(&sim->rand, 1, 60);
	}
	ha_look(sim);
	(void)sim_sched_next_due(s, &first);
	for (size_t i = 0; i < ha->n; i++) {
		struct ha_agent *a = &ha->agents[i];

		(void)sim_sched_next_due(&a->sched, &due);
		due = KV_MAX(due, a->frozen_until_ms);
		ties = due < first ? 1 : ties + (due == first);
		if (due <= first && one_in(sim, ties)) {
			first = due;
			next = a;
		}
	}
	s->now_ms = first == UINT64_MAX ? s->now_ms + 1000 : first;
	for (size_t i = 0; i < ha->n; i++) {
		ha->agents[i].sched.now_ms = s->now_ms;
	}
	if (next == NULL) {
		unsigned hurry = s->hurry;

		s->hurry = 0;
		(void)sim_sched_step(s);
		s->hurry = hurry;
	} else {
		s->steps++;
		ha_enter(sim, next);
		(void)sim_sched_step(&next->sched);
		ha_reap(next);
	}
	ha->asked = sim->person.waits ? ha->asked : NULL;
	ha_look(sim);
}

/* ---- the storm ---- */

static bool is_down(const struct ha_agent *a)
{
	return a->life == LIFE_DOWN;
}

static bool are_down(struct sim *sim)
{
	for (size_t i = 0; i < sim->ha->n; i++) {
		if (!is_down(&sim->ha->agents[i])) {
			return false;
		}
	}
	return true;
}

/* Its next start finds an older file, or none. */
static void lose_file(struct ha_agent *a, bool older)
{
	trace("agent %s: its state is %s", a->name,
	      older && a->older.bytes != NULL ? "older" : "lost");
	a->sim->counts->states_lost++;
	state_copy_clear(&a->file);
	if (older) {
		a->file = a->older;
		a->older = (struct state_copy){0};
	}
	a->knows_all = false;
	a->knows_pause = false;
}

static void kill_agent(struct ha_agent *a)
{
	struct sim *sim = a->sim;

	if (!is_down(a)) {
		ha_kill(a);
	}
	if (sim->ha->setting == HA_ON && one_in(sim, 2)) {
		lose_file(a, sim->plan.older_state);
	}
}

static void end_all(struct sim *sim, bool kills)
{
	struct ha *ha = sim->ha;

	for (size_t i = 0; i < ha->n; i++) {
		if (!is_down(&ha->agents[i])) {
			(kills ? ha_kill : ha_stop)(&ha->agents[i]);
		}
	}
	if (!sim_run_until(sim, are_down, PATIENCE_MS)) {
		run_fail("the agents do not stop");
	}
}

static bool has_run_with_ha(const struct ha_agent *a)
{
	const struct state_copy *file = &a->file;
	const char *route = a->sim->conf.name;
	struct state_stamp stamp = {0};
	struct kv_err err = {0};
	struct state *st;

	if (file->bytes == NULL) {
		return false;
	}
	st = state_copy_open(state_copy_bytes(file));
	if (st != NULL && state_stamp_load(st, route, &stamp, &err) != KV_OK) {
		run_fail("state_stamp_load: %s", err.text);
	}
	state_close(st);
	return stamp.journal != 0;
}

/* All agents end, and the first one starts with the other setting. As the
 * manual says, only a file that has run with `ha` can switch it off. */
static void switch_ha(struct sim *sim)
{
	struct ha *ha = sim->ha;

	if (ha->setting != HA_ON && ha->setting != HA_OFF) {
		return;
	}
	end_all(sim, one_in(sim, 3));
	if (ha->setting == HA_ON && !has_run_with_ha(&ha->agents[0])) {
		return;
	}
	ha->setting = ha->setting == HA_ON ? HA_ENDING : HA_FIRST;
	sim->counts->switched_on += ha->setting == HA_FIRST;
	sim->counts->switched_off += ha->setting == HA_ENDING;
	trace("ha is switched %s", ha->setting == HA_FIRST ? "on" : "off");
}

/* Somebody deletes the meta prefix, with the lock. */
static void wipe_journal(struct sim *sim)
{
	struct fake_world *w = &sim->target;

	trace("target: the journal is wiped");
	fake_begin(w);
	for (size_t i = 0; i < w->n_keys; i++) {
		if (fake_is_meta(w->keys[i]->key)) {
			fake_delete(w, w->keys[i]->key, FAKE_FOREIGN);
		}
	}
	fake_end(w);
	ha_damage(sim);
}

static void isolate(struct ha_agent *a)
{
	struct sim *sim = a->sim;
	uint64_t until =
	    sim->sched.now_ms +
	    sim_range(&sim->rand, 100, 3 * (uint64_t)sim->ha->ttl_ms);
	bool freezes = one_in(sim, 2);

	trace("agent %s: %s until %llu", a->name,
	      freezes ? "frozen" : "cut off", (unsigned long long)until);
	if (freezes) {
		sim->counts->freezes++;
		a->frozen_until_ms = until;
		return;
	}
	sim->counts->partitions++;
	a->sched.cut_until_ms = until;
	fake_stores_cut(&sim->source, &a->sched);
	fake_stores_cut(&sim->target, &a->sched);
}

static void read_done(struct lead_read *q)
{
	kv_container_of(q, struct ha_agent, read)->reads = false;
}

/* What commands do at a standby: they read the journal, or take the lead. */
static void command(struct ha_agent *a)
{
	struct sim *sim = a->sim;
	struct agent_route *r = ha_route_of(a);
	struct kv_err err = {0};

	if (r == NULL || agent_lead(r) == NULL) {
		return;
	}
	ha_enter(sim, a);
	if (sim->ha->freezes && one_in(sim, 3)) {
		trace("agent %s: seizes the lead", a->name);
		sim->counts->seizes++;
		(void)!agent_ask_for_lead(r, false, &err);
	} else if (!a->reads) {
		a->reads = true;
		a->read = (struct lead_read){.done = read_done};
		lead_read(agent_lead(r), &a->read);
	}
	ha_look(sim);
}

static void back_up(struct ha_agent *a)
{
	if (a->state != NULL) {
		state_copy_take(&a->older, a->state);
	}
}

static bool may_run(const struct ha *ha, const struct ha_agent *a)
{
	return ha->setting == HA_ON || a == &ha->agents[0];
}

void ha_storm(struct sim *sim)
{
	const struct sim_plan *p = &sim->plan;
	struct ha *ha = sim->ha;
	struct ha_agent *any = &ha->agents[sim_below(&sim->rand, ha->n)];
	struct ha_agent *a =
	    ha->leader == NULL || one_in(sim, 4) ? any : ha->leader;

	if (is_down(any) && may_run(ha, any) && one_in(sim, 10)) {
		ha_start(any);
	} else if (is_down(a)) {
		return;
	} else if (one_in(sim, p->crash_one_in)) {
		kill_agent(a);
	} else if (one_in(sim, 8 * (uint64_t)p->crash_one_in)) {
		sim->counts->all_killed++;
		for (size_t i = 0; i < ha->n; i++) {
			kill_agent(&ha->agents[i]);
		}
	} else if (one_in(sim, p->stop_one_in)) {
		ha_stop(a);
	} else if (ha->freezes && one_in(sim, 300)) {
		isolate(a);
	} else if (one_in(sim, 150)) {
		command(any);
	} else if (ha->damages && one_in(sim, 400)) {
		wipe_journal(sim);
	} else if (ha->switches && one_in(sim, 300)) {
		switch_ha(sim);
	} else if (p->new_filter && one_in(sim, 300)) {
		end_all(sim, one_in(sim, 3));
		plan_new_filter(sim);
	} else if (p->older_state && ha->setting == HA_ON && one_in(sim, 150)) {
		back_up(a);
	}
}

/* ---- the calm ---- */

/* Starts the agents that are down. True: one of them leads. */
static bool all_run(struct sim *sim)
{
	struct ha *ha = sim->ha;
	bool all = true;

	for (size_t i = 0; i < ha->n; i++) {
		struct ha_agent *a = &ha->agents[i];

		if (is_down(a) && may_run(ha, a)) {
			ha_start(a);
		}
		all = all && (!may_run(ha, a) || a->life == LIFE_UP);
	}
	return all && ha->leader != NULL && ha->setting != HA_FIRST;
}

/* The same, and no agent is frozen or cut off. */
static bool all_are_back(struct sim *sim)
{
	struct ha *ha = sim->ha;
	bool all = all_run(sim);

	for (size_t i = 0; i < ha->n; i++) {
		const struct ha_agent *a = &ha->agents[i];

		all = all && sim->sched.now_ms >= KV_MAX(a->frozen_until_ms,
							 a->sched.cut_until_ms);
	}
	return all;
}

/* An agent that returns takes the lead if its state file knows more than the
 * journal. It waits for up to a TTL first, and so may the next one. */
static bool await_last_leader(struct sim *sim)
{
	if (!sim_run_until(sim, all_are_back, PATIENCE_MS)) {
		return false;
	}
	sim_run_for(sim, 4 * (uint64_t)sim->ha->ttl_ms);
	return sim_run_until(sim, all_run, PATIENCE_MS);
}

static bool has_leader(struct sim *sim)
{
	return sim->agent.life == LIFE_UP;
}

static size_t count_held(struct sim *sim)
{
	size_t n = 0;

	for (size_t i = 0; i < sim->n_keys; i++) {
		n += sim->keys[i].held != 0 && !sim->keys[i].hold_lost &&
		     check_is_held_key(sim, &sim->keys[i]);
	}
	return n;
}

static void time_takeover(struct sim *sim)
{
	struct ha *ha = sim->ha;
	bool stops = one_in(sim, 3);
	uint64_t limit = stops ? 1000 : ha->ttl_ms + 2000;
	uint64_t end = sim->sched.now_ms + limit;
	size_t held = count_held(sim);

	for (size_t i = 0; i < ha->n; i++) {
		ha_check_pause(&ha->agents[i]);
	}
	(stops ? ha_stop : ha_kill)(ha->leader);
	if (!sim_run_until(sim, has_leader, limit) || sim->sched.now_ms > end) {
		run_fail("no agent took over within %llu ms",
			 (unsigned long long)limit);
	}
	sim->counts->timed_takeovers++;
	if (!run_failed() && count_held(sim) != held) {
		run_fail("%zu deletes were held, and now %zu are", held,
			 count_held(sim));
	}
}

void ha_rest(struct sim *sim)
{
	struct ha *ha = sim->ha;

	sim->source.kind.latency = KV_MIN(sim->source.kind.latency, 3);
	sim->target.kind.latency = KV_MIN(sim->target.kind.latency, 3);
	if (!await_last_leader(sim)) {
		run_fail("no agent leads");
	} else if (ha->setting == HA_ON && one_in(sim, 2)) {
		sim_run_for(sim, 30000);
		if (!has_leader(sim)) {
			run_fail("the lead was lost without a fault");
			return;
		}
		time_takeover(sim);
	}
}

void ha_finish(struct sim *sim)
{
	struct ha *ha = sim->ha;
	struct ha_agent *first = &ha->agents[0];

	if (sim->converged && one_in(sim, 4)) {
		uint64_t writes;

		sim_run_for(sim, 70000); /* the last position, perhaps a base */
		writes = ha->journal_writes;
		sim_run_for(sim, 200000);
		if (ha->journal_writes > writes + 1) {
			run_fail(
			    "an idle leader wrote %llu keys",
			    (unsigned long long)(ha->journal_writes - writes));
		}
	}
	ha_check_journal(sim);
	end_all(sim, false);
	if (run_failed()) {
		return;
	}
	if (ha->setting == HA_ON) {
		lose_file(first, false);
	}
	ha->only_loads = true;
	ha_start(first);
	/* Without a file, it first lets the others go for three seconds. */
	if (!sim_run_until(sim, has_leader, 5000)) {
		run_fail("a new agent does not load the journal");
	}
	sim->agent = (struct sim_agent){.life = LIFE_DOWN};
}

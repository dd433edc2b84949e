/* walk_time.c: lets time pass. Meanwhile commands end, supervisors restart
 * their agents, and a trap may spring. */
#include <signal.h>

#include "walk.h"

/* No command or stop of an agent may take longer, once nothing is frozen. */
#define HUNG_MS 900000
#define RESTART_MS_MAX 5000

/* ---- supervisors ---- */

static void restart_fire(struct sim_event *e)
{
	struct walk_node *n = kv_container_of(e, struct walk_node, restart);

	if (n->wants_agent && !node_has_agent(n)) {
		n->was_told_to_stop = false;
		n->agent = site_spawn(n->machine, "run");
		n->w->trouble_ms = walk_now(n->w);
	}
}

void node_start(struct walk_node *n, uint64_t delay_ms)
{
	n->wants_agent = true;
	n->w->trouble_ms = walk_now(n->w);
	n->restart.fire = restart_fire;
	n->restart.what = "restart";
	sim_event_stop(&n->restart);
	sim_event_start(&n->w->site.clock, &n->restart, false, delay_ms);
}

/* A start may have to write the state file. An agent that runs must go on. */
static bool could_not_start(const struct walk_node *n)
{
	const struct process *agent = n->agent;

	return agent->code == 3 && agent->started_ms == walk_now(n->w) &&
	       agent->started_ms < n->machine->disk_full_until_ms;
}

static enum excuse excuse_exit(const struct walk_node *n)
{
	/* It gives up if a command keeps its state file for too long. */
	if (n->machine->holder != NULL) {
		return EXCUSE_STATE_IN_USE;
	}
	return could_not_start(n) ? EXCUSE_DISK_FULL : EXCUSE_NONE;
}

static void supervise(struct walk_node *n)
{
	const struct process *agent = n->agent;

	if (agent == NULL || !process_has_ended(agent)) {
		return;
	}
	if (agent->code != PROCESS_KILLED &&
	    (agent->code != 0 || !n->was_told_to_stop) &&
	    !walk_excuses(n->w, excuse_exit(n))) {
		walk_fail(n->w, 3, "an agent has exited with %d: %s",
			  agent->code, agent->output);
	}
	n->agent = NULL;
	n->w->trouble_ms = walk_now(n->w);
	if (n->wants_agent) {
		node_start(n, walk_pick(n->w, RESTART_MS_MAX));
	}
}

void node_kill(struct walk_node *n)
{
	if (node_has_agent(n)) {
		process_kill(n->agent);
		supervise(n);
	}
}

void node_stop(struct walk_node *n)
{
	if (node_has_agent(n)) {
		n->was_told_to_stop = true;
		process_signal(n->agent, SIGTERM);
		supervise(n);
	}
}

void node_keep_backup(struct walk_node *n)
{
	struct state_backup backup = {.state = machine_copy_state(n->machine)};

	for (enum site_world side = SITE_EAST; side <= SITE_WEST; side++) {
		const struct fake_world *world = &n->w->site.worlds[side];

		backup.stores[side] =
		    (struct fake_moment){world->era, world->index};
	}
	if (backup.state.n > 0) {
		region_grow(&n->w->site.region, (void **)&n->backups,
			    &n->cap_backups, n->n_backups + 1,
			    sizeof *n->backups);
		n->backups[n->n_backups++] = backup;
		trace("%s: backup %zu of the state file", n->machine->name,
		      n->n_backups);
	}
}

/* ---- traps ---- */

static bool is_of_switch(const char *point)
{
	return strncmp(point, "cutover.", 8) == 0 ||
	       strncmp(point, "rejoin.", 7) == 0 ||
	       strncmp(point, "refill.", 7) == 0 ||
	       strncmp(point, "mark.", 5) == 0;
}

bool walk_reached(void *ctx, const char *point)
{
	struct walk *w = ctx;
	struct trap *trap = &w->trap;

	if (!is_of_switch(point)) {
		return false;
	}
	trace("the point %s", point);
	if (trap->node == NULL || trap->points == 0 ||
	    strncmp(point, trap->point, strlen(trap->point)) != 0) {
		return false;
	}
	trap->points--;
	if (trap->points == 0 && trap->fails_point) {
		trap->node = NULL;
		return true;
	}
	return false;
}

static void maybe_spring_trap(struct walk *w)
{
	struct walk_node *n = w->trap.node;

	if (n == NULL || w->trap.points > 0) {
		return;
	}
	if (w->trap.steps > 0) {
		w->trap.steps--;
		return;
	}
	w->trap.node = NULL;
	w->counts->traps_sprung++;
	if (w->trap.kills) {
		refill_kill(n);
	} else if (w->trap.strikes_hard) {
		fault_strike_hard(n);
	} else if (walk_one_in(w, 5)) {
		operator_interfere(w);
	} else if (walk_one_in(w, 5)) {
		apps_stray(w);
	} else {
		fault_strike(n);
	}
}

/* ---- time ---- */

/* With `ha`, each name of a route has a lock of its own. */
static bool has_two_writers(const struct walk *w, size_t tree)
{
	const struct walk_node *first = NULL;

	for (const struct walk_node *n = w->nodes; n < w->nodes + w->n_nodes;
	     n++) {
		if (!node_has_agent(n)) {
			continue;
		}
		if (first == NULL) {
			first = n;
		} else if (!w->has_ha ||
			   n->setup.names[tree] != first->setup.names[tree]) {
			return true;
		}
	}
	return false;
}

void walk_step(struct walk *w, uint64_t limit_ms)
{
	site_step(&w->site, limit_ms);
	for (size_t i = 0; i < w->n_trees; i++) {
		if (has_two_writers(w, i)) {
			w->trees[i].two_writers_ms = walk_now(w);
		}
	}
	for (size_t i = 0; i < w->n_nodes; i++) {
		supervise(&w->nodes[i]);
	}
	commands_reap(w);
	maybe_spring_trap(w);
}

void walk_wait(struct walk *w, uint64_t ms)
{
	uint64_t end_ms = walk_now(w) + ms;

	while (walk_now(w) < end_ms && !run_failed()) {
		walk_step(w, end_ms);
	}
}

void walk_await(struct walk *w, const struct process *p)
{
	uint64_t end_ms = walk_now(w) + HUNG_MS;

	while (!process_has_ended(p) && !run_failed()) {
		if (walk_now(w) < end_ms) {
			walk_step(w, end_ms);
		} else if (walk_calm_since(w) == SITE_FOREVER) {
			/* It may rightly wait for a store that is down. */
			(void)walk_excuses(w, EXCUSE_STORE_DOWN);
			faults_heal(w);
			end_ms += HUNG_MS;
		} else {
			walk_fail(w, 5, "`%s` does not end", p->argv[1]);
		}
	}
}

uint64_t walk_calm_since(const struct walk *w)
{
	uint64_t since = KV_MAX(w->trouble_ms, w->members.stray_until_ms);

	for (enum site_world side = SITE_EAST; side <= SITE_WEST; side++) {
		since = KV_MAX(since, w->site.worlds[side].outage_until_ms);
		for (size_t i = 0; i < w->n_nodes; i++) {
			since = KV_MAX(
			    since,
			    w->nodes[i].machine->links_cut_until_ms[side]);
		}
	}
	for (size_t i = 0; i < w->n_nodes; i++) {
		since = KV_MAX(since, w->nodes[i].machine->disk_full_until_ms);
	}
	for (size_t i = 0; i < w->site.n_running; i++) {
		since = KV_MAX(since, w->site.running[i]->frozen_until_ms);
	}
	return since > walk_now(w) ? SITE_FOREVER : since;
}

bool walk_is_settled(const struct walk *w)
{
	uint64_t since_ms = walk_calm_since(w);

	return since_ms != SITE_FOREVER &&
	       walk_now(w) >= since_ms + WALK_SETTLE_MS;
}

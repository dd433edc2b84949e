/* walk_main.c: the command line of the walk (see seeds.h), and one walk. */
#include <stdlib.h>

#include "../seeds.h"
#include "walk.h"

#define TURNS_MIN 4
#define TURNS_MAX 24

/* Every agent must stop when it is told to, and leave nothing behind. */
static void stop_agents(struct walk *w)
{
	for (size_t i = 0; i < w->n_nodes; i++) {
		w->nodes[i].wants_agent = false;
		node_stop(&w->nodes[i]);
	}
	for (size_t i = 0; i < w->n_nodes; i++) {
		walk_await(w, w->nodes[i].agent);
	}
}

static void take_walk(struct walk *w)
{
	uint64_t turns = sim_range(&w->rand, TURNS_MIN, TURNS_MAX);

	plan_draw(w);
	for (; turns > 0 && !run_failed(); turns--) {
		operator_take_turn(w);
	}
	if (!run_failed() && !w->checks_only_values) {
		runbook_recover(w);
	}
	if (!run_failed() && !w->checks_only_values && walk_one_in(w, 3)) {
		drills_run(w);
	} else if (!run_failed() && !w->checks_only_values &&
		   walk_one_in(w, 4)) {
		names_repoint(w);
	}
	if (!run_failed() && !w->checks_only_values && walk_one_in(w, 3)) {
		rollback_run(w);
	}
	if (!run_failed()) {
		stop_agents(w);
	}
}

static uint64_t run(const struct seeds_run *seed)
{
	static struct walk walk;
	struct walk *w = memset(&walk, 0, sizeof walk);
	uint64_t outcome;

	w->counts = seed->counts;
	sim_rand_init(&w->rand, seed->number, 4);
	w->site.reached = walk_reached;
	w->site.freeze = command_freeze;
	w->site.ctx = w;
	site_open(&w->site, seed->number, &w->fake_counts);
	plant_set(w, seed->plant);
	take_walk(w);
	outcome = seeds_outcome(&w->site.clock);
	site_close(&w->site);
	return outcome;
}

#define EXCUSE_NAME(constant, name) "excused_" #name,

int main(int argc, char **argv)
{
	static const char *const counters[] = {WALK_COUNT_MAP(SEEDS_NAME)
						   EXCUSE_MAP(EXCUSE_NAME)};
	const struct simulation walk = {.name = "walk",
					.run = run,
					.plants = plant_names,
					.n_plants = n_plant_names,
					.counters = counters,
					.n_counters = KV_COUNT(counters)};

	return seeds_main(&walk, argc, argv);
}

/* seeds.h: the command line and the loop over seeds, for every simulation.
 *
 *   --seeds 1..5000         runs the seeds, and prints what they exercised
 *   --seed 4711 --verbose   replays one seed, with its trace
 *   --coverage              fails unless every counter has counted something
 *   --enough 500            stops after 500 seeds, or as soon after that as
 *                           --coverage is met; KVTEST_LONG=1 overrides it
 *   --keep-going            goes on after a failed seed
 *   --repeat                runs each seed twice and compares the outcomes
 *   --plant NAME            plants a bug, and counts the seeds that find it
 *   --expect-found          stops at the first of them; fails if there is none
 *
 * With --keep-going or --plant, each seed runs in a process of its own, so that
 * an abort is a failure like any other. A seed reports through trace.h.
 */
#ifndef SEEDS_H
#define SEEDS_H

#include "sim_mem.h"
#include "sim_region.h"
#include "trace.h"

/* What one run of a seed is given. */
struct seeds_run {
	uint64_t number;
	unsigned plant; /* an index into simulation.plants; 0: none */
	/* One uint64_t for each of simulation.counters, summed over all seeds.
	 */
	void *counts;
	/* Both are empty at the start, and are emptied after the run. */
	struct sim_mem *mem;
	struct region *region;
	struct slice fresh_state; /* for state_from_dump() */
};

struct simulation {
	const char *name;
	/* Runs the seed, and calls run_fail() if it fails. Returns a number
	 * that two equal runs share, such as seeds_outcome(). */
	uint64_t (*run)(const struct seeds_run *seed);

	/* The names of the bugs that can be planted. The first is "none". */
	const char *const *plants;
	size_t n_plants;

	/* A counter named excused_REASON counts how often a check accepted what
	 * would otherwise be a failure. --coverage never requires it. */
	const char *const *counters;
	size_t n_counters;
	/* Does --coverage require this counter? NULL: it requires all. */
	bool (*must_happen)(const char *counter);

	/* May be NULL. Takes an option of the program's own; `next` is the
	 * argument after it, or "". Returns how many arguments it has used: 1
	 * or 2, or 0 to reject the option. */
	int (*option)(const char *option, const char *next);
	const char *usage; /* of those options */
};

/* Turns a list of X(name) into names, for `plants` and `counters`. */
#define SEEDS_NAME(name) #name,

/* The whole of main(). It keeps printing to the stdout that it finds, even if a
 * seed assigns another stream to `stdout`. */
int seeds_main(const struct simulation *sim, int argc, char **argv);

/* Sums up how many steps a run took, and how long. */
uint64_t seeds_outcome(const struct sim_sched *sched);

#endif /* SEEDS_H */

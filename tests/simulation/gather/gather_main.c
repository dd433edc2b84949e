/* gather_main.c: the command line, and the course of a seed.
 * It has the options of seeds.h and packed.h.
 */
#include "gather.h"

#define STORM_STEPS 750

struct gather the_gather;

static void storm(struct gather *g)
{
	trace("storm");
	plan_end_outages(g);
	plan_start_faults(g);
	for (unsigned i = 0; i < STORM_STEPS && !run_failed(); i++) {
		users_act(g);
		operator_act(g);
		plan_maybe_cut_off(g);
		if (!is_up(g) && one_in(g, 20)) {
			process_start(g);
		} else if (is_up(g) && g->plan.faults && one_in(g, 300)) {
			process_crash(g);
		}
		process_step(g);
	}
	plan_end_faults(g);
	if (!is_up(g) && !run_failed()) {
		process_start(g);
	}
}

static uint64_t run_seed(const struct seeds_run *run)
{
	static void (*const course[])(struct gather *) = {
	    storm,	check_lull,	    storm,	 check_lull,
	    check_rest, check_transactions, process_stop};
	struct gather *g = &the_gather;

	*g = (struct gather){.counts = run->counts};
	plant_set((enum gather_plant)run->plant);
	plan_draw(g, run);
	harness_init(&g->harness, &g->sched, run->mem);
	harness_load_state(&g->harness, run->fresh_state);
	for (size_t i = 0; i < KV_COUNT(course) && !run_failed(); i++) {
		course[i](g);
	}
	harness_free(&g->harness);
#define X(name) g->counts->name += g->fake_counts.name;
	PACKED_COUNT_MAP(X)
#undef X
	return seeds_outcome(&g->sched);
}

/* These two occur once in several thousand seeds. */
static bool must_happen(const char *counter)
{
	return strcmp(counter, "excused_late_write") != 0 &&
	       strcmp(counter, "excused_judged_twice") != 0;
}

int main(int argc, char **argv)
{
	static const char *const plants[] = {GATHER_PLANT_MAP(SEEDS_NAME)};
	static const char *const counters[] = {GATHER_COUNT_MAP(SEEDS_NAME)};
	static const struct simulation gather = {.name = "gather",
						 .run = run_seed,
						 .option = packed_take_option,
						 .usage = "[--packed]",
						 .plants = plants,
						 .n_plants = KV_COUNT(plants),
						 .counters = counters,
						 .n_counters =
						     KV_COUNT(counters),
						 .must_happen = must_happen};

	return seeds_main(&gather, argc, argv);
}

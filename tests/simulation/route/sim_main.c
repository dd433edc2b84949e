/* sim_main.c: the simulation of a route. It has the options of seeds.h and
 * packed.h, and:
 *
 *   --behind  a source whose history is soon too long to replay
 *   --far     a distant target, with several writes under way
 *   --ha      two or three agents take turns, see ha.h
 */
#include <stdlib.h>

#include "../ha/ha.h"
#include "../packed.h"
#include "../seeds.h"

static bool behind, far, with_ha;

/* In the order of `counters`. */
struct totals {
	struct sim_counts counts;
	struct fake_counts faults;
};

static const char *const counters[] = {SIM_COUNT_MAP(SEEDS_NAME) HA_COUNT_MAP(
    SEEDS_NAME) SIM_EXCUSE_MAP(SEEDS_NAME) FAKE_COUNT_MAP(SEEDS_NAME)};
static_assert(sizeof(struct totals) == KV_COUNT(counters) * sizeof(uint64_t),
	      "each counter has a name");

static const char *const plant_names[] = {
    [PLANT_NONE] = "none",
    [PLANT_LOST_EVENT] = "lost-event",
    [PLANT_NO_GUARD] = "no-guard",
    [PLANT_LOST_ATTRS] = "lost-attrs",
    [PLANT_EARLY_CHECKPOINT] = "early-checkpoint",
    [PLANT_PLAIN_ROWS] = "plain-rows",
    [PLANT_LOST_UNREADABLE] = "lost-unreadable",
    [PLANT_LOOSE_BLIND] = "loose-blind",
    [PLANT_UNPASSED] = "unpassed",
    [PLANT_LAST_PAGE] = "last-page",
    [PLANT_EARLY_REPORT] = "early-report",
    [PLANT_SURE_GAP] = "sure-gap",
    [PLANT_OVERTAKES] = "overtakes",
    [PLANT_NO_FENCE] = "no-fence",
    [PLANT_NOTE_APART] = "note-apart",
    [PLANT_UNSAVED] = "unsaved",
    [PLANT_ENDLESS_DRIFT] = "endless-drift",
};

static uint64_t run_seed(const struct seeds_run *run)
{
	struct totals *totals = run->counts;
	struct sim *sim = calloc(1, sizeof *sim);
	struct ha ha = {0};
	uint64_t outcome;

	if (sim == NULL) {
		abort();
	}
	sim->seed = run->number;
	sim->plant = (enum fake_plant)run->plant;
	sim->behind = behind;
	sim->far = far;
	sim->ha = with_ha ? &ha : NULL;
	sim->mem = run->mem;
	sim->region = run->region;
	sim->counts = &totals->counts;
	sim->faults = &totals->faults;
	sim->fresh_state = run->fresh_state;
	sim_wrap_set(sim);
	sim_plant_set(sim);
	sim_run(sim);
	sim_plant_set(NULL);
	sim_wrap_set(NULL);
	outcome = seeds_outcome(&sim->sched);
	free(sim);
	return outcome;
}

static bool is_among(const char *name, const char *const *names, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (strcmp(name, names[i]) == 0) {
			return true;
		}
	}
	return false;
}

static bool must_happen(const char *counter)
{
	static const char *const of_ha[] = {HA_COUNT_MAP(SEEDS_NAME) "fenced"};
	/* These need another option. "kept_equal" comes once in thousands of
	 * seeds, as no value is put twice: identity.story makes it
	 * happen. */
	static const char *const optional[] = {"planted", "catch_ups",
					       "writes_behind", "out_of_turn",
					       "kept_equal"};
	bool needs_ha = is_among(counter, of_ha, KV_COUNT(of_ha));

	if (behind) {
		return strcmp(counter, "catch_ups") == 0;
	}
	if (with_ha) {
		return needs_ha;
	}
	return !needs_ha && !is_among(counter, optional, KV_COUNT(optional));
}

static int take_option(const char *option, const char *next)
{
	if (strcmp(option, "--behind") == 0) {
		behind = true;
		return 1;
	}
	if (strcmp(option, "--far") == 0) {
		far = true;
		return 1;
	}
	if (strcmp(option, "--ha") == 0) {
		with_ha = true;
		return 1;
	}
	return packed_take_option(option, next);
}

int main(int argc, char **argv)
{
	static const struct simulation sim = {
	    .name = "sim",
	    .run = run_seed,
	    .plants = plant_names,
	    .n_plants = KV_COUNT(plant_names),
	    .counters = counters,
	    .n_counters = KV_COUNT(counters),
	    .must_happen = must_happen,
	    .option = take_option,
	    .usage = "[--behind] [--far] [--ha] [--packed]"};

	return seeds_main(&sim, argc, argv);
}

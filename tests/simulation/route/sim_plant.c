/* sim_plant.c: bugs that are planted in the agent's rules. The linker hands the
 * calls over (--wrap), and without such a plant they are only passed on. */
#include "agent/rules/superseded.h"
#include "sim.h"

static struct sim *current;

void sim_plant_set(struct sim *sim)
{
	current = sim;
}

static bool is_planted(enum fake_plant plant)
{
	return current != NULL && current->plant == plant;
}

enum save_need __real_superseded_save_need(struct superseded_route route,
					   const struct reconcile_in *in,
					   const struct reconcile_out *out,
					   bool may_be_lost);
enum save_need __wrap_superseded_save_need(struct superseded_route route,
					   const struct reconcile_in *in,
					   const struct reconcile_out *out,
					   bool may_be_lost);

/* The planted bug: the route takes each of its own copies for superseded, even
 * after a restore of the source. */
enum save_need __wrap_superseded_save_need(struct superseded_route route,
					   const struct reconcile_in *in,
					   const struct reconcile_out *out,
					   bool may_be_lost)
{
	if (is_planted(PLANT_UNSAVED) && !out->conflict &&
	    reconcile_doubts_source(in)) {
		current->faults->planted++;
		return SAVE_NOT;
	}
	return __real_superseded_save_need(route, in, out, may_be_lost);
}

struct reconcile_out __real_reconcile(const struct reconcile_in *in);
struct reconcile_out __wrap_reconcile(const struct reconcile_in *in);

/* The planted bug: once `drift: keep` has kept a client's change, the source's
 * later puts do not replace it. */
struct reconcile_out __wrap_reconcile(const struct reconcile_in *in)
{
	struct reconcile_out out = __real_reconcile(in);
	bool was_kept = in->drift == CONF_DRIFT_KEEP && in->row != NULL &&
			in->row->kind == STATE_ROW_YIELDED;

	if (is_planted(PLANT_ENDLESS_DRIFT) && was_kept &&
	    out.verdict == RECONCILE_PUT && out.conflict) {
		current->faults->planted++;
		return (struct reconcile_out){.verdict = RECONCILE_NOTHING,
					      .reason = "planted",
					      .row_kind = STATE_ROW_YIELDED};
	}
	return out;
}

/* plant.c: bugs that are planted on purpose, to see that the checks find them.
 */
#include "agent/rules/superseded.h"
#include "agent/write/apply/apply.h"
#include "agent/write/shared.h"
#include "gather.h"
#include "state/lists.h"

static enum gather_plant planted;

void plant_set(enum gather_plant plant)
{
	planted = plant;
}

static bool skips_save(const struct reconcile_in *in,
		       const struct reconcile_out *out)
{
	bool is_held = state_row_is_stale(in->row);

	if (out->conflict) {
		return planted == GATHER_PLANT_unsaved_conflict;
	}
	if (is_held) {
		return planted == GATHER_PLANT_unsaved_hold;
	}
	return planted == GATHER_PLANT_unsaved_override &&
	       in->share == SHARE_THEIRS;
}

enum save_need __real_superseded_save_need(struct superseded_route route,
					   const struct reconcile_in *in,
					   const struct reconcile_out *out,
					   bool may_be_lost);
enum save_need __wrap_superseded_save_need(struct superseded_route route,
					   const struct reconcile_in *in,
					   const struct reconcile_out *out,
					   bool may_be_lost);

/* A client's value, a held value or a later route's value is not saved. */
enum save_need __wrap_superseded_save_need(struct superseded_route route,
					   const struct reconcile_in *in,
					   const struct reconcile_out *out,
					   bool may_be_lost)
{
	if (skips_save(in, out)) {
		return SAVE_NOT;
	}
	return __real_superseded_save_need(route, in, out, may_be_lost);
}

int __real_state_stakes(struct state *st, const struct state_others *o,
			const struct slice *keys, size_t n, struct arena *arena,
			struct state_stakes *stakes, struct kv_err *err);
int __wrap_state_stakes(struct state *st, const struct state_others *o,
			const struct slice *keys, size_t n, struct arena *arena,
			struct state_stakes *stakes, struct kv_err *err);

/* Every route takes itself for the first. */
int __wrap_state_stakes(struct state *st, const struct state_others *o,
			const struct slice *keys, size_t n, struct arena *arena,
			struct state_stakes *stakes, struct kv_err *err)
{
	struct state_others others = *o;

	if (planted == GATHER_PLANT_no_rank) {
		others.before = 0;
	}
	return __real_state_stakes(st, &others, keys, n, arena, stakes, err);
}

bool __real_admission_enter(struct apply *a);
bool __wrap_admission_enter(struct apply *a);

/* Two routes work on one key at once. */
bool __wrap_admission_enter(struct apply *a)
{
	if (planted == GATHER_PLANT_no_admission) {
		a->admission.is_granted = true;
	}
	return __real_admission_enter(a);
}

bool __real_admission_blocks_others(const struct route_env *env);
bool __wrap_admission_blocks_others(const struct route_env *env);

/* A route whose source is down keeps its keys. */
bool __wrap_admission_blocks_others(const struct route_env *env)
{
	return planted != GATHER_PLANT_never_makes_way &&
	       __real_admission_blocks_others(env);
}

void __real_shared_hand_over(struct route_env *env,
			     const struct state_commit *c);
void __wrap_shared_hand_over(struct route_env *env,
			     const struct state_commit *c);

/* The next route does not learn that a key was given up. */
void __wrap_shared_hand_over(struct route_env *env,
			     const struct state_commit *c)
{
	if (planted != GATHER_PLANT_lost_hand_over) {
		__real_shared_hand_over(env, c);
	}
}

int __real_state_released_page(struct state *st, int64_t route, size_t limit,
			       struct arena *arena, struct state_held **rows,
			       size_t *n, struct kv_err *err);
int __wrap_state_released_page(struct state *st, int64_t route, size_t limit,
			       struct arena *arena, struct state_held **rows,
			       size_t *n, struct kv_err *err);

/* All held deletes count as released. */
int __wrap_state_released_page(struct state *st, int64_t route, size_t limit,
			       struct arena *arena, struct state_held **rows,
			       size_t *n, struct kv_err *err)
{
	if (planted == GATHER_PLANT_unasked_release) {
		return state_held_page(st, route, slice_str(""), limit, arena,
				       rows, n, err);
	}
	return __real_state_released_page(st, route, limit, arena, rows, n,
					  err);
}

int __real_state_orders_load(struct state *st, const char *name,
			     struct state_orders *o, struct kv_err *err);
int __wrap_state_orders_load(struct state *st, const char *name,
			     struct state_orders *o, struct kv_err *err);

/* A saved pause is not loaded. */
int __wrap_state_orders_load(struct state *st, const char *name,
			     struct state_orders *o, struct kv_err *err)
{
	int status = __real_state_orders_load(st, name, o, err);

	if (planted == GATHER_PLANT_forgotten_pause) {
		o->paused_ms = 0;
	}
	return status;
}

struct reconcile_out __real_reconcile(const struct reconcile_in *in);
struct reconcile_out __wrap_reconcile(const struct reconcile_in *in);

/* The source wins every conflict. */
struct reconcile_out __wrap_reconcile(const struct reconcile_in *in)
{
	struct reconcile_in copy = *in;

	if (planted == GATHER_PLANT_ignored_policy) {
		copy.conflict = CONF_SOURCE_WINS;
	}
	return __real_reconcile(&copy);
}

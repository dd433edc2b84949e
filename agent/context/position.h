/* position.h: how far a route has come. Only these functions change env->pos,
 * which has the route's checkpoint.
 *
 * The checkpoint has three indexes: up to where the source is copied, and the
 * greatest index seen of each store. They move back only by a load or a reset.
 * Elsewhere a lower index is ignored, because it is no fault of the program: a
 * lagging server reports one, and a watch repeats changes. */
#ifndef KV_POSITION_H
#define KV_POSITION_H

#include "agent/context/env.h"

/* ---- moving back */

/* The route continues from this checkpoint, which is in the state. */
void position_load(struct route_env *env, const struct state_checkpoint *cp);
/* Forgets all indexes of the source, whose history must be in doubt. */
void position_reset_source(struct route_env *env);
/* Forgets the target's index. The target must have been replaced, or have
 * indexes that count only within one process. */
void position_reset_target(struct route_env *env);

/* ---- moving forward */

/* An answer of the store had this index. */
void position_saw_source(struct route_env *env, uint64_t index);
void position_saw_target(struct route_env *env, uint64_t index);

/* A scan begins, or has ended, while the watch is at `index`. */
void position_scan_begins(struct route_env *env, uint64_t index);
void position_scan_ends(struct route_env *env, uint64_t index);
/* A reconcile has brought every change up to `index` to the target. `exact`:
 * see state_checkpoint. `run`: the source's, or 0 if it is not known.
 * Call history_reconciled() first. */
void position_reconciled(struct route_env *env, uint64_t index, bool exact,
			 uint64_t run);

/* The watch has delivered changes of this run of the source. */
void position_pulled(struct route_env *env, uint64_t run);
/* A batch with the changes up to `index` is at the target. The checkpoint
 * follows, unless keys of older changes are `parked`, or must be read again
 * because the watch may not report their delete. `settled`: see store_batch. */
void position_advance(struct route_env *env, uint64_t index, uint64_t run,
		      bool settled, bool parked);
/* A checkpoint with this index is in the state file. */
void position_saved(struct route_env *env, uint64_t index);

/* ---- what the next start has to do */

/* It has to reconcile, unless a reconcile ends before it. */
void position_set_incomplete(struct route_env *env);
/* Does only a changed setting call for that reconcile? */
void position_set_settings_pass(struct route_env *env, bool is_settings_pass);
/* See state_checkpoint.lacks_leased. */
void position_set_lacks_leased(struct route_env *env, bool lacks_leased);
void position_set_target_only_lacks(struct route_env *env, bool only_lacks);
void position_set_replaces_replay(struct route_env *env, bool replaces_replay);
/* See former_filters.h. */
void position_set_widened_at(struct route_env *env, uint64_t index);
/* Until `index` the source may have had a key that neither the ledger nor a
 * list names. */
void position_note_unnamed(struct route_env *env, uint64_t index);

/* ---- what is saved along with the indexes
 *
 * Other modules have the rules for these parts. Each function returns one part
 * to change, and gives no access to the rest of the checkpoint. */

struct state_store *position_edit_store(struct route_env *env,
					enum mark_side side);
/* An array of STATE_FORMER hashes. */
uint64_t *position_edit_former(struct route_env *env, enum mark_side side);
struct state_fuse *position_edit_fuse(struct route_env *env);
struct state_hold *position_edit_hold(struct route_env *env);
struct state_doubt *position_edit_doubt(struct route_env *env);
struct state_replaced *position_edit_replaced(struct route_env *env);
struct state_dropped *position_edit_dropped(struct route_env *env);
struct state_acls *position_edit_acls(struct route_env *env);
/* An array of STATE_WITNESSES. */
struct state_witness *position_edit_witnesses(struct route_env *env);
struct state_counters *position_edit_counters(struct route_env *env);

/* Counts one more event in the checkpoint's counter of that name (see
 * STATE_COUNTER_MAP), and since the start of the process. */
#define ENV_COUNT(env, name) \
	((void)(position_edit_counters(env)->name++, (env)->counts.done.name++))

#endif /* KV_POSITION_H */

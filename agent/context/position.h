/* position.h: how far a route has come, in indexes of the source. These
 * functions write env->pos. */
#ifndef KV_POSITION_H
#define KV_POSITION_H

#include "agent/context/env.h"

/* The route continues from this checkpoint, which is in the state. */
void position_load(struct route_env *env, const struct state_checkpoint *cp);
/* The source has another history: none of its indexes is known. */
void position_reset(struct route_env *env);
/* The next start has to reconcile, unless a reconcile ends before it. */
void position_set_incomplete(struct route_env *env);

/* A scan begins, or has ended, while the watch is at `index`. */
void position_scan_begins(struct route_env *env, uint64_t index);
void position_scan_ends(struct route_env *env, uint64_t index);
/* A reconcile has brought every change up to `index` to the target. `exact`:
 * see state_checkpoint. `run`: the source's, or 0 if it is not known. */
void position_reconciled(struct route_env *env, uint64_t index, bool exact,
			 uint64_t run);

/* The watch has delivered changes of this run of the source. */
void position_pulled(struct route_env *env, uint64_t run);
/* A batch with the changes up to `index` is at the target. The checkpoint
 * follows, unless keys of older changes are `parked`, or must be read again
 * because the watch may not report their delete. `settled`: see store_batch. */
void position_advance(struct route_env *env, uint64_t index, uint64_t run,
		      bool settled, bool parked);
/* Until `index` the source may have had a key that neither the ledger nor a
 * list names. */
void position_note_unnamed(struct route_env *env, uint64_t index);
/* A checkpoint with this index is in the state file. */
void position_saved(struct route_env *env, uint64_t index);

#endif /* KV_POSITION_H */

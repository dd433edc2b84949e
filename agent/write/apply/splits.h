/* splits.h: notices when a transaction of the source does not arrive at the
 * target in one step, and counts that in `splits`. (One that does not fit into
 * a batch is counted in `torn`, by follow_seal().)
 *
 * The checks look at what became of the keys, whatever the reason was:
 *
 *   a key stays behind    a write has only some keys of the transaction
 *   a key goes ahead      READ has copied it before the watch reported it
 *   keys are handed over  another route writes them, when it gets to it
 *
 * The transactions of one batch are judged together, because their changes of a
 * key share one item. These checks count a batch at most once.
 */
#ifndef KV_SPLITS_H
#define KV_SPLITS_H

#include "agent/write/apply/apply.h"

/* Does the source's watch show which changes belong together? */
bool splits_sees_transactions(const struct route_env *env);

/* Counts and logs a split of the batch. */
void splits_count(struct apply *a, const char *why);

/* Call this when the results of a write are in the items. */
void splits_check_write(struct apply *a);

/* Call these before and after an item is decided by what READ has found. */
void splits_note_read(struct route_env *env, const struct batch_item *it,
		      const struct reconcile_in *in);
void splits_note_conflict(struct route_env *env, const struct batch_item *it);

/* Call this when a reported change has got its row. */
void splits_check_change(struct apply *a, const struct batch_item *it);

/* Call this when all items are done. */
void splits_check_hand_overs(struct apply *a);

#endif /* KV_SPLITS_H */

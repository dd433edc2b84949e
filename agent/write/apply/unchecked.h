/* unchecked.h: intents that stay open while their keys wait in quarantine.
 *
 *   A write got no answer, and the key cannot be read at the target. Without
 *   the intent, a value of ours would later look like a client's.
 *
 *   A delete was allowed, and the target refuses it or hides the key. Without
 *   the intent, its retry would be an inferred delete, and could trip the fuse.
 *
 * Every later item of the key is given these intents.
 *
 * A start finds them in the state, among those of writes that were on their
 * way. A delete is always sent with a version as its guard, so the intent of
 * one that only waits is saved without `versioned`, and each retry saves
 * another. */
#ifndef KV_UNCHECKED_H
#define KV_UNCHECKED_H

#include "agent/write/apply/batch.h"

bool unchecked_has(const struct route_env *env, struct slice key);

/* Is it the saved intent of a delete that is not on its way? */
bool unchecked_is_unsent(const struct state_intent *intent);

/* Is the change a delete that already waits in quarantine? A watch that
 * compares lists reports those again whenever it is opened. */
bool unchecked_repeats_delete(const struct route_env *env,
			      const struct batch_item *it);

/* At a start: if the item's recovered intents are those of a waiting delete,
 * ends it without a request, and returns true. The key is left to the usual
 * retries of the quarantine. */
bool unchecked_carry_over(const struct route_env *env, struct batch_item *it);

/* Gives an item of `b` the unchecked intents of its key, if there are any. */
void unchecked_recall(const struct route_env *env, struct batch *b,
		      struct batch_item *it, bool source_has_key);

/* Before a save: gives the item an intent if it is an allowed delete that waits
 * in quarantine. */
void unchecked_note_delete(const struct route_env *env, struct batch *b,
			   struct batch_item *it);

/* Has the item intents that must be saved for a later check? */
bool unchecked_is_new(const struct batch_item *it);

/* Before a save: keeps the item's row from showing that those are over. */
void unchecked_keep_open(struct batch_item *it);

/* The batch is saved, and its new unchecked intents are open under `id`. */
void unchecked_note_saved(struct route_env *env, const struct batch *b,
			  int64_t id);

/* Forgets them all. The state still has them. */
void unchecked_clear(struct route_env *env);

#endif /* KV_UNCHECKED_H */

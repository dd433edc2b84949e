/* reread.h: keys that a route reads again although its stream brings no change
 * of them. Both stores are read, and what they have decides.
 *
 *   the reverse route, or one that shares the target, leaves a key to this one
 *      --> its commit saves an intent of this route, flagged `to_reread`
 *      --> and hands over a batch --> env->rereads --> the stream's lane
 *   a key whose delete the watch may not report --> a batch of them
 *      (context/keys/unreported_deletes.h)
 *
 * After a crash the route finds these intents in the state, and the other
 * keys by comparing the source with the ledger.
 */
#ifndef KV_REREAD_H
#define KV_REREAD_H

#include "agent/write/apply/batch.h"

/* Adds a key that is to be read. `asked`: how many times the two routes of a
 * pair have left it to each other. */
struct batch_item *reread_add(struct batch *b, struct slice key,
			      struct slice source_key, unsigned asked);

/* The same for a key that was just read at the source, whatever its name is.
 * `pair` NULL: the source lacks it. */
struct batch_item *reread_add_seen(const struct route_env *env, struct batch *b,
				   struct slice source_key,
				   const struct store_pair *pair);

/* Returns a batch with room for another key: `b`, which may be NULL, or a new
 * one after `b` was handed over. */
struct batch *reread_make_room(struct route_env *env, struct batch *b);

/* Gives the route a batch, which it reads as soon as it can. It owns the batch
 * from here on. Returns an ID that no other batch of the route has. NULL does
 * nothing, and gives 0. */
uint64_t reread_hand_over(struct route_env *env, struct batch *b);

/* Is there any key to be read, once the stream has applied all changes up to
 * the index `passed`? */
bool reread_is_pending(struct route_env *env, uint64_t passed);

/* Takes out the next batch: one that was handed over, else one of keys from
 * env->unreported. The caller owns it. NULL: there is none. */
struct batch *reread_next(struct route_env *env, uint64_t passed);

/* Drops all batches that were handed over. The state still knows their keys. */
void reread_clear(struct route_env *env);

#endif /* KV_REREAD_H */

/* replay.h: an open write of the last run, whose change the watch will report
 * again.
 *
 * The source may be far ahead by then. A key that was copied at its newest
 * value could name data that the target does not have yet. So the start only
 * records what the target has, and the replay brings the values in their order:
 *
 *   the write was done ------> its row is saved, and the replay skips it
 *   it was not done (yet) ---> the key waits in the park (apply_defer.c), where
 *                              its replayed change takes the intents over
 *
 * The replay's first batch covers the open writes, as far as they fit into one.
 * A shorter one could put an older value after such a write.
 */
#ifndef KV_REPLAY_H
#define KV_REPLAY_H

#include "agent/write/apply/batch.h"

/* Does the watch report every change, in an order that the route can keep? */
bool replay_has_history(const struct route_env *env);

/* Call this for the recovered batch of a route that resumes its watch. */
void replay_expect(struct route_env *env, struct batch *b);

/* Does the target have the value of the item's row, or the result of one of its
 * open writes? Then *index is that change of the source. */
bool replay_knows_target(const struct batch_item *it,
			 const struct reconcile_in *in, uint64_t *index);

/* If the key's next change is left to the watch, sets the item's row to what
 * the target has, and returns true. */
bool replay_takes(const struct route_env *env, struct batch_item *it,
		  const struct reconcile_in *in);

/* For such a key: until when may an open write still land? 0: none can. */
uint64_t replay_waits_until(const struct route_env *env,
			    const struct batch_item *it,
			    const struct reconcile_in *in);

#endif /* KV_REPLAY_H */

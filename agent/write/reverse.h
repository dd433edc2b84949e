/* reverse.h: a pair is two routes that mirror the same two prefixes in opposite
 * directions. Each is the other's reverse route. When one writes a key, the
 * other sees that write as a change of its source: an echo, which it must not
 * copy back.
 *
 *   change at A --> route A>B writes B --> one commit saves two rows:
 *                                            A>B: index at A, version at B
 *                                            B>A: index at B, version at A
 *
 *   B reports that write --> route B>A finds the index in its row,
 *                            and ignores the change
 *
 * An echo is known by the index that our own write got. Where that write was a
 * delete, a row of kind GONE (a tombstone) keeps the index until the route has
 * passed it. An echo may also come before the answer to our write. Therefore a
 * batch waits while the reverse route works on one of its keys
 * (apply/admission.h).
 *
 * The two rows of a key state the same fact, seen from either side, and are
 * saved in one transaction. Both have the hash of the value that the sides last
 * agreed on: a side that differs from it has changed. Where both have changed,
 * the setting `prefer` names the winner, and only the route that writes the
 * loser acts.
 */
#ifndef KV_REVERSE_H
#define KV_REVERSE_H

#include "agent/write/apply/apply.h"

/* ---- the pair ------------------------------------------------------------ */

/* Makes the two routes a pair. Where both sides changed a key, a's source wins
 * if `prefer_a`, else b's. Call it before either has started, or while both are
 * idle. */
void reverse_link(struct route_env *a, struct route_env *b, bool prefer_a);
/* Ends the pair. Batches that waited for the reverse route go on. Does nothing
 * for a route without one. */
void reverse_unlink(struct route_env *env);

/* A route calls these when it begins to load its state, when its row in the
 * state is known, and when it has settled the writes that its last run left
 * open. The reverse route's batches wait for all three. */
void reverse_begin_load(struct route_env *env);
void reverse_loaded(struct route_env *env);
void reverse_recovered(struct route_env *env);

/* The route is paused, and does not settle these open intents. The
 * reverse route goes on, but leaves alone the keys of writes that may have been
 * sent. */
void reverse_rests(struct route_env *env, const struct state_intent *intents,
		   size_t n);

/* ---- batches ------------------------------------------------------------- */

/* Must the apply wait until the reverse route has settled its open writes?
 * Those go to our source, so only that route can settle them. The applies in
 * env->pair.blocked are woken when the answer may have changed. */
bool reverse_reserves(const struct apply *a);
/* Call the first when a batch is admitted, and the second when it is saved or
 * given up. Keys whose intents stay open remain reserved. */
void reverse_begin_batch(struct apply *a);
void reverse_end_batch(struct apply *a);

/* The reverse route is gone and left open intents. Does a batch wait for their
 * keys? Only a restart of the route ends that. */
bool reverse_is_stuck(const struct route_env *env);

/* Does a batch wait for a key of which the reverse route, which is paused, has
 * left a write open? */
bool reverse_waits_for_paused(const struct route_env *env);

/* Is the reverse route in doubt because its source, our target, went back?
 * Nothing refills that store until a person has decided. */
bool reverse_doubts_target(const struct route_env *env);

/* Is this key of our target among the reverse route's contested keys? */
bool reverse_has_contested(const struct route_env *env, struct slice key);

/* Gives the reverse route a batch of keys to read (reread.h). Without a
 * reverse route the batch is freed: the state keeps the keys. */
void reverse_hand_over(struct route_env *env, struct batch *b);

/* ---- rows ---------------------------------------------------------------- */

/* The reverse route's row in the state; 0: there is none, or not yet. */
int64_t reverse_route(const struct route_env *env);
/* Fills in the reverse route's ledger row for what the item saves. False: the
 * item says nothing about the reverse direction. */
bool reverse_row(const struct route_env *env, const struct batch_item *it,
		 struct state_row *out);

/* Must the route keep even the tombstones that it has passed? A batch's intents
 * end together, so one that is done can stay open for the sake of another key.
 * Only its key's row shows that it is done. Without that row, the next start
 * would take a client's change for that write, and undo it. */
bool reverse_needs_tombstones(const struct route_env *env);

/* Call this for each item whose row was saved. Notes the key for either route
 * whose watch may miss its delete (context/keys/unreported_deletes.h). */
void reverse_note_unreported(const struct apply *a,
			     const struct batch_item *it);

/* Has the reverse route already checked later changes of its source against the
 * ledger, without the row that this item is about to save? Then it may have
 * judged them wrongly, and has to read the key. */
bool reverse_must_reread(const struct apply *a, const struct batch_item *it);

#endif /* KV_REVERSE_H */

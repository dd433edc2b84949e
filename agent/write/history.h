/* history.h: are both stores still the ones that the ledger describes? A store
 * that was wiped or restored has another history: its indexes and versions must
 * not be compared with the ledger's until a reconcile has ended.
 *
 * These functions write env->history, and pass the stores' identities and
 * greatest indexes on to the checkpoint (position.h). The route runs the checks
 * that find out.
 */
#ifndef KV_WRITE_HISTORY_H
#define KV_WRITE_HISTORY_H

#include "agent/context/env.h"
#include "agent/rules/switch/fill.h"

/* The checkpoint was loaded. Another process may have saved it. */
void history_loaded(struct route_env *env);
/* A check has succeeded over the connections of these answers. */
void history_checked(struct route_env *env, const struct store_origin *source,
		     const struct store_origin *target);
/* The route continues after an error, with the stores that gave these answers.
 */
void history_continue(struct route_env *env, const struct store_origin *source,
		      const struct store_origin *target);
/* Adds to what is known of both stores. HISTORY_SAME changes nothing. */
void history_note(struct route_env *env, enum history source,
		  enum history target);
/* The same for a target that counts as replaced because it lacks its keys. */
void history_note_emptied_target(struct route_env *env);
/* The store that the route has worked with last. */
struct state_store history_known_store(const struct route_env *env,
				       enum mark_side side);
/* Sets *err to say that this key proves a rollback of the source. A route that
 * gets this error starts over. */
void history_fail_went_back(struct slice source_key, struct kv_err *err);

/* The route starts with the stores that gave these answers. It forgets all
 * indexes of a store that has another history. `versions_are_enough`: see
 * struct env_history. */
void history_begin(struct route_env *env, const struct store_origin *source,
		   const struct store_origin *target, bool versions_are_enough);
/* Is the scan of a reconcile over? See env_history.stamped. */
void history_set_stamped(struct route_env *env, bool stamped);
/* A reconcile has ended: the ledger describes the present stores. */
void history_reconciled(struct route_env *env);

/* Call these with the origin of each answer of a store. They note its index if
 * it is the greatest so far, and the store's identity if that was not known and
 * the answer came over the connection that was checked. */
void env_saw_source(struct route_env *env, const struct store_origin *o);
void env_saw_target(struct route_env *env, const struct store_origin *o);
/* Unless the route had a gap, is this answer from the same history whatever its
 * identity? It is from ZooKeeper, over the connection that was checked: there
 * the identity changes when the prefix is deleted and imported again. */
bool history_outlasts_identity(const struct route_env *env, enum mark_side side,
			       const struct store_origin *o);
/* Call this with each batch of a watch of the source. It takes over such a new
 * identity, also for the reverse route of a pair. */
void history_watched(struct route_env *env, const struct store_origin *o);

/* Notes a sign that the target was set back. */
void history_note_sign(struct route_env *env, enum env_sign sign);
/* Returns the surest sign since the last call. */
enum env_sign history_take_sign(struct route_env *env);

/* If at least so many copies are missing, and no older one is left, the target
 * was emptied. Fewer may have been deleted one by one. */
#define HISTORY_EMPTIED_KEYS 4
/* Is it normal that any copy is missing at the target? */
bool history_expects_deletes(const struct route_env *env);

/* These five: see the members of struct env_history. */
void history_set_unproven(struct route_env *env, bool is_unproven);
bool history_saves_all(const struct route_env *env);
void history_allow_overwrites(struct route_env *env, bool overwrites_edits);
void history_note_verdict(struct route_env *env,
			  const struct reconcile_out *out);
bool history_take_spared_drift(struct route_env *env);

/* Writes into a checkpoint which stores have another history than the ledger.
 * That stays until a reconcile has given all rows indexes of the new
 * history: with the new identity in the checkpoint, a run after a crash would
 * trust the old indexes. */
void history_to_checkpoint(enum history source, enum history target,
			   struct state_checkpoint *cp);
/* Does the checkpoint already say so? */
bool history_is_saved(const struct env_history *h,
		      const struct state_checkpoint *cp);

/* What the marks of a source say that the route is following. */
void history_note_fill(struct route_env *env, const struct fill *fill);

#endif /* KV_WRITE_HISTORY_H */

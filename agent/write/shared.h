/* shared.h: routes with different sources that write the same tree, or one a
 * tree inside the other's. If several sources have the same key, the route that
 * comes first in the configuration decides its value:
 *
 *   its value is at the target; the other routes yield the key to it
 *   its source deletes the key --> it offers the value that it left there
 *     --> the next route reads the key, and puts its own source's value
 *
 * All these routes use one state file. Their ledgers and open intents tell who
 * has a key. A route reads them after it has read the target and before it
 * writes with a guard. If another route writes the key in between, either the
 * state shows it or the guard fails.
 *
 * The commit that gives a key up, or yields it, also finds the route that has
 * to take care of the key next (state/shared.c).
 *
 * Routes of a pair take no part in this: to them, other writers of their target
 * are users.
 */
#ifndef KV_SHARED_H
#define KV_SHARED_H

#include "agent/write/apply/batch.h"
#include "state/commit.h"

/* Another route, and what a key of this route is called there: `cut` is taken
 * off its beginning, or `add` is put before it (see state_other). */
struct shared_other {
	struct route_env *env; /* NULL: the route has ended */
	int64_t route;	       /* its row in the state; 0: not known yet */
	const char *name;
	struct slice cut, add;
};

/* ---- which routes -------------------------------------------------------- */

/* Can two targets have keys in common? If so, fills in out->cut and out->add,
 * which point into the stores' URIs. */
bool shared_relate(const struct store *target, const struct store *other,
		   struct shared_other *out);

/* Copies the texts of the others into the arena. */
void shared_keep_texts(struct shared_other *others, size_t n,
		       struct arena *texts);
/* Sets the routes that share env's target, in the order of the configuration;
 * the first `n_before` come before this route. Takes over `others` (kv_malloc)
 * and their texts. */
void shared_link(struct route_env *env, struct shared_other *others, size_t n,
		 size_t n_before, struct arena texts);
/* Call this when the route ends. The other routes go on with what its ledger
 * says. */
void shared_leave(struct route_env *env);

/* Call this before a scan reads the target, and after its last save. */
void shared_set_scanning(struct route_env *env, bool is_scanning);

/* Does any other route share the target? */
static inline bool shared_is(const struct route_env *env)
{
	return env->shared.n_others > 0;
}

/* Fills in the other routes as the state's functions need them, in the arena.
 * The texts are copied: a job may still use them after the next shared_link().
 */
void shared_others(const struct route_env *env, struct arena *arena,
		   struct state_others *out);

/* ---- LOOKUP and READ: what do the others have of a key? ------------------ */

/* Notes whether the ledger's row says that we have the key. */
void shared_note_row(struct batch_item *it, const struct state_row *row);
/* LOOKUP: changes the item's next step if another route has the key, or would
 * take it. `scanned`: a scan has decided the item by what both stores had. */
void shared_decide(const struct route_env *env, struct batch_item *it,
		   bool scanned, const struct state_row *row,
		   const struct state_claim *claim);

/* READ: fills in the members of `in` that speak of other routes. *given must
 * last as long as `in`. */
void shared_fill(const struct batch_item *it, const struct state_claim *claim,
		 struct state_put *given, struct reconcile_in *in);
/* Has another route put the target's value? */
bool shared_is_routes_value(const struct reconcile_in *in);
/* Must the key be read again before it is decided? That is so when another
 * route may have written it since the target was read, or has written it and
 * not saved that yet. Sets the item's step and time where it has to wait. */
bool shared_must_wait(const struct route_env *env, struct batch_item *it,
		      const struct reconcile_in *in);

/* The source has deleted the key. May our value stay at the target for another
 * route to take over? Not while a put of ours may be open: after a crash it
 * would look newer than the other route's. */
bool shared_may_offer(const struct route_env *env, const struct batch_item *it);

/* ---- SAVE ---------------------------------------------------------------- */

/* Adds to the commit which keys the batch takes, yields or gives up. */
void shared_gather(const struct route_env *env, const struct batch *b,
		   struct arena *arena, struct state_commit *c);
/* Call this when the commit is saved. It has found the route that must read a
 * key next; that route gets the key (reread.h). */
void shared_hand_over(struct route_env *env, const struct state_commit *c);

/* Adds a key to `b` that another route has given up. `left`: the hash of the
 * value that it left at the target. */
void shared_add_reread(struct batch *b, struct slice key,
		       struct slice source_key, const struct kv_hash *left);

#endif /* KV_SHARED_H */

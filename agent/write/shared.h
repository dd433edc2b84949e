/* shared.h: routes with different sources that write the same tree, or one a
 * tree inside the other's. They run in one thread, and use one state file.
 *
 * 1. One route at a time works on a key (apply/admission.h).
 * 2. The first route in the configuration whose source has the key owns it.
 *    Later routes yield: they keep a row of kind OVERRIDDEN, and write nothing.
 * 3. When the owner gives the key up, its commit hands the key to the next
 *    route, which reads both stores. The old value stays until then, unless
 *    it is a client's, has to be saved, or is leased: such a value is deleted
 *    first.
 * 4. After a crash or a lost answer, an open intent reserves its key until the
 *    write can no longer land. Then any route may read the target to see
 *    whether it did.
 *
 * This file knows the other routes. rules/ownership.h decides whose a key is,
 * and apply/apply_shared.c acts on that.
 *
 * Routes of a pair take no part in this: to them, other writers of their target
 * are clients.
 */
#ifndef KV_SHARED_H
#define KV_SHARED_H

#include "agent/rules/switch/route_tree.h"
#include "agent/write/apply/batch.h"
#include "state/commit.h"

/* Another route, and what a key of this route is called there: `cut` is taken
 * off its beginning, or `add` is put before it (see state_other). */
struct shared_other {
	struct route_env *env; /* NULL: the route is not running */
	int64_t route;	       /* its row in the state; 0: not known yet */
	const char *name;
	bool is_cut; /* it has failed over, so its ledger does not count */
	struct slice cut, add;
};

/* ---- which routes -------------------------------------------------------- */

/* Can two targets have keys in common? If so, fills in out->cut and out->add,
 * which point into the stores' URIs. */
bool shared_relate(struct route_tree target, struct route_tree other,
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

/* The state has this row for the other route with that name. */
void shared_note_route(struct route_env *env, const char *name, int64_t route);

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

/* The first other route whose filters let it write the key; 0: none. */
int64_t shared_find_writer(const struct route_env *env, struct slice key);

/* Does only one of the two routes read the attributes of the target's keys?
 * False if the other one is not running. */
bool shared_reads_otherwise(const struct route_env *env, int64_t route);

/* ---- open writes --------------------------------------------------------- */

/* Until when an unanswered write of any of these routes may land. */
uint64_t shared_lands_until(const struct route_env *env);
/* Is the stake an intent that stays open although its batch is saved? See
 * env_open_intent_add(). */
bool shared_is_saved_write(const struct route_env *env,
			   const struct state_stake *stake);

/* ---- handing keys over --------------------------------------------------- */

/* Call this when the commit is saved: the routes that it has handed keys to
 * read them (reread.h). */
void shared_hand_over(struct route_env *env, const struct state_commit *c);
/* Adds a key that this route was handed to one of its batches. */
void shared_add_reread(const struct route_env *env, struct batch *b,
		       struct slice key);
/* Our commit has taken keys from that route, so its counts are out of date. */
void shared_recount(const struct route_env *env, int64_t route);

#endif /* KV_SHARED_H */

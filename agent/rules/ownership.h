/* ownership.h: whose is a key at a shared target (agent/write/shared.h)? The
 * answers come from the routes' stakes in the key (state_stakes), and from what
 * the target has. These functions are pure.
 */
#ifndef KV_RULES_OWNERSHIP_H
#define KV_RULES_OWNERSHIP_H

#include "agent/rules/reconcile.h"
#include "state/ledger/stakes.h"

/* Has any other route a stake in the key? */
bool ownership_has_others(struct state_stakes stakes);

/* Does the key belong to an earlier route, which owns it or was handed it? */
bool ownership_is_outranked(struct state_stakes stakes);

/* Has this route more of a stake than to wait? Then other routes may have left
 * the key to it, so it must either own the key or hand it over. */
bool ownership_is_responsible(struct state_stakes stakes);
/* Has another route handed the key to this one? */
bool ownership_is_handed(struct state_stakes stakes);
/* May this route be why the target lacks the key? It has an open delete, or a
 * leased copy, which may have expired. */
bool ownership_explains_absence(struct state_stakes stakes);
/* Do routes wait for an owner that no longer exists? */
bool ownership_is_abandoned(struct state_stakes stakes);

/* Routes may read one key differently: with or without its attributes and its
 * lease. And the store reports another route's lease as a client's. If the
 * stakes show that in->target is another route's copy, gives it that route's
 * hash, and marks a lease as merely the wrong one. */
void ownership_recognize_copy(struct state_stakes stakes,
			      struct reconcile_in *in);

/* The stake that explains the target's value, or its absence. NULL: a client
 * has written it, or one of in->intents. */
const struct state_stake *ownership_explain(struct state_stakes stakes,
					    const struct reconcile_in *in);

/* The value for in->share. All other members must be filled in. */
enum reconcile_share ownership_judge(struct state_stakes stakes,
				     const struct reconcile_in *in);

/* An earlier route whose ledger says that it owns the key; 0: none. */
int64_t ownership_earlier_owner(struct state_stakes stakes);

/* The route that gets the key when this one gives it up; 0: none wants it. If
 * this route `keeps_waiting`, only later routes count: otherwise two routes
 * that cannot use a key would pass it back and forth for ever. */
int64_t ownership_next(struct state_stakes stakes, bool keeps_waiting);

#endif /* KV_RULES_OWNERSHIP_H */

/* claim.h: what a claim (state/ledger/ledger.h) is worth, given the target's
 * key. Pure.
 */
#ifndef KV_RULES_CLAIM_H
#define KV_RULES_CLAIM_H

#include "agent/rules/reconcile.h"

/* The row to decide by: an ordinary one if the target proves the claim, and a
 * tombstone otherwise. */
struct state_row claim_to_row(const struct state_row *claim,
			      const struct reconcile_side *target);

#endif /* KV_RULES_CLAIM_H */

/* claim.c: what a claim is worth, given the target's key. */
#include "agent/rules/claim.h"

struct state_row claim_to_row(const struct state_row *claim,
			      const struct reconcile_side *target)
{
	struct kv_hash proof = state_claim_hash(target->hash, target->version.a,
						target->version.b);
	struct state_row row = *claim;

	PRE(claim->kind == STATE_ROW_CLAIM);
	if (!target->present || !kv_hash_eq(&proof, &claim->hash)) {
		return (struct state_row){.key = claim->key,
					  .kind = STATE_ROW_GONE};
	}
	row.kind = STATE_ROW_STALE;
	row.hash = target->hash;
	row.version_a = target->version.a;
	row.version_b = target->version.b;
	return row;
}

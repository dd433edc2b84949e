/* lag_proof.h: what a standby can prove about a route's lag, for `status`.
 *
 * An idle leader writes no journal, and neither does one that is stuck. Only a
 * look at the stores tells them apart, which is a round of leader_progress.h.
 * Rounds are made only on request, a limited number at once, and with pauses.
 */
#ifndef KV_LAG_PROOF_H
#define KV_LAG_PROOF_H

#include "agent/process/agent.h"

/* How many rounds of an agent run at once. */
#define LAG_PROOFS_MAX 256

/* The result of the last round. All zeros: there was none. */
struct lag_proof {
	bool is_proven;
	uint64_t age_ms; /* if so, the target has what the source had then */
	bool is_behind;	 /* the last round has found work that is not done */
	char why[KV_ERR_TEXT_MAX]; /* it has proven nothing, or "" */
	/* The time of the status in the journal, by the leader's clock, and how
	 * long this agent has known that status. */
	uint64_t saved_ms, known_for_ms;
};

/* Asks for a round, unless there has just been one. Call it after lead_read().
 */
void lag_proof_renew(struct agent_route *r);
/* Is a round under way that may well end soon? */
bool lag_proof_is_awaited(const struct agent_route *r);

#endif /* KV_LAG_PROOF_H */

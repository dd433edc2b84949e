/* leader_progress.h: lets a standby find out how far the leader has come, for
 * `wait`.
 *
 * The leader checks its target only once a minute, so each round first compares
 * a few keys with the journal's ledger (upkeep/compare/quick_check.h). It then
 * reads the newest keys at the source, which may have been restored.
 *
 * A leader writes few segments, so its checkpoint there may be old although
 * nothing is outstanding. Each round therefore compares it with the source:
 *
 *   read the journal --> ask for the source's index --> the checkpoint is there
 *                                  |                             |
 *                         it has not moved since                 v
 *                             the last round                 caught up
 *                                  v                             ^
 *                 watch from the checkpoint to the index --> the target has
 *                 (or list the keys, without that history)   these changes
 */
#ifndef KV_LEADER_PROGRESS_H
#define KV_LEADER_PROGRESS_H

#include "agent/process/ha/lag_proof.h"

/* As route_has_as_of, for a route that another agent leads. If the answer is
 * no, this begins a round, and *why has the result of the last one. */
bool leader_progress_has_as_of(struct agent_route *r, uint64_t when_ms,
			       const char **why);
/* Who asks for rounds for `status` (lag_proof.h). */
struct leader_progress_looker {
	void (*looked)(struct agent_route *r);
	void (*closed)(
	    struct agent_route *r); /* inside leader_progress_close() */
};

void leader_progress_add_looker(struct agent_route *r,
				const struct leader_progress_looker *looker);
/* A round that does not check the target, and asks no store if the journal has
 * a recent status. `looked` is called later, when this round or the one that is
 * under way has ended. */
void leader_progress_look(struct agent_route *r, bool reads_journal);
/* What the rounds so far have found. */
void leader_progress_result(const struct agent_route *r, struct lag_proof *out);
/* Call this before the route starts or is closed. */
void leader_progress_close(struct agent_route *r);

#endif /* KV_LEADER_PROGRESS_H */

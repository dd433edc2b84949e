/* vacated.h: copies a key that was left to another client's lease, once it is
 * released, or gone from the target. Nothing watches the target, and the
 * source's key need not change. For example, a target that was made from a
 * snapshot has leases that no client renews.
 *
 *   ledger: left to a lease    --> read by name at the target
 *                              --> vacated: hand to the stream (reread.h)
 *
 * This part writes nothing. The stream reads both stores again, and its put is
 * guarded, so a client that has come back keeps its key. */
#ifndef KV_UPKEEP_VACATED_H
#define KV_UPKEEP_VACATED_H

#include "agent/context/named.h"
#include "agent/upkeep/upkeep.h"

struct vacated {
	struct upkeep *u;
	struct scope_timer timer;
	struct slice after; /* the next page follows this key; in `arena` */

	/* The page that is being checked. */
	struct scope_job job;
	struct kv_err err;
	struct arena arena;
	struct state_row *rows;
	size_t n;
	struct named read;
	struct scope_work reading;
};

/* Schedules a check if the route may have such keys. Call it at every step. */
void vacated_maybe_check(struct vacated *v);
void vacated_clear(struct vacated *v);

#endif /* KV_UPKEEP_VACATED_H */

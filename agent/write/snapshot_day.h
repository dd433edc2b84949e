/* snapshot_day.h: the day on which a replaced Consul may still get its
 * snapshot.
 *
 * A lost Consul is recovered by starting empty servers, and then restoring a
 * snapshot. If it was refilled in between, the snapshot's old values arrive
 * with higher indexes, and no key goes back. A deployment looks the same, so
 * only on that day does a rewritten tree mean that the source went back. */
#ifndef KV_SNAPSHOT_DAY_H
#define KV_SNAPSHOT_DAY_H

#include "agent/context/env.h"

/* Can this store be restored without interrupting a watch, as Consul can? */
bool snapshot_can_arrive_unseen(const struct store *source);

/* Call this when a reconcile has ended, before the history is reset. */
void snapshot_day_reconciled(struct route_env *env);
/* Does every replaced value get a routine save? It does whenever the snapshot
 * could arrive without a round of the watch showing it: during a reconcile, and
 * in the minutes in which a pair refills by itself. */
bool snapshot_day_saves_all(const struct route_env *env);

/* Judges an answer of the watch: a batch, or NULL and its error. If the source
 * went back, *err becomes KV_HISTORY_LOST with KV_TAG_WENT_BACK. */
void snapshot_day_judge(struct route_env *env, const struct store_batch *batch,
			struct kv_err *err);
/* Is that verdict the reason why the source counts as gone back? */
bool snapshot_day_has_finding(const struct route_env *env);

#endif /* KV_SNAPSHOT_DAY_H */

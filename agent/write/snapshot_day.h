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

/* Call this when a reconcile has ended, before the history is reset. */
void snapshot_day_reconciled(struct route_env *env);
bool snapshot_day_is_on(const struct route_env *env);
/* A pair refills by itself, so the snapshot may arrive in the middle of that,
 * when no round of the watch shows it. In those minutes, every replaced value
 * gets a routine save. */
bool snapshot_day_saves_all(const struct route_env *env);

/* Judges an answer of the watch: a batch, or NULL and its error. If the source
 * went back, *err becomes KV_HISTORY_LOST with KV_TAG_WENT_BACK. */
void snapshot_day_judge(struct route_env *env, const struct store_batch *batch,
			struct kv_err *err);

#endif /* KV_SNAPSHOT_DAY_H */

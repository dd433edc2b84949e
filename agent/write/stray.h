/* stray.h: after a cutover, only ROUTE-back should write to the old store,
 * which is its target. A change that another client makes there is a stray
 * write. */
#ifndef KV_STRAY_H
#define KV_STRAY_H

#include "agent/rules/reconcile.h"
#include "agent/write/env.h"

/* The decision in the conflict list of a conflict that replaces no stray
 * write. */
#define STRAY_NONE_LOST "source wins over an accepted difference"

/* Compares what the old store has of a key with its row, which may be NULL.
 * Returns "created", "changed" or "deleted",
 * or NULL if the key shows no stray write. It does not consider intents. */
const char *stray_kind(const struct route_env *env,
		       const struct reconcile_side *old,
		       const struct state_row *row);

#endif /* KV_STRAY_H */

/* client_change.h: after a cutover, only ROUTE-back should write to the old
 * store, which is its target. This file finds what other clients change there.
 */
#ifndef KV_CLIENT_CHANGE_H
#define KV_CLIENT_CHANGE_H

#include "agent/context/env.h"
#include "agent/rules/reconcile.h"

/* The decision in the conflict list of a conflict that replaces no client
 * change. */
#define CLIENT_CHANGE_NONE_LOST "source wins over an accepted difference"

/* Is the key gone at the old store? It still is if the copy of a child has
 * brought its znode back as a mere parent. */
bool client_change_lacks_copy(const struct reconcile_side *old,
			      const struct state_row *row);

/* Compares what the old store has of a key with its row, which may be NULL.
 * Returns "created", "changed" or "deleted",
 * or NULL if the key shows no client change. It does not consider intents. */
const char *client_change_kind(const struct route_env *env,
			       const struct reconcile_side *old,
			       const struct state_row *row);

#endif /* KV_CLIENT_CHANGE_H */

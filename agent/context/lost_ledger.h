/* lost_ledger.h: a first copy that finds most of the source's names at the
 * target has met an earlier copy, whose ledger is lost. Keys that only the
 * target has may have been deleted at the source since, or be another client's.
 *
 * The route therefore scans again, treats them as `delete: all` would, and
 * holds each of their deletes. They stay foreign, and get no rows. A release
 * deletes them, and an explicit `delete` setting decides instead. */
#ifndef KV_LOST_LEDGER_H
#define KV_LOST_LEDGER_H

#include "agent/context/env.h"

/* A reconcile begins. `has_met_copy`: the last scan has met such a copy. */
void lost_ledger_reconcile_begins(struct route_env *env, bool has_met_copy);
/* Do the deletes of foreign keys wait for a person? */
bool lost_ledger_holds(const struct route_env *env);
/* The reason of the hold, for so many keys. */
void lost_ledger_explain(const struct route_env *env, uint64_t keys,
			 char *reason, size_t cap);

#endif /* KV_LOST_LEDGER_H */

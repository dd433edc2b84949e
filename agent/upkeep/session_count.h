/* session_count.h: finds the keys on the route's session (context/session.h),
 * in the stage LEASE.
 *
 * The ledger's leased rows and the open intents name them. The target is listed
 * instead of the rows in two cases:
 *   - A filter has excluded mirrored keys. Their copies stay on the session,
 *     but have no rows.
 *   - The rows exceed the limit. Some may be of an earlier session, which must
 *     not raise an alarm. */
#ifndef KV_UPKEEP_SESSION_COUNT_H
#define KV_UPKEEP_SESSION_COUNT_H

#include "agent/upkeep/upkeep.h"

struct session_count {
	struct upkeep *u;
	bool is_done; /* since the route has loaded its state */

	struct scope_job job;
	struct kv_err err;
	struct arena arena;
	struct state_row *rows;
	size_t n_rows;
	struct state_intent *intents;
	size_t n_intents;

	struct store_scan scan;
	struct scope_work listing;
};

bool session_count_is_needed(const struct session_count *c);
/* Counts the keys, and then ends the route's stage. */
void session_count_start(struct session_count *c);
/* The session is a new one, and has no keys. */
void session_count_none(struct session_count *c);

#endif /* KV_UPKEEP_SESSION_COUNT_H */

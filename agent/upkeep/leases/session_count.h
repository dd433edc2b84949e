/* session_count.h: finds the keys on the route's session
 * (context/keys/session.h).
 *
 * The target is listed for that. The ledger alone would miss copies that a
 * restore has brought back, that a filter has excluded, or that a client has
 * edited. Its leased rows are added if an ACL hides a part of the target, and
 * the open intents in any case. */
#ifndef KV_UPKEEP_SESSION_COUNT_H
#define KV_UPKEEP_SESSION_COUNT_H

#include "agent/upkeep/upkeep.h"

struct session_count {
	struct upkeep *u;
	void (*done)(struct session_count *c); /* see `err` and `is_done` */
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
	bool has_hidden; /* it has met an unreadable znode */
};

bool session_count_is_needed(const struct session_count *c);
/* Counts the keys, and then ends the route's stage. */
void session_count_start(struct session_count *c);
/* The session is a new one, and has no keys. */
void session_count_none(struct session_count *c);

#endif /* KV_UPKEEP_SESSION_COUNT_H */

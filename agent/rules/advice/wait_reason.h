/* wait_reason.h: why a route waits. ways_out.c has a row for each reason. */
#ifndef KV_WAIT_REASON_H
#define KV_WAIT_REASON_H

/* X(NAME, its name in JSON and in the table) */
/* clang-format off */
#define WAIT_REASON_MAP(X) \
	X(NO_AGENT, no_agent) \
	X(SOURCE_DOWN, source_down) \
	X(PAUSED, paused) \
	X(DELETES_HELD, deletes_held) \
	X(TARGET_WENT_BACK, target_went_back) \
	X(LEDGER_LOST, ledger_lost) \
	X(SOURCE_WENT_BACK, source_went_back) \
	X(SOURCE_REJOINED, source_rejoined) \
	X(MAYBE_OLD_STORE, maybe_old_store) \
	X(CONFLICT, conflict) \
	X(KEYS_DIFFER, keys_differ) \
	X(TARGET_IS_NEWER, target_is_newer) \
	X(OLD_STORE_CHANGED, old_store_changed) \
	X(FAILED_OVER, failed_over) \
	X(FORCED_FAILOVER, forced_failover) \
	X(FAILED_BACK, failed_back) \
	X(REVERSE_STOPPED, reverse_stopped)
/* clang-format on */

enum wait_reason {
	WAIT_NONE,
#define X(NAME, name) WAIT_##NAME,
	WAIT_REASON_MAP(X)
#undef X
};

/* See agent/rules/switch/doubt.h. */
static inline bool wait_is_doubt(enum wait_reason reason)
{
	return reason == WAIT_SOURCE_WENT_BACK ||
	       reason == WAIT_MAYBE_OLD_STORE;
}

/* May the source have lost data that the target still has? */
static inline bool wait_is_loss(enum wait_reason reason)
{
	return reason == WAIT_DELETES_HELD || reason == WAIT_SOURCE_WENT_BACK;
}

/* Can `refill` end it? */
static inline bool wait_has_refill(enum wait_reason reason)
{
	return wait_is_loss(reason) || reason == WAIT_TARGET_IS_NEWER;
}

static inline enum wait_reason wait_after_failover(bool is_source_primary,
						   bool was_forced)
{
	if (is_source_primary) {
		return WAIT_FAILED_BACK;
	}
	return was_forced ? WAIT_FORCED_FAILOVER : WAIT_FAILED_OVER;
}

#endif /* KV_WAIT_REASON_H */

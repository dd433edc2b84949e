/* target.h: checks the stores of a route that has nothing to write. Such a
 * route does not talk to its target, and would not notice that the server was
 * stopped, replaced by an empty one, or restored from a backup.
 *
 * Once a minute it asks the target for its latest index. If the answer comes
 * over another connection, or the index went back, the history is checked.
 *
 * The source has its own questions (store/silence.c), from which the lag is
 * computed. If it refuses them for a minute, for example because a password has
 * expired, the history check finds the reason. */
#ifndef KV_UPKEEP_TARGET_H
#define KV_UPKEEP_TARGET_H

#include "agent/upkeep/lag.h"
#include "agent/upkeep/upkeep.h"

struct target_watch {
	struct upkeep *u;
	const struct lag *lag;
	struct scope_timer timer;
	struct store_scan scan;
	struct scope_work asking;
	uint64_t index; /* the latest known one when the target was asked */
	uint64_t asked_ms;
	uint64_t answered_ms; /* asked_ms of the last question with an answer */
};

/* Call this when the route begins to follow. */
void target_watch_follow(struct target_watch *t);
/* Has the target been checked since `when_ms`? If not, it is asked now. */
bool target_watch_has_checked(struct target_watch *t, uint64_t when_ms);

#endif /* KV_UPKEEP_TARGET_H */

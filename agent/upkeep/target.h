/* target.h: checks that the target of a following route still has what the
 * route wrote. An idle route would not notice that the server was stopped,
 * wiped or restored from a backup, and a busy one may write only other keys.
 *
 * About once a minute, and for `wait`, it asks the target for its latest index.
 * If the answer comes over another connection, or the index went back, the
 * history is checked. Otherwise a few keys are compared
 * (compare/quick_check.h), and a difference calls for a round.
 *
 * The source has its own questions (store/watch/silence.c), from which the lag
 * is computed. If it refuses them for a minute, for example because a password
 * has expired, the history check finds the reason. */
#ifndef KV_UPKEEP_TARGET_H
#define KV_UPKEEP_TARGET_H

#include "agent/upkeep/compare/quick_check.h"
#include "agent/upkeep/compare/verifier.h"

struct target_watch {
	struct upkeep *u;
	const struct lag *lag;
	struct verifier *verifier;
	struct scope_timer timer;
	struct scope_timer source_timer;
	uint64_t due_ms; /* of the next regular check */

	/* The check that is under way. */
	struct store_scan scan;
	struct scope_work asking;
	struct quick_check quick;
	uint64_t index; /* the latest known one when the target was asked */
	uint64_t asked_ms;

	struct quick_memory last;
	uint64_t answered_ms; /* asked_ms of the last check with a verdict */
};

/* Call this when the route begins to follow. */
void target_watch_follow(struct target_watch *t);
/* Has the target been checked since `when_ms`? If not, it is asked now. */
bool target_watch_has_checked(struct target_watch *t, uint64_t when_ms);
void target_watch_clear(struct target_watch *t);

#endif /* KV_UPKEEP_TARGET_H */

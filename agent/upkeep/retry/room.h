/* room.h: tries keys again that a route has left out. Without a change at the
 * source, nothing else would.
 *
 * A put for which the target had no room or no permission is quarantined, and
 * the route continues, as a delete may be what makes room. After 10 s, and then
 * at growing intervals, a few of these keys are read and written again
 * (reread.h). If they are written, the route reconciles, which tries them all.
 * A route that resumes tries at once.
 *
 * Unreadable and contested keys have retries of their own (rights/hidden.h,
 * contest.h). For other quarantined keys, and for yielded ones, the route
 * reconciles after an hour. That time doubles while such keys remain. */
#ifndef KV_UPKEEP_ROOM_H
#define KV_UPKEEP_ROOM_H

#include "agent/upkeep/upkeep.h"

#define ROOM_KEYS 16

struct room {
	struct upkeep *u;
	struct scope_job job;
	struct arena arena;
	struct slice keys[ROOM_KEYS]; /* the source's, to be tried now */
	size_t n;
	struct slice last; /* the last key that was tried before; allocated */
	struct kv_err err;
	bool tried;	      /* keys were tried */
	uint64_t refused;     /* env.counts.no_room before they were tried */
	uint64_t quarantined; /* env.lists.quarantine at that time */
	uint64_t handed;      /* their batch's ID during a try, or 0 */
	bool is_first_try;    /* since the route has resumed */
	uint64_t delay_ms, all_delay_ms;
	struct scope_timer timer, all_timer;
};

void room_clear(struct room *m);
/* Call this when the route begins to follow. `has_compared`: it has just tried
 * all keys. */
void room_follow(struct room *m, bool has_compared);
/* Call this at every step of the route. */
void room_step(struct room *m);
/* Have refused writes been tried since the route has resumed? Rights and limits
 * often change together with a restart. */
bool room_has_tried(const struct room *m);

#endif /* KV_UPKEEP_ROOM_H */

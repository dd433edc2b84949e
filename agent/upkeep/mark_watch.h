/* mark_watch.h: checks whether the route's target has become primary
 * (agent/write/marks/marks.h): when the target's marks change, and once a
 * minute in both stores, or more often while the source is in doubt. The other
 * checks are part of route/identity/history_check.c and apply.c. */
#ifndef KV_UPKEEP_MARK_WATCH_H
#define KV_UPKEEP_MARK_WATCH_H

#include "agent/upkeep/mark_poll.h"
#include "agent/upkeep/upkeep.h"

struct mark_watch {
	struct upkeep *u;
	struct scope_timer timer;
	struct mark_poll_user poll;
	struct marks_check check;
	struct scope_work checking;
	/* Or NULL. Of a route that cannot switch: only its source is read, for
	 * marks.handover. */
	struct marks *of_source;
	struct mark_read source;
};

/* Call this when the route begins to write. */
void mark_watch_start(struct mark_watch *m);

#endif /* KV_UPKEEP_MARK_WATCH_H */

/* mark_watch.h: checks whether the route's target has become primary
 * (agent/write/marks/marks.h): when the target's marks change, and once a
 * minute in both stores. The other checks are part of
 * route/identity/history_check.c and apply.c. */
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
	bool suspects_loss;
};

/* Call this when the route begins to write. */
void mark_watch_start(struct mark_watch *m);
/* While the route waits because its source may have lost data, the marks are
 * read every few seconds. */
void mark_watch_note_loss(struct mark_watch *m, bool suspects_loss);

#endif /* KV_UPKEEP_MARK_WATCH_H */

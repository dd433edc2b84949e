/* prefix.h: copies the value at the source's prefix itself (prefix_value:
 * copy).
 *
 * A scan reads it like any other key. The watch of a tree does not report it,
 * so a route that follows also watches that one key. After each change, and
 * whenever this watch is opened, both stores are read (reread.h). */
#ifndef KV_UPKEEP_PREFIX_H
#define KV_UPKEEP_PREFIX_H

#include "agent/upkeep/upkeep.h"

struct prefix_watch {
	struct upkeep *u;
	struct store_watch *watch;
	struct store_next next;
	struct scope_work pulling;
	struct scope_timer timer;
};

/* Call this when the route begins to follow. */
void prefix_watch_follow(struct prefix_watch *p);

#endif /* KV_UPKEEP_PREFIX_H */

/* scout.h: a watch that runs beside a scan, for a source whose watch compares
 * lists. The route's own watch is opened only after the scan, as it begins with
 * the ledger. The scout lets changes reach the target before that.
 *
 *   watch from now on --> puts, and deletes that are certain --> backlog
 *
 * Nothing depends on a scout being complete: the route's own watch reports all
 * of these changes again, and those that the scout has left out. So a scout
 * ends silently at its first error.
 */
#ifndef KV_SCOUT_H
#define KV_SCOUT_H

#include "agent/read/follow/backlog.h"

struct scout {
	struct route_env *env;
	struct store_watch *watch; /* NULL: closed */
	struct store_next next;
	bool pulling; /* `next` is outstanding */
	struct backlog_put put;
	uint64_t began_at; /* the source's index when the watch began */
	bool found;	   /* it has put a change into the backlog */
	/* Changes are in the backlog, or the scout has become idle. */
	void (*moved)(struct scout *s);
};

void scout_init(struct scout *s, struct route_env *env,
		void (*moved)(struct scout *s));
/* Frees what an idle scout holds. */
void scout_clear(struct scout *s);

/* Opens the watch of an idle scout. */
void scout_start(struct scout *s);
/* Closes it. Changes that are on their way into the backlog get there before
 * any job that the worker is given later. */
void scout_stop(struct scout *s);
bool scout_is_idle(const struct scout *s);

/* The index after which the route's own watch has to begin, if the scan has
 * seen everything up to `low`. It can be lower than `low`: the scout may have
 * copied a value, and then missed the change that replaced it before `low`. */
uint64_t scout_covers(const struct scout *s, uint64_t low);
/* Another scan begins: what the scout has found does not count any more. */
void scout_forget(struct scout *s);

#endif /* KV_SCOUT_H */

/* overview.h: reduces a route's status to what a person reads first. `status`
 * on a terminal and the status page both show this member `overview`:
 *
 *   state     copying, in_sync, retrying, paused, switched or needs_you. A
 *             state file may also have routes that are done or removed.
 *   level     fine, warning or needs_you; never better than the health
 *   since_ms  when the state began, or null
 *   reason    why the route is in that state, or null
 *   warnings  what else is wrong
 *   reverse   the reverse route that it covers too, or null
 *
 * It is derived from the other members. */
#ifndef KV_OVERVIEW_H
#define KV_OVERVIEW_H

#include "agent/report/json.h"

/* The name of the route that should be copying changes back since a switch, for
 * kv_free. NULL: there is none. */
char *overview_reverse_name(const json_t *route) KV_MUSTCHECK;

/* Adds the member to `route`. `reverse` is that route's status, or NULL. */
void overview_add(json_t *route, const json_t *reverse);
/* The same for each of an agent's routes. */
void overview_add_all(const json_t *routes);

/* Adds a problem that the status itself does not show to the overview. */
void overview_add_problem(json_t *route, bool needs_person, const char *text);

#endif /* KV_OVERVIEW_H */

/* warnings.h: warnings about an edit of a route, for the log and `ctl reload`.
 *
 * They are collected in a JSON array, because a reload finds them before it
 * knows whether it accepts the file. Each has `route` and `text`, and one about
 * a ledger also has `command`. */
#ifndef KV_WARNINGS_H
#define KV_WARNINGS_H

#include "agent/report/json.h"
#include "agent/route/route.h"

/* Returns the new element, which the array owns. */
json_t *warnings_add(json_t *warnings, const char *route, const char *text);
/* Adds that the route does not continue a ledger, unless the array says so
 * already. `old_route` has that ledger; NULL: it is the route's own. */
void warnings_add_ledger(json_t *warnings, const char *route,
			 const char *old_route);
/* Adds that the switched route needs a rejoin. */
void warnings_add_rejoin(json_t *warnings, const char *route);

/* The command that lists the keys which stay, for the log. A new string. */
char *warnings_review_command(const char *route,
			      const char *state_path) KV_MUSTCHECK;

#endif /* KV_WARNINGS_H */

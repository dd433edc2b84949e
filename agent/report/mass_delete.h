/* mass_delete.h: after most keys of a route were deleted, or while their
 * deletes are held, says where their values can be found. That depends on the
 * agent's other routes, so ways_out.c has no row for it. */
#ifndef KV_REPORT_MASS_DELETE_H
#define KV_REPORT_MASS_DELETE_H

#include "agent/report/report.h"

/* Adds `undelete` to the `advice` of the route's status, `store history` if
 * some store has that history, and under `delete: never` a copy from the
 * target. `st` is the route's status at this agent. */
void mass_delete_advise(json_t *route, const struct agent_route *r,
			const struct route_status *st);

#endif /* KV_REPORT_MASS_DELETE_H */

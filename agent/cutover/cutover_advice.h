/* cutover_advice.h: what a refusal says about the state of a route's switch. */
#ifndef KV_CUTOVER_ADVICE_H
#define KV_CUTOVER_ADVICE_H

#include "agent/process/agent.h"

/* A problem that several commands have. */
#define CUTOVER_FINISHED "was cut over, and the cutover is finished"

/* WAIT_NONE, unless the route awaits a rejoin. */
enum wait_reason cutover_wait_reason(struct agent *a, const char *name);

/* Is its target primary, while its source has yet to rejoin? */
bool cutover_has_failed_over(const struct agent_route *r);

#define UNTIL_UNSHARED                                                       \
	"until you remove the other routes of this target. It copies their " \
	"keys to the old store too, within its filters"

/* Completes "A rejoin is refused ...", as a new string. NULL: the configuration
 * allows it. `back`: after `failover --back`. */
char *cutover_rejoin_obstacle(const struct agent_route *r, bool back);

/* Refuses a command that does not fit the state of route `name`: "route NAME
 * PROBLEM; ", and the command that does fit. After a switch back, it names the
 * primary instead. Returns KV_REFUSED. */
int cutover_refuse(struct agent *a, const char *name, const char *problem,
		   struct kv_err *err);

/* The same for a route that awaits a rejoin. */
int cutover_refuse_before_rejoin(struct agent *a, const char *name,
				 struct kv_err *err);

/* The same for any route that is cut. It names ROUTE-back if that runs. */
int cutover_refuse_cut(struct agent *a, const char *name, struct kv_err *err);

/* Refuses a command that names ROUTE-back, and names `command` with ROUTE and
 * `option` instead. Returns KV_BAD_ARGUMENT. */
int cutover_refuse_way_back(struct agent *a, const char *back,
			    const char *command, const char *option,
			    struct kv_err *err);

/* Follows a suggested cutover. It is not part of that command, which must work
 * as printed. */
#define FREEZE_ADVICE "--freeze 'COMMAND' to stop the writers"

#endif /* KV_CUTOVER_ADVICE_H */

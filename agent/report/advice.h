/* advice.h: the member `advice` of a route's status. status_json() gives it
 * only its reason. These functions add the ways out once the status is
 * complete, which at a standby includes the leader's part. */
#ifndef KV_REPORT_ADVICE_H
#define KV_REPORT_ADVICE_H

#include "agent/report/report.h"

void advice_from_agent(json_t *route, const struct agent_route *r);
void advice_from_file(json_t *route, const struct report_file *f);

/* The same for a single `sync` that was held, or NULL. `again`: the arguments
 * of that command, each after a blank. */
json_t *advice_for_pass(const struct agent_route *r, enum wait_reason reason,
			const char *again) KV_MUSTCHECK;

/* The same for the result of a failover: an object, or one line. */
json_t *advice_after_failover(struct agent *a,
			      const struct cutover_status *st) KV_MUSTCHECK;
char *advice_line_after_failover(struct agent *a,
				 const struct cutover_status *st,
				 size_t room) KV_MUSTCHECK;

/* Why the configuration forbids a rejoin after that failover, as a new string
 * that continues "That is refused". NULL: it does not. */
char *advice_rejoin_obstacle(struct agent *a,
			     const struct cutover_status *st) KV_MUSTCHECK;

#endif /* KV_REPORT_ADVICE_H */

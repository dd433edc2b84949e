/* failovers.h: the failovers of several routes, as {"routes":[...]}. An entry
 * is that of report_cutover once its command has ended, and short until then.
 */
#ifndef KV_REPORT_FAILOVERS_H
#define KV_REPORT_FAILOVERS_H

#include "agent/cutover/failover/failover_set.h"
#include "agent/report/json.h"

/* Has an entry for each member of a set that has begun. */
json_t *report_failover_set(struct agent *a,
			    const struct failover_set *set) KV_MUSTCHECK;
/* Has an entry for each route's last command. */
json_t *report_failovers(struct agent *a) KV_MUSTCHECK;

#endif /* KV_REPORT_FAILOVERS_H */

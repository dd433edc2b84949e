/* refill.h: the command that copies a route's target back to its source. */
#ifndef KV_REFILL_H
#define KV_REFILL_H

#include "conf/conf.h"

/* Is the route's target a file that keeps a history? */
bool refill_is_from_backup(const struct conf_route *conf);
/* What follows `kvmirror sync`, as a new string. The copy has the route's
 * filters and mapping, and deletes nothing. */
char *refill_arguments(const struct conf_route *conf,
		       bool source_has_counters) KV_MUSTCHECK;

#endif /* KV_REFILL_H */

/* copy_back.h: the command that copies the target of a single `sync` back to
 * its source. A route that has an agent uses `kvmirror refill` instead. */
#ifndef KV_COPY_BACK_H
#define KV_COPY_BACK_H

#include "conf/conf.h"
#include "store/store.h"

struct agent_route;

/* Is the route's target a file that keeps a history? */
bool copy_back_is_from_backup(const struct conf_route *conf);
/* What follows `kvmirror sync`, as a new string. The copy has the route's
 * filters and mapping, and deletes nothing. */
char *copy_back_arguments(const struct agent_route *r,
			  bool only_missing) KV_MUSTCHECK;
/* May znodes that are copied back to this source lack an ACL that they had? */
bool copy_back_loses_acls(const struct store *source);

#endif /* KV_COPY_BACK_H */

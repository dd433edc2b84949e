/* failover_set.h: the routes of one `failover` command. Unlike the group of a
 * cutover, each has a command of its own, which does not wait for the others.
 */
#ifndef KV_FAILOVER_SET_H
#define KV_FAILOVER_SET_H

#include "agent/cutover/cutover.h"

struct failover_member {
	char *name;
	struct cutover_order order;
	struct kv_err err; /* why its command does not begin */
	bool is_skipped;   /* by --all, for that reason */
};

struct failover_set {
	struct failover_member *members;
	size_t n, cap;
};

/* Fills an empty set with the named routes, or with order->is_for_all, with
 * those of the configuration. */
void failover_set_choose(struct failover_set *set, struct agent *a,
			 const char *const *names, size_t n_names,
			 const struct cutover_order *order);
/* Begins the command of each member that has no error. Call it before the loop
 * turns. */
void failover_set_begin(struct failover_set *set, struct agent *a);
void failover_set_clear(struct failover_set *set);

#endif /* KV_FAILOVER_SET_H */

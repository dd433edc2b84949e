/* route_lease.h: how the two stores of a route are opened, and which routes may
 * have which setting of `leases`. agent/rules/lease.h has the rules. */
#ifndef KV_ROUTE_LEASE_H
#define KV_ROUTE_LEASE_H

#include "agent/route/route.h"

/* Flags for store_open that the settings of a route need at each store.
 * KV_BAD_ARGUMENT, and the errors of store_backup_flags(). */
struct leases_flags {
	unsigned source;
	unsigned target;
};
int leases_open_flags(const struct store_registry *registry,
		      const struct conf_route *conf, struct leases_flags *flags,
		      struct kv_err *err) KV_MUSTCHECK;

/* May these two routes be a pair? KV_BAD_ARGUMENT if one has `leases: skip`. */
int leases_check_pair(const struct conf_route *a, const struct conf_route *b,
		      struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_ROUTE_LEASE_H */

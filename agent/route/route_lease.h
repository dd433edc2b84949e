/* route_lease.h: what the setting `leases` needs: which stores can do it, how
 * they are opened, and which routes may have it. See
 * deploy/docs/reference/leases.md.
 *
 *   drop   leased keys of the source are ordinary keys at the target
 *   keep   they hang on a lease at the target, too, which the agent renews
 *   skip   they are left out
 */
#ifndef KV_ROUTE_LEASE_H
#define KV_ROUTE_LEASE_H

#include "agent/route/route.h"

/* Can the two stores of the route do what conf->leases says? Opens nothing.
 * KV_BAD_ARGUMENT: err says which store cannot. */
int leases_check(const struct store_registry *registry,
		 const struct conf_route *conf,
		 struct kv_err *err) KV_MUSTCHECK;

/* Flags for store_open that the settings of a route need at each store. Calls
 * leases_check, too. KV_BAD_ARGUMENT, and the errors of store_backup_flags().
 */
struct leases_flags {
	unsigned source;
	unsigned target;
};
int leases_open_flags(const struct store_registry *registry,
		      const struct conf_route *conf, struct leases_flags *flags,
		      struct kv_err *err) KV_MUSTCHECK;

/* Can the open stores do it, and does the route run long enough?
 * KV_BAD_ARGUMENT: leases can only be kept by a route that follows. */
int leases_check_params(const struct route_params *p,
			struct kv_err *err) KV_MUSTCHECK;

/* May these two routes be a pair? KV_BAD_ARGUMENT unless both have `leases:
 * drop`.
 */
int leases_check_pair(const struct conf_route *a, const struct conf_route *b,
		      struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_ROUTE_LEASE_H */

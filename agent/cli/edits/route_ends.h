/* route_ends.h: the two stores of a route or of a saved ledger, in a form that
 * can be compared without contacting them. */
#ifndef KV_ROUTE_ENDS_H
#define KV_ROUTE_ENDS_H

#include "conf/conf.h"
#include "store/store.h"

struct route_ends {
	char *stores, *filters;	       /* see route/identity/fingerprint.h */
	struct store *source, *target; /* named, not opened; may be NULL */
};

/* False: a URI is invalid, and there is nothing to free. */
bool route_ends_of_conf(struct route_ends *e,
			const struct store_registry *registry,
			const struct conf_route *conf) KV_MUSTCHECK;
void route_ends_of_ledger(struct route_ends *e,
			  const struct store_registry *registry,
			  const char *stores, const char *filters);
void route_ends_free(struct route_ends *e);

/* Does the route `now` take over keys that `earlier` has copied? */
bool route_ends_take_over(const struct route_ends *now,
			  const struct route_ends *earlier);
/* Is the source of `now` a file or folder that `earlier` did not read? */
bool route_ends_read_other_path(const struct route_ends *now,
				const struct route_ends *earlier);
/* Are the two routes a pair, or do they share a target? */
bool route_ends_are_related(const struct route_ends *a,
			    const struct route_ends *b);
/* For a route with the same trees: has only TLS changed, with its port? */
bool route_ends_differ_in_tls(const struct route_ends *now,
			      const struct route_ends *earlier);

#endif /* KV_ROUTE_ENDS_H */

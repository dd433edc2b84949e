/* snapshot_place.h: the check of nesting.h for a snapshot, or for a view of a
 * server's past. */
#ifndef KV_SNAPSHOT_PLACE_H
#define KV_SNAPSHOT_PLACE_H

#include "conf/conf.h"
#include "store/store.h"

/* KV_BAD_ARGUMENT: the source is such a view, and has keys below the target's
 * prefix. Finding that out reads the source. Or it is a snapshot's tree, and
 * the target's URI names none. */
int snapshot_check_place(const struct store_registry *registry,
			 const struct conf_route *route,
			 struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_SNAPSHOT_PLACE_H */

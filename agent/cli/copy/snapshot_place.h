/* snapshot_place.h: refuses a restore that would put a snapshot's keys below
 * the place that they came from. */
#ifndef KV_SNAPSHOT_PLACE_H
#define KV_SNAPSHOT_PLACE_H

#include "conf/conf.h"
#include "store/store.h"

/* KV_BAD_ARGUMENT: the source is a whole snapshot, and has keys below the
 * target's prefix. Finding that out reads the file. Also warns if a prefix
 * seems to be missing in either URI. */
int snapshot_check_place(const struct store_registry *registry,
			 const struct conf_route *route,
			 struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_SNAPSHOT_PLACE_H */

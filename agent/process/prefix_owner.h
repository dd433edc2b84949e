/* prefix_owner.h: decides which route of a configuration copies the value at a
 * route's prefix, where that is also a key of another route. */
#ifndef KV_PREFIX_OWNER_H
#define KV_PREFIX_OWNER_H

#include "agent/process/trees.h"

/* For a route with `prefix_value: auto` that is in an index with the others.
 * Returns a route with wider prefixes that would copy the value between the
 * same two places, although it leaves out all keys below it; or NULL. The value
 * has to switch with those keys, so that route needs the pattern *exclude too.
 * Free that with kv_free. */
const struct conf_route *prefix_owner_find_outer(const struct pair_end *end,
						 char **exclude);

/* For such a route: true if it must act as with `skip`, because
 *   - a route with wider prefixes copies the value as an ordinary key between
 *     the same two places, in either direction, or
 *   - the other route of its pair does not copy the value. */
bool prefix_owner_is_other(const struct pair_end *end);

#endif /* KV_PREFIX_OWNER_H */

/* prefix_owner.h: leaves the value at a route's prefix to another route of the
 * configuration that decides about the same key. */
#ifndef KV_PREFIX_OWNER_H
#define KV_PREFIX_OWNER_H

#include "agent/process/trees.h"

/* For a route with `prefix_value: auto` that is in an index with the others.
 * True if it must act as with `skip`, because
 *   - a route with wider prefixes copies the value as an ordinary key between
 *     the same two places, in either direction, or
 *   - the other route of its pair does not copy the value. */
bool prefix_owner_is_other(const struct pair_end *end);

#endif /* KV_PREFIX_OWNER_H */

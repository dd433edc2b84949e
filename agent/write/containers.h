/* containers.h: ZooKeeper removes an empty container by itself, and a client
 * cannot tell a container from another znode. kvmirror creates only persistent
 * znodes, so a target can have containers only if applications have used it:
 * the old store after a cutover, and the new store after a switch back. */
#ifndef KV_CONTAINERS_H
#define KV_CONTAINERS_H

#include "agent/context/env.h"

/* The target's index at the switch that moved the applications away from it. A
 * znode that was created later is kvmirror's. 0: no container is expected. */
uint64_t containers_cut_index(const struct route_env *env);

/* Is the row's znode at the target older than that switch? A version's `b` is
 * the czxid. */
static inline bool containers_predates(uint64_t cut_index,
				       const struct state_row *row)
{
	return cut_index != 0 && state_row_is_ours(row) &&
	       row->version_b <= cut_index;
}

/* Is the row of a znode without data? */
bool containers_was_empty(const struct route_env *env,
			  const struct state_row *row);

#endif /* KV_CONTAINERS_H */

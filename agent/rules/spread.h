/* spread.h: which agent should lead each route with `ha`? Pure.
 *
 * A route belongs with the agents of the highest priority among those that can
 * run it. Routes that belong with the same agents are a group, and each group
 * is divided evenly. All agents of a group know all of its routes, so they
 * agree on what is even, whatever other routes each of them has.
 *
 * An agent gives routes away only if it has more than its share plus 20 %, and
 * more than its share plus one. It then goes down to its share.
 */
#ifndef KV_SPREAD_H
#define KV_SPREAD_H

#include "store/base/base.h"

/* Agents are numbered from 0. A set of them has a bit for each. */
#define SPREAD_AGENTS 64
#define SPREAD_NOBODY (-1)

static inline uint64_t spread_set_of(int agent)
{
	return agent == SPREAD_NOBODY ? 0 : (uint64_t)1 << agent;
}

struct spread_route {
	uint64_t able; /* the agents that can run it */
	int holder;    /* leads it, or is about to; or SPREAD_NOBODY */
	bool is_movable;
	int to; /* out: its new leader; SPREAD_NOBODY: it stays as it is */
	uint64_t group; /* private */
};

/* Finds the movable routes that should move. `priorities` has an entry for each
 * agent that is able. */
void spread(struct spread_route *routes, size_t n, const int32_t *priorities);

/* Should the agent `me` take routes[i], whose lock has come to it? Not if it
 * has its share, since another agent then has less. An agent that still counts
 * as the holder has lost the lock, and is taken for gone. */
bool spread_takes(const struct spread_route *routes, size_t n, size_t i, int me,
		  const int32_t *priorities);

#endif /* KV_SPREAD_H */

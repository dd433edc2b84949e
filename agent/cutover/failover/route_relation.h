/* route_relation.h: what another route has to do with one that fails over, as
 * far as the configuration can tell. The routes need not be open. */
#ifndef KV_ROUTE_RELATION_H
#define KV_ROUTE_RELATION_H

#include "agent/process/agent.h"

/* How the other route shares the source. */
enum source_sharing {
	SHARING_NONE,
	/* It has the same source and target, and so the same primary mark. */
	SHARING_TWIN,
	/* Its target overlaps too. */
	SHARING_BOTH_ENDS,
	/* It has another target, and its filters choose other keys. */
	SHARING_SPLIT,
	/* It has another target for the same keys. */
	SHARING_RIVAL
};

/* Each member is about the other route. */
struct route_relation {
	enum source_sharing sharing;
	bool is_backup;
	bool writes_source;
	bool writes_target;
	bool reads_target;
	bool
	    is_left_out; /* its target is a subtree that the route leaves out */
	/* The routes share no keys, but only `include` keeps them apart. A
	 * primary mark lists no includes, so it covers the other route's tree.
	 */
	bool is_below_mark;
};

/* A route is not related to itself, or to its reverse route. */
struct route_relation route_relation_of(const struct agent_route *r,
					const struct agent_route *other);
bool routes_are_twins(const struct agent_route *a, const struct agent_route *b);
bool route_has_twin(const struct agent_route *r);

/* What lets twins rejoin. */
#define MERGE_TWINS                                                         \
	"merge the routes that have this source and target: keep one, and " \
	"widen its filters to cover the keys of all"

/* A route with its stores, which are not open. */
struct named_route {
	const struct agent_route *route;
	struct store *source, *target;
};

bool named_route_is_backup(const struct named_route *r);
/* Do the sources overlap, and can `other` fail over? */
bool named_routes_share_source(const struct named_route *r,
			       const struct named_route *other);

#endif /* KV_ROUTE_RELATION_H */

/* nested_routes.c: finds out whether a cutover, a failover or a rejoin would
 * harm the route of a subtree. */
#include "agent/cutover/cutover_int.h"
#include "agent/cutover/failover/route_relation.h"

/* A nested route that the switch's mark would stop, or NULL. */
static const struct agent_route *find_stopped(const struct cutover *c,
					      const struct agent_route *r)
{
	struct tree_walk walk = trees_walk(&r->end, TREE_WRITERS);
	const struct agent_route *other;

	while ((other = agent_next_near(&walk)) != NULL) {
		bool uses_old_store = other->cut == c->st.order.back;

		if (uses_old_store &&
		    route_relation_of(r, other).is_below_mark) {
			return other;
		}
	}
	return NULL;
}

static bool has_nested_route(const struct agent_route *r)
{
	struct tree_walk walk = trees_walk(&r->end, TREE_WRITERS);
	const struct agent_route *other;

	while ((other = agent_next_near(&walk)) != NULL) {
		if (route_relation_of(r, other).is_left_out) {
			return true;
		}
	}
	return false;
}

/* An agent that lacks the exclude would copy the nested tree in the wrong
 * direction as soon as it leads. A route that is cut stays on the cards, so the
 * agents can be compared after a failover, too. */
enum cutover_result cutover_check_team(struct cutover *c)
{
	const struct agent_route *r = agent_find(c->agent, c->name);
	struct seat_peer peer;

	if (r == NULL ||
	    agent_differences(c->live != NULL ? c->live : r, &peer, 1) == 0) {
		return CUTOVER_PROCEED;
	}
	/* No agent leads before a rejoin, so any of them may be outdated. */
	if (keeper_has_lost_exclude(r)) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "this agent would copy a subtree that the route excluded "
		    "at the switch, and agent %s has another configuration of "
		    "this route; first give all agents the same configuration",
		    peer.name);
	}
	if (has_nested_route(r)) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "agent %s has another configuration of this route, and may "
		    "not exclude the routes inside it; update or stop that "
		    "agent first",
		    peer.name);
	}
	return CUTOVER_PROCEED;
}

/* An exclude that is added after the switch would come too late. */
enum cutover_result cutover_check_nested(struct cutover *c)
{
	const struct agent_route *r = agent_find(c->agent, c->name);
	const struct agent_route *stopped =
	    r == NULL ? NULL : find_stopped(c, r);

	if (stopped == NULL) {
		return CUTOVER_PROCEED;
	}
	if (c->st.order.kind == CUTOVER_PLANNED) {
		return cutover_abort(
		    c, CUTOVER_ABORTED,
		    "the switch would stop route %s, because `include` "
		    "does not limit a primary mark; first add that route's "
		    "tree to the `exclude` of route %s, and reload",
		    stopped->conf.name, c->name);
	}
	cutover_find(c, FINDING_SAME_SOURCE, 1,
		     "route %s stops unless it fails over too, because "
		     "`include` does not "
		     "limit a primary mark",
		     stopped->conf.name);
	return CUTOVER_PROCEED;
}

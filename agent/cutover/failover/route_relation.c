/* route_relation.c: compares the trees and the filters of two routes. */
#include "agent/cutover/failover/route_relation.h"

#include "agent/process/agent_int.h"
#include "agent/rules/filter.h"
#include "agent/rules/switch/route_tree.h"
#include "store/internal/nesting.h"

static bool is_sqlite(const struct store *store)
{
	return strcmp(store_uri(store)->scheme, "sqlite") == 0;
}

/* A server's clients cannot move to a file, with or without a history. */
bool named_route_is_backup(const struct named_route *r)
{
	if (uri_option(store_uri(r->target), "history") != NULL) {
		return true;
	}
	return is_sqlite(r->target) && !is_sqlite(r->source);
}

/* ---- one source ---- */

bool named_routes_share_source(const struct named_route *r,
			       const struct named_route *other)
{
	return marks_can_turn(other->source, other->target) &&
	       route_trees_overlap(
		   route_tree_at_source(&r->route->conf, r->source),
		   route_tree_at_source(&other->route->conf, other->source));
}

static bool leaves_out_includes(const struct conf_route *route,
				const struct conf_route *other)
{
	for (size_t i = 0; i < other->n_include; i++) {
		if (!filter_leaves_out_matches(route, other->include[i])) {
			return false;
		}
	}
	return other->n_include > 0;
}

static bool share_target(const struct named_route *a,
			 const struct named_route *b)
{
	return route_trees_overlap(
	    route_tree_at_target(&a->route->conf, a->target),
	    route_tree_at_target(&b->route->conf, b->target));
}

static enum source_sharing sharing_of(const struct named_route *r,
				      const struct named_route *other)
{
	const struct conf_route *a = &r->route->conf, *b = &other->route->conf;
	bool has_same_source = store_same_tree(r->source, other->source);

	if (!named_routes_share_source(r, other)) {
		return SHARING_NONE;
	}
	if (has_same_source && store_same_tree(r->target, other->target)) {
		return SHARING_TWIN;
	}
	if (share_target(r, other)) {
		return SHARING_BOTH_ENDS;
	}
	if (has_same_source &&
	    (leaves_out_includes(a, b) || leaves_out_includes(b, a))) {
		return SHARING_SPLIT;
	}
	return SHARING_RIVAL;
}

/* ---- the relation ---- */

/* These URIs have no secrets, which may have been lost with the old site. */
static bool name_stores(struct named_route *r)
{
	const struct store_registry *registry = r->route->agent->p.registry;

	return store_name(registry, agent_uri(r->route, AGENT_SOURCE),
			  &r->source, NULL) == KV_OK &&
	       store_name(registry, agent_uri(r->route, AGENT_TARGET),
			  &r->target, NULL) == KV_OK;
}

static void forget_stores(struct named_route *r)
{
	store_forget(r->source);
	store_forget(r->target);
}

static bool leads_to(const struct named_route *writer,
		     const struct named_route *reader)
{
	return route_leads_to(&writer->route->conf, writer->target,
			      &reader->route->conf, reader->source);
}

static bool is_below_mark(const struct named_route *r,
			  const struct named_route *other)
{
	struct conf_route without_includes = r->route->conf;

	without_includes.n_include = 0;
	return store_overlap(r->source, other->source) &&
	       !share_target(r, other) &&
	       route_trees_overlap(
		   route_tree_at_target(&without_includes, r->target),
		   route_tree_at_target(&other->route->conf, other->target));
}

struct route_relation route_relation_of(const struct agent_route *r,
					const struct agent_route *other)
{
	struct named_route ours = {.route = r}, theirs = {.route = other};
	struct route_relation relation = {0};

	if (other == r || other == agent_way_back(r)) {
		return relation;
	}
	if (name_stores(&ours) && name_stores(&theirs)) {
		relation.sharing = sharing_of(&ours, &theirs);
		relation.is_backup = named_route_is_backup(&theirs);
		relation.writes_source = leads_to(&theirs, &ours);
		relation.writes_target = share_target(&ours, &theirs);
		relation.is_below_mark = is_below_mark(&ours, &theirs);
		relation.is_left_out =
		    !relation.writes_target &&
		    store_contains(ours.target, theirs.target);
		relation.reads_target = leads_to(&ours, &theirs);
	}
	forget_stores(&ours);
	forget_stores(&theirs);
	return relation;
}

bool routes_are_twins(const struct agent_route *a, const struct agent_route *b)
{
	return route_relation_of(a, b).sharing == SHARING_TWIN;
}

bool route_has_twin(const struct agent_route *r)
{
	struct tree_walk walk = trees_walk(&r->end, TREE_WRITERS);
	const struct agent_route *other;

	while ((other = agent_next_near(&walk)) != NULL) {
		if (routes_are_twins(r, other)) {
			return true;
		}
	}
	return false;
}

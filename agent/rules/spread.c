/* spread.c: chooses the agent that should lead each route with `ha`. */
#include "agent/rules/spread.h"

struct group {
	uint64_t agents;
	size_t n_agents;
	size_t n_routes;
	size_t loads[SPREAD_AGENTS];
};

static bool has_agent(uint64_t set, int agent)
{
	return (set & spread_set_of(agent)) != 0;
}

static uint64_t most_preferred(uint64_t able, const int32_t *priorities)
{
	int32_t highest = INT32_MIN;
	uint64_t set = 0;

	for (int a = 0; a < SPREAD_AGENTS && able >> a != 0; a++) {
		if (!has_agent(able, a) || priorities[a] < highest) {
			continue;
		}
		if (priorities[a] > highest) {
			highest = priorities[a];
			set = 0;
		}
		set |= spread_set_of(a);
	}
	return set;
}

static struct group count_group(const struct spread_route *routes, size_t n,
				uint64_t agents)
{
	struct group g = {.agents = agents};

	for (int a = 0; a < SPREAD_AGENTS; a++) {
		g.n_agents += has_agent(agents, a);
	}
	for (size_t i = 0; i < n; i++) {
		if (routes[i].group != agents) {
			continue;
		}
		g.n_routes++;
		if (has_agent(agents, routes[i].holder)) {
			g.loads[routes[i].holder]++;
		}
	}
	return g;
}

static void give_to_least_busy(struct group *g, struct spread_route *route)
{
	int best = SPREAD_NOBODY;

	for (int a = 0; a < SPREAD_AGENTS && g->agents >> a != 0; a++) {
		if (has_agent(g->agents, a) &&
		    (best == SPREAD_NOBODY || g->loads[a] < g->loads[best])) {
			best = a;
		}
	}
	POST(best != SPREAD_NOBODY);
	g->loads[best]++;
	route->to = best;
}

static bool is_misplaced(const struct spread_route *route)
{
	return route->is_movable && !has_agent(route->group, route->holder);
}

/* Shares need not be whole numbers, so both sides are multiplied. */
static uint64_t find_overloaded(const struct group *g)
{
	uint64_t set = 0;

	for (int a = 0; a < SPREAD_AGENTS; a++) {
		size_t load = g->loads[a] * g->n_agents;

		if (5 * load > 6 * g->n_routes &&
		    load > g->n_routes + g->n_agents) {
			set |= spread_set_of(a);
		}
	}
	return set;
}

/* Would the agent still have its share with one route less? */
static bool can_spare_one(const struct group *g, int agent)
{
	return (g->loads[agent] - 1) * g->n_agents >= g->n_routes;
}

static void spread_group(struct spread_route *routes, size_t n, uint64_t agents)
{
	struct group g = count_group(routes, n, agents);
	uint64_t overloaded;

	for (size_t i = 0; i < n; i++) {
		if (routes[i].group == agents && is_misplaced(&routes[i])) {
			give_to_least_busy(&g, &routes[i]);
		}
	}
	overloaded = find_overloaded(&g);
	for (size_t i = 0; i < n; i++) {
		struct spread_route *route = &routes[i];

		if (route->group != agents) {
			continue;
		}
		if (route->is_movable && has_agent(overloaded, route->holder) &&
		    can_spare_one(&g, route->holder)) {
			g.loads[route->holder]--;
			give_to_least_busy(&g, route);
		}
		route->group = 0; /* it is done */
	}
}

void spread(struct spread_route *routes, size_t n, const int32_t *priorities)
{
	for (size_t i = 0; i < n; i++) {
		routes[i].group = most_preferred(routes[i].able, priorities);
		routes[i].to = SPREAD_NOBODY;
	}
	for (size_t i = 0; i < n; i++) {
		if (routes[i].group != 0) {
			spread_group(routes + i, n - i, routes[i].group);
		}
	}
}

bool spread_takes(const struct spread_route *routes, size_t n, size_t i, int me,
		  const int32_t *priorities)
{
	int gone = routes[i].holder == me ? SPREAD_NOBODY : routes[i].holder;
	uint64_t alive = ~spread_set_of(gone);
	uint64_t group = most_preferred(routes[i].able & alive, priorities);
	size_t n_routes = 0, n_agents = 0, load = 0;

	if (!has_agent(group, me)) {
		return group == 0;
	}
	for (int a = 0; a < SPREAD_AGENTS; a++) {
		n_agents += has_agent(group, a);
	}
	for (size_t k = 0; k < n && n_agents > 1; k++) {
		if (most_preferred(routes[k].able & alive, priorities) ==
		    group) {
			n_routes++;
			load += k != i && routes[k].holder == me;
		}
	}
	return n_agents == 1 || load * n_agents < n_routes;
}

/* sharers.c: finds the routes of a file that share their target. */
#include "agent/cli/copy/sharers.h"

#include "agent/cutover/cutover.h"
#include "agent/process/trees.h"

static const struct conf_route *
first_sharer(const struct store_registry *registry,
	     const struct pair_end *route)
{
	const struct conf_route *first = NULL;
	struct pair_ends writers = {0};

	trees_list(route, TREE_WRITERS, &writers);
	for (size_t i = 0; i < writers.n && first == NULL; i++) {
		const struct pair_end *other = writers.at[i];

		if (other != route && cutover_routes_share_keys(
					  registry, route->conf, other->conf)) {
			first = other->conf;
		}
	}
	kv_free(writers.at);
	return first;
}

const struct conf_route **sharers_find(const struct store_registry *registry,
				       const struct conf *conf)
{
	size_t n = conf->n_routes;
	const struct conf_route **sharers =
	    kv_calloc(n + 1, sizeof(struct conf_route *));
	struct pair_end *routes = kv_calloc(n + 1, sizeof *routes);
	struct trees trees = {0};

	for (size_t i = 0; i < n; i++) {
		routes[i].conf = &conf->routes[i];
		routes[i].name = conf->routes[i].name;
		trees_add(&trees, registry, &routes[i]);
	}
	for (size_t i = 0; i < n; i++) {
		sharers[i] = first_sharer(registry, &routes[i]);
	}
	for (size_t i = 0; i < n; i++) {
		trees_remove(&trees, &routes[i]);
	}
	kv_free(routes);
	return sharers;
}

/* route_tree.h: a route's tree in one store is its prefix, minus the subtrees
 * that its filters leave out whole. This file alone decides whether two such
 * trees overlap: for cycles, groups of routes, shared targets, routes that
 * were left behind, and primary marks. Pure.
 *
 * Two trees with the same prefix always overlap, whatever their filters are,
 * because one primary mark stands for both. */
#ifndef KV_ROUTE_TREE_H
#define KV_ROUTE_TREE_H

#include "conf/conf.h"
#include "store/store.h"

struct route_tree {
	const struct store *store;	  /* need not be open */
	const struct conf_route *filters; /* NULL: nothing is left out */
	bool has_prefix_key; /* the key at the prefix itself belongs to it */
	/* Its names may differ from the source's, which the filters match. */
	bool is_escaped;
};

/* `conf` may be NULL, for the whole prefix. */
struct route_tree route_tree_at_source(const struct conf_route *conf,
				       const struct store *source);
struct route_tree route_tree_at_target(const struct conf_route *conf,
				       const struct store *target);

/* Can the two trees have a key in common? If in doubt: true. */
bool route_trees_overlap(struct route_tree a, struct route_tree b);

/* The same for two trees of one store, whose prefixes are given as by
 * store_tree_prefix(). Their `store` is not used. */
bool route_trees_overlap_at(struct route_tree a, struct slice a_prefix,
			    struct route_tree b, struct slice b_prefix);

#endif /* KV_ROUTE_TREE_H */

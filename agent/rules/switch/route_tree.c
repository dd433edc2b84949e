/* route_tree.c: decides whether the trees of two routes overlap. */
#include "agent/rules/switch/route_tree.h"

#include "agent/rules/filter.h"
#include "agent/rules/mapping.h"
#include "store/internal/nesting.h"

struct route_tree route_tree_at_source(const struct conf_route *conf,
				       const struct store *source)
{
	struct route_tree tree = {.store = source, .filters = conf};

	tree.has_prefix_key =
	    conf != NULL && conf->prefix_value == CONF_PREFIX_VALUE_COPY;
	return tree;
}

struct route_tree route_tree_at_target(const struct conf_route *conf,
				       const struct store *target)
{
	struct route_tree tree = route_tree_at_source(conf, target);

	tree.is_escaped = conf != NULL && conf->escape != CONF_ESCAPE_NONE;
	return tree;
}

/* `begin`: what the keys of `inner` begin with, as `outer` names them. */
static bool leaves_out(struct route_tree outer, struct route_tree inner,
		       struct slice begin)
{
	struct slice name = begin;

	if (outer.filters == NULL || begin.n <= 1) {
		return false;
	}
	if (name.p[name.n - 1] == '/') {
		name.n--;
	}
	if (outer.is_escaped && !mapping_keeps(name)) {
		return false;
	}
	if (inner.has_prefix_key) {
		return filter_leaves_out(outer.filters, begin);
	}
	return filter_leaves_out_below(outer.filters, begin);
}

bool route_trees_overlap(struct route_tree a, struct route_tree b)
{
	size_t n = 0;
	char *begin;
	bool are_apart;

	if (!store_overlap(a.store, b.store)) {
		return false;
	}
	begin = store_inner_tree(a.store, b.store, &n);
	if (store_contains(a.store, b.store)) {
		are_apart = leaves_out(a, b, slice_of(begin, n));
	} else {
		are_apart = leaves_out(b, a, slice_of(begin, n));
	}
	kv_free(begin);
	return !are_apart;
}

/* Is `inner` within the prefix of `outer`, and not left out? */
static bool reaches(struct route_tree outer, struct slice outer_prefix,
		    struct route_tree inner, struct slice inner_prefix)
{
	size_t n;
	char *begin;
	bool is_left_out;

	if (!slice_starts(inner_prefix, outer_prefix)) {
		return false;
	}
	/* The key "/x" is stored as the prefix and "x". */
	n = inner_prefix.n - outer_prefix.n;
	begin = kv_malloc(n + 1);
	begin[0] = '/';
	memcpy(begin + 1, inner_prefix.p + outer_prefix.n, n);
	is_left_out = leaves_out(outer, inner, slice_of(begin, n + 1));
	kv_free(begin);
	return !is_left_out;
}

bool route_trees_overlap_at(struct route_tree a, struct slice a_prefix,
			    struct route_tree b, struct slice b_prefix)
{
	return reaches(a, a_prefix, b, b_prefix) ||
	       reaches(b, b_prefix, a, a_prefix);
}

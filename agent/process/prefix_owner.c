/* prefix_owner.c: leaves the value at a route's prefix to another route. */
#include "agent/process/prefix_owner.h"

#include "agent/rules/filter.h"
#include "agent/rules/prefix_value.h"
#include "store/internal/nesting.h"
#include "store/uri.h"

/* The key that the prefix of `inner` is in the tree of `outer`, as a new
 * string. NULL: it is not below that tree. */
static char *key_of_prefix(const struct store *outer, const struct store *inner)
{
	size_t n = 0;
	char *begin = NULL, *key = NULL;

	if (store_uri(outer)->prefix_n < store_uri(inner)->prefix_n &&
	    store_contains(outer, inner)) {
		begin = store_inner_tree(outer, inner, &n);
	}
	if (begin != NULL && n > 1 && begin[n - 1] == '/') {
		key = kv_asprintf("%.*s", (int)(n - 1), begin);
	}
	kv_free(begin);
	return key;
}

/* Does the route copy the value at the prefix `from` to the prefix `to`? */
static bool copies_as_key(const struct pair_end *route,
			  const struct store *from, const struct store *to)
{
	char *read = key_of_prefix(route->source, from);
	char *written = key_of_prefix(route->target, to);
	bool does = read != NULL && written != NULL &&
		    strcmp(read, written) == 0 &&
		    filter_pass(route->conf, slice_str(read));

	kv_free(read);
	kv_free(written);
	return does;
}

static bool decides(const struct pair_end *other, const struct pair_end *end)
{
	if (store_same_tree(other->source, end->target) &&
	    store_same_tree(other->target, end->source)) {
		return !prefix_value_is_copied(other->conf);
	}
	return copies_as_key(other, end->source, end->target) ||
	       copies_as_key(other, end->target, end->source);
}

static bool any_decides(const struct pair_end *end, enum tree_use use)
{
	struct tree_walk w = trees_walk(end, use);

	for (const struct pair_end *other; (other = trees_next(&w)) != NULL;) {
		if (other != end && decides(other, end)) {
			return true;
		}
	}
	return false;
}

bool prefix_owner_is_other(const struct pair_end *end)
{
	return any_decides(end, TREE_WRITERS) || any_decides(end, TREE_READERS);
}

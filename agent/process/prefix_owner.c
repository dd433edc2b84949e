/* prefix_owner.c: decides which route copies the value at a prefix. */
#include "agent/process/prefix_owner.h"

#include "agent/rules/filter.h"
#include "agent/rules/prefix_value.h"
#include "agent/rules/slips.h"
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

/* The pattern for the key at the top of `inner`, if `outer` leaves out all keys
 * below it. Otherwise NULL. */
static char *exclude_for_top(const struct pair_end *outer,
			     const struct pair_end *inner)
{
	char *key = key_of_prefix(outer->source, inner->source);
	char *begin = kv_asprintf("%s/", key);
	char *glob = glob_of_bytes(slice_str(key)), *exclude = NULL;

	if (filter_leaves_out_below(outer->conf, slice_str(begin))) {
		char *for_source =
		    pattern_for_source(glob, outer->conf->source);

		exclude = pattern_for_source(for_source, outer->conf->target);
		kv_free(for_source);
	}
	kv_free(glob);
	kv_free(begin);
	kv_free(key);
	return exclude;
}

const struct conf_route *prefix_owner_find_outer(const struct pair_end *end,
						 char **exclude)
{
	struct tree_walk w = trees_walk(end, TREE_WRITERS);

	for (const struct pair_end *other; (other = trees_next(&w)) != NULL;) {
		if (copies_as_key(other, end->source, end->target) &&
		    (*exclude = exclude_for_top(other, end)) != NULL) {
			return other->conf;
		}
	}
	return NULL;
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

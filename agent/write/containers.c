/* containers.c: which copies may be containers of an application. */
#include "agent/write/containers.h"

#include "agent/rules/content.h"
#include "agent/write/marks/marks.h"

uint64_t containers_cut_index(const struct route_env *env)
{
	if (!store_capabilities(env->target)->hierarchical) {
		return 0;
	}
	if (env->conf->way_back) {
		return env->way_back.cut_index;
	}
	/* In a pair, a removal is a change that the reverse route copies. */
	if (env->marks == NULL || env->pair.active) {
		return 0;
	}
	/* It is 0 before the first switch, and after --forget. */
	return env->marks->cut_row[MARK_SOURCE].index;
}

static bool is_empty_with(const struct state_row *row, struct slice attrs)
{
	struct kv_hash hash =
	    content_hash(content_of(slice_of(NULL, 0), attrs));

	return kv_hash_eq(&row->hash, &hash);
}

bool containers_was_empty(const struct route_env *env,
			  const struct state_row *row)
{
	const struct store_caps *caps = store_capabilities(env->target);

	if (!caps->hierarchical) {
		return false;
	}
	return is_empty_with(row, slice_of(NULL, 0)) ||
	       is_empty_with(row, caps->null_attrs);
}

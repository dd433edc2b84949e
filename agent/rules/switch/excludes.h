/* excludes.h: the `exclude` patterns whose subtrees a switch has left out.
 *
 * A primary mark lists them, so that it does not stop the routes of those
 * subtrees. The list is fixed at the switch: a subtree that is excluded later
 * has moved all the same, and the mark must keep protecting it.
 *
 * A listed pattern covers only the keys that it matches, as in the marks that
 * 1.1 wrote. So a route's pattern takes two entries: itself, and the one for
 * the keys below it. Pure. */
#ifndef KV_EXCLUDES_H
#define KV_EXCLUDES_H

#include "conf/conf.h"
#include "store/base/slice.h"

/* A mark covers the subtrees of patterns beyond these limits. */
#define EXCLUDES_MAX 1024
#define EXCLUDES_BYTES_MAX 65536

/* All zero: empty. Each function makes its result in `arena`. */
struct excludes {
	char **globs;
	size_t n;
};

/* For a new switch: the patterns that exclude a whole subtree. */
struct excludes excludes_of_switch(const struct conf_route *conf,
				   struct arena *arena);

/* What the route's present filters still leave out of the list. That is the
 * whole list unless an exclude was removed or narrowed. */
struct excludes excludes_remaining(struct excludes list,
				   const struct conf_route *conf,
				   struct arena *arena);

/* Those patterns of `list` that `other` does not cover. */
struct excludes excludes_without(struct excludes list, struct excludes other,
				 struct arena *arena);

/* The list, and those patterns of `more` that it does not cover. */
struct excludes excludes_with(struct excludes list, struct excludes more,
			      struct arena *arena);

struct excludes excludes_copy(struct excludes list, struct arena *arena);
bool excludes_eq(struct excludes a, struct excludes b);

/* The settings of a route that has no other filters. They borrow the list. */
static inline struct conf_route excludes_as_filters(struct excludes list)
{
	return (struct conf_route){.exclude = list.globs,
				   .n_exclude = list.n,
				   .has_exact_excludes = true};
}

#endif /* KV_EXCLUDES_H */

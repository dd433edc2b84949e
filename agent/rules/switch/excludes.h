/* excludes.h: which of a route's `exclude` patterns a switch has left out.
 *
 * A primary mark lists them, so that it does not stop the routes of those
 * subtrees. The list is fixed at the switch: a subtree that is excluded later
 * has moved all the same, and the mark must keep protecting it. Pure. */
#ifndef KV_EXCLUDES_H
#define KV_EXCLUDES_H

#include "conf/conf.h"

/* A mark covers the subtrees of patterns beyond these limits. */
#define EXCLUDES_MAX 1024
#define EXCLUDES_BYTES_MAX 65536

/* A set of positions in conf_route.exclude. All zero: empty. */
struct excludes {
	uint8_t bits[EXCLUDES_MAX / 8];
};

/* For a new switch: the patterns that exclude a whole subtree, and those that
 * exclude the key at the top of such a subtree. */
struct excludes excludes_of_switch(const struct conf_route *conf);

/* False: the route does not have that pattern. */
bool excludes_add(struct excludes *set, const struct conf_route *conf,
		  const char *glob);
bool excludes_have(const struct excludes *set, size_t at);
bool excludes_eq(const struct excludes *a, const struct excludes *b);

/* Those of a set that remain when the route's settings change. */
struct excludes excludes_after_edit(const struct excludes *set,
				    const struct conf_route *before,
				    const struct conf_route *after);

#endif /* KV_EXCLUDES_H */

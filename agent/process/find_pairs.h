/* find_pairs.h: finds routes that lead back to where they begin.
 *
 * Two routes in opposite directions over the same two trees are a pair, which
 * is supported. Any other ring is refused, as its changes would go round for
 * ever.
 */
#ifndef KV_FIND_PAIRS_H
#define KV_FIND_PAIRS_H

#include "agent/process/trees.h"

/* Finds the route that makes a pair with `at` in its index; *partner is NULL if
 * there is none. Routes for which `counts` returns false are ignored; it may be
 * NULL. KV_BAD_ARGUMENT: the route is part of another ring; err names its
 * routes. */
int pair_find(struct pair_end *at, bool (*counts)(const struct pair_end *end),
	      struct pair_end **partner, struct kv_err *err) KV_MUSTCHECK;

/* Do the settings of the two routes allow a pair? KV_BAD_ARGUMENT: err says
 * what to change. */
int pair_check(const struct conf_route *a, const struct conf_route *b,
	       struct kv_err *err) KV_MUSTCHECK;

/* pair_find, and pair_check if the route has a partner. */
int pair_check_route(struct pair_end *at,
		     bool (*counts)(const struct pair_end *end),
		     struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_FIND_PAIRS_H */

/* new_mark.h: has a route met a primary mark that it has not accepted? */
#ifndef KV_NEW_MARK_H
#define KV_NEW_MARK_H

#include "agent/context/env.h"

/* See `stranger` in struct marks; never NULL. */
const struct mark *env_stranger(const struct route_env *env);
/* Has the route yet to accept that mark, or to take note of a --forget? Then it
 * must not write. */
bool env_meets_new_mark(const struct route_env *env);

#endif /* KV_NEW_MARK_H */

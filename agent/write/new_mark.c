/* new_mark.c: has a route met a primary mark that it has not accepted? */
#include "agent/write/new_mark.h"

#include "agent/write/marks/marks.h"

const struct mark *env_stranger(const struct route_env *env)
{
	static const struct mark none;

	return env->marks == NULL ? &none : &env->marks->stranger;
}

bool env_meets_new_mark(const struct route_env *env)
{
	const struct state_doubt *d = &env->pos.cp.doubt;

	return env->marks != NULL &&
	       (doubt_is_new_mark(d, &env->marks->stranger) ||
		env->marks->forgotten > d->forgotten);
}

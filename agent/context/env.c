/* env.c: what follows from a route's history for the values that it replaces.
 */
#include "agent/context/env.h"

bool env_source_went_back(const struct route_env *env)
{
	return env->history.source == HISTORY_REPLACED &&
	       !store_capabilities(env->source)->local_indexes;
}

struct superseded_route env_superseded(const struct route_env *env)
{
	bool keeps_deleted = env->conf->delete_policy == CONF_DELETE_NEVER;

	return (struct superseded_route){
	    .has_no_history = store_capabilities(env->source)->local_indexes,
	    .was_in_doubt = env->pos.cp.doubt.released != 0,
	    .stale_is_kept = keeps_deleted && env->lists.held == 0 &&
			     !env->pos.cp.replaced.earlier_history};
}

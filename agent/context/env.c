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
	return (struct superseded_route){
	    .has_no_history = store_capabilities(env->source)->local_indexes,
	    .was_in_doubt = env->pos.cp.doubt.released != 0,
	    .replaces_replay = env->fuse.replaces_replay,
	    .shares_target = env->shared.n_others > 0,
	    .never_deletes = env->conf->delete_policy == CONF_DELETE_NEVER};
}

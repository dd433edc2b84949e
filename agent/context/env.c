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
	    .holds_nothing = env->lists.held == 0 &&
			     env->pos.cp.hold.cause == STATE_HOLD_NONE,
	    .replaces_replay = env->fuse.replaces_replay,
	    .shares_target = env->shared.n_others > 0,
	    .never_deletes = env->conf->delete_policy == CONF_DELETE_NEVER};
}

/* Files never go back, and in a pair the reverse route copies the change. */
bool env_spares_edits(const struct route_env *env)
{
	if (!env->follows || env->pair.active ||
	    store_capabilities(env->source)->local_indexes) {
		return false;
	}
	if (env_has_new_target(env) && !env->history.target_only_lacks) {
		return false; /* its versions are of another history */
	}
	return !env->history.overwrites_edits &&
	       env->conf->verify_repair != CONF_REPAIR_YES;
}

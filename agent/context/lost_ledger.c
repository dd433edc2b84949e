/* lost_ledger.c: holds the deletes of keys that an earlier copy may have left.
 */
#include "agent/context/lost_ledger.h"

#include <inttypes.h>
#include <stdio.h>

#include "agent/context/position.h"
#include "store/base/text/shown.h"

void lost_ledger_reconcile_begins(struct route_env *env, bool has_met_copy)
{
	struct state_hold *hold = position_edit_hold(env);
	bool is_exempt = env->conf->has_delete || env->pair.active ||
			 env->shared.n_others > 0;

	hold->lost_ledger = (hold->lost_ledger || has_met_copy) && !is_exempt;
}

bool lost_ledger_holds(const struct route_env *env)
{
	const struct state_hold *hold = &env->pos.cp.hold;

	return hold->lost_ledger && (hold->reconciling || env->lists.held > 0);
}

static const char *advice(const struct route_env *env)
{
	if (conf_is_from_file(env->conf)) {
		return env->follows ? "" /* its status lists the ways out */
				    : ": set `delete: all` for one pass to "
				      "delete them, or `delete: owned` to keep "
				      "them";
	}
	return ": delete them with --delete all, or keep them with --delete "
	       "owned";
}

void lost_ledger_explain(const struct route_env *env, uint64_t keys,
			 char *reason, size_t cap)
{
	(void)snprintf(
	    reason, cap,
	    "the target has an earlier copy that the state file does "
	    "not know, with %" PRIu64 " %s that the source lacks and "
	    "may have deleted since; the deletes are held%s",
	    keys, plural(keys, "key", "keys"), advice(env));
}

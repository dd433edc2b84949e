/* env_lists.c: counts the entries of a route's lists, and the keys that wait
 * for room. */
#include "agent/context/env.h"
#include "store/base/log.h"

void env_take_counts(struct route_env *env,
		     const struct state_list_counts *counts)
{
	env->lists = *counts;
	env->fuse.unsaved = 0;
}

void env_take_held(struct route_env *env,
		   const struct state_list_counts *counts)
{
	env->lists.held = counts->held;
	env->lists.hold = counts->hold;
}

void env_take_parents(struct route_env *env, uint64_t listed)
{
	env->lists.classes[STATE_CLASS_PARENT] = listed;
}

void env_take_keys(struct route_env *env, uint64_t keys)
{
	env->lists.keys = keys;
}

void env_take_foreign(struct route_env *env, uint64_t keys)
{
	env->lists.foreign = keys;
}

void env_count_held(struct route_env *env)
{
	env->lists.held++;
}

void env_lists_emptied(struct route_env *env)
{
	struct state_list_counts *lists = &env->lists;
	uint64_t parents = lists->classes[STATE_CLASS_PARENT];

	revived_note_foreign(env);
	lists->quarantine = env->contested.keys.n;
	memset(lists->classes, 0, sizeof lists->classes);
	lists->classes[STATE_CLASS_OTHER] = env->contested.keys.n;
	lists->classes[STATE_CLASS_PARENT] = parents;
	lists->foreign = 0;
	lists->held = 0;
}

/* It counts as lag at once, not only when the batch is saved. */
static void note_lack_of_room(struct route_env *env)
{
	if (lists_lack_room(&env->lists, env->contested.keys.n) == 0) {
		env->lists.classes[STATE_CLASS_OTHER]++;
	}
}

/* While the target has no room, often every put is refused: only some are
 * logged. */
void env_count_no_room(struct route_env *env, int status, const char *what,
		       const char *why)
{
	uint64_t n = env_log_due(env, &env->logged.no_room, 1);
	struct kv_err err = {.status = status};

	env->counts.no_room++;
	blame_store(&err, COUNT_TARGET);
	count_error(&env->counts, &err, sched_wall(env->sched));
	if (status == KV_NO_SPACE) {
		note_lack_of_room(env);
	}
	if (n > 0) {
		LOG_WARN(what, LOG_S("route", env->conf->name),
			 LOG_S("side", "target"), LOG_U("puts", n),
			 LOG_S("reason", why));
	}
}

void env_count_unsaved(struct route_env *env, const struct kv_err *reason)
{
	uint64_t n = env_log_due(env, &env->logged.no_room, 1);

	env->counts.no_room++;
	count_error(&env->counts, reason, sched_wall(env->sched));
	note_lack_of_room(env);
	if (n > 0) {
		LOG_WARN("keys are not written",
			 LOG_S("route", env->conf->name), LOG_U("keys", n),
			 LOG_S("reason", reason->text));
	}
}

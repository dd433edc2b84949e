/* env_log.c: keeps a route from logging the same thing too often. */
#include "agent/context/env.h"
#include "agent/context/position.h"
#include "store/base/log.h"

#define LOGGED_MAX 256
#define LOG_PAUSE_MS 10000

uint64_t env_log_due(struct route_env *env, struct env_log_limit *limit,
		     uint64_t n)
{
	uint64_t now = sched_now(env->sched);

	limit->unlogged += n;
	if (limit->logged_ms != 0 && now - limit->logged_ms < LOG_PAUSE_MS) {
		return 0;
	}
	n = limit->unlogged;
	limit->logged_ms = now;
	limit->unlogged = 0;
	return n;
}

void env_count_split(struct route_env *env, const char *why)
{
	uint64_t n = env_log_due(env, &env->logged.splits, 1);

	ENV_COUNT(env, splits);
	if (n > 0) {
		LOG_INFO("a batch was split", LOG_S("route", env->conf->name),
			 LOG_S("why", why), LOG_U("splits", n));
	}
}

/* Notes the hash. False: it is among the last LOGGED_MAX. */
static bool note_logged(struct env_logged *logged, struct kv_hash what)
{
	if (logged->what == NULL) {
		logged->what = kv_malloc(LOGGED_MAX * sizeof *logged->what);
	}
	for (size_t i = 0; i < KV_MIN(logged->n, LOGGED_MAX); i++) {
		if (kv_hash_eq(&logged->what[i], &what)) {
			return false;
		}
	}
	logged->what[logged->n++ % LOGGED_MAX] = what;
	return true;
}

bool env_conflict_is_new(struct route_env *env, struct slice key,
			 const struct kv_hash *source,
			 const struct kv_hash *target)
{
	struct kv_hash parts[3] = {kv_hash(key), *source, *target};

	return note_logged(&env->logged.conflicts,
			   kv_hash(slice_of(parts, sizeof parts)));
}

bool env_quarantine_is_new(struct route_env *env, struct slice key,
			   const char *reason)
{
	struct kv_hash parts[2] = {kv_hash(key), kv_hash(slice_str(reason))};

	return note_logged(&env->logged.quarantines,
			   kv_hash(slice_of(parts, sizeof parts)));
}

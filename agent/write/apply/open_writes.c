/* open_writes.c: keeps what the route must remember of writes without an
 * answer, see env.h. */
#include "agent/write/env.h"

/* ---- puts that may still land ------------------------------------------- */

void env_note_unknown(struct route_env *env)
{
	env->open.lands_until_ms =
	    sched_now(env->sched) + 1 +
	    store_capabilities(env->target)->write_timeout_ms;
}

static bool may_land(const struct key_entry *e, const void *now)
{
	return e->a > *(const uint64_t *)now;
}

void env_open_put_add(struct route_env *env, struct slice key)
{
	uint64_t now = sched_now(env->sched);
	struct key_entry *e =
	    key_table_add(&env->open.puts, key, may_land, &now);

	e->a = KV_MAX(e->a, env->open.lands_until_ms);
}

uint64_t env_open_put_until(struct route_env *env, struct slice key)
{
	const struct key_entry *e = key_table_find(&env->open.puts, key);

	return e != NULL && e->a > sched_now(env->sched) ? e->a : 0;
}

/* ---- intents that stay open for them ------------------------------------ */

void env_open_intent_add(struct route_env *env, int64_t id, uint64_t until_ms)
{
	void *intents = env->open.intents;

	mem_grow(&intents, &env->open.cap_intents, env->open.n_intents + 1,
		 sizeof *env->open.intents);
	env->open.intents = intents;
	env->open.intents[env->open.n_intents].id = id;
	env->open.intents[env->open.n_intents++].until_ms = until_ms;
}

size_t env_open_intents_due(const struct route_env *env, int64_t *ids,
			    size_t most)
{
	uint64_t now = sched_now(env->sched);
	size_t n = 0;

	for (size_t i = 0; i < env->open.n_intents && n < most; i++) {
		if (env->open.intents[i].until_ms <= now) {
			ids[n++] = env->open.intents[i].id;
		}
	}
	return n;
}

void env_open_intents_drop(struct route_env *env, const int64_t *ids, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		for (size_t j = 0; j < env->open.n_intents; j++) {
			if (env->open.intents[j].id == ids[i]) {
				env->open.intents[j] =
				    env->open.intents[--env->open.n_intents];
				break;
			}
		}
	}
}

/* ---- changes that must be ignored ---------------------------------------- */

/* In an entry of env->open.overtaken, `a` is the newest index at which the key
 * was read, and `b` the newest one at which it was there. Changes before `a`
 * are overtaken. A delete is only if the key was there after it. */
static bool is_ahead(const struct key_entry *e, const void *reached)
{
	return e->a > *(const uint64_t *)reached;
}

void env_overtaken_add(struct route_env *env, struct slice source_key,
		       uint64_t index, bool absent)
{
	struct key_entry *e = key_table_add(&env->open.overtaken, source_key,
					    is_ahead, &env->pos.reached);

	e->a = KV_MAX(e->a, index);
	e->b = absent ? e->b : KV_MAX(e->b, index);
}

void env_overtaken_clear(struct route_env *env)
{
	key_table_clear(&env->open.overtaken);
}

bool env_is_overtaken(const struct route_env *env, struct slice source_key,
		      uint64_t index, bool is_delete)
{
	const struct key_entry *e =
	    key_table_find(&env->open.overtaken, source_key);

	return e != NULL && index < (is_delete ? e->b : e->a);
}

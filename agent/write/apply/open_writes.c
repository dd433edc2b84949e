/* open_writes.c: keeps what the route must remember of writes without an
 * answer, see env.h. */
#include "agent/write/apply/open_writes.h"

/* ---- puts that may still land ------------------------------------------- */

void env_note_write_may_land(struct route_env *env)
{
	env->open.lands_until_ms =
	    sched_now(env->sched) + 1 +
	    store_capabilities(env->target)->write_timeout_ms;
}

/* A value of env->open.puts: until when a put of the key may land. */
struct open_puts {
	uint64_t any_ms;
	uint64_t unleased_ms;
};
static_assert(sizeof(struct open_puts) <= KEY_TABLE_VALUE_MAX, "too large");

static bool may_land(const void *value, const void *now)
{
	const struct open_puts *open = value;

	return open->any_ms > *(const uint64_t *)now;
}

void env_open_put_add(struct route_env *env, struct slice key, bool is_leased)
{
	uint64_t now = sched_now(env->sched);
	struct open_puts *open =
	    key_table_add_pruning(&env->open.puts, key, may_land, &now);

	open->any_ms = KV_MAX(open->any_ms, env->open.lands_until_ms);
	if (!is_leased) {
		open->unleased_ms = open->any_ms;
	}
}

static uint64_t unless_past(const struct route_env *env, uint64_t ms)
{
	return ms > sched_now(env->sched) ? ms : 0;
}

uint64_t env_open_put_until(struct route_env *env, struct slice key)
{
	const struct open_puts *open = key_table_find(&env->open.puts, key);

	return open == NULL ? 0 : unless_past(env, open->any_ms);
}

uint64_t env_open_unleased_put_until(struct route_env *env, struct slice key)
{
	const struct open_puts *open = key_table_find(&env->open.puts, key);

	return open == NULL ? 0 : unless_past(env, open->unleased_ms);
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

void env_open_intents_disown(struct route_env *env)
{
	size_t n = 0;

	for (size_t i = 0; i < env->open.n_intents; i++) {
		if (env->open.intents[i].until_ms != OPEN_UNTIL_CHECKED) {
			env->open.intents[n++] = env->open.intents[i];
		}
	}
	env->open.n_intents = n;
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

/* A value of env->open.overtaken. A put before `read_at` is overtaken, and so
 * is a delete before `present_at`. */
struct overtaken {
	uint64_t read_at;    /* the newest index at which the key was read */
	uint64_t present_at; /* the newest one at which it existed */
};
static_assert(sizeof(struct overtaken) <= KEY_TABLE_VALUE_MAX, "too large");

static bool is_ahead(const void *value, const void *reached)
{
	const struct overtaken *key = value;

	return key->read_at > *(const uint64_t *)reached;
}

void env_overtaken_add(struct route_env *env, struct slice source_key,
		       uint64_t index, bool absent)
{
	struct overtaken *key = key_table_add_pruning(
	    &env->open.overtaken, source_key, is_ahead, &env->pos.reached);

	key->read_at = KV_MAX(key->read_at, index);
	if (!absent) {
		key->present_at = KV_MAX(key->present_at, index);
	}
}

void env_overtaken_clear(struct route_env *env)
{
	key_table_clear(&env->open.overtaken);
}

bool env_is_overtaken(const struct route_env *env, struct slice source_key,
		      uint64_t index, bool is_delete)
{
	const struct overtaken *key =
	    key_table_find(&env->open.overtaken, source_key);

	return key != NULL &&
	       index < (is_delete ? key->present_at : key->read_at);
}

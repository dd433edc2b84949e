/* revived.c: keys that a restore of the target has brought back. */
#include "agent/write/revived.h"

#include "agent/write/deletes.h"
#include "store/base/log.h"

bool revived_needs_list(const struct route_env *env)
{
	/* Such a key may be a client's. Once our ledger has it, other routes at
	 * a shared target would replace it without a conflict. */
	if (env->shared.n_others > 0 &&
	    env->conf->conflict != CONF_SOURCE_WINS) {
		return false;
	}
	/* In a pair, a key that only the target has is the other route's. */
	return env->history.target != HISTORY_SAME && !env->pair.active &&
	       env->adopt == NULL &&
	       env->conf->delete_policy == CONF_DELETE_OWNED;
}

int revived_load(struct state *state, int64_t route, struct key_table *deleted,
		 struct kv_err *err)
{
	struct arena arena = {0};
	struct slice *keys = NULL;
	size_t n = 0;
	int rv = state_deleted_keys(state, route, &arena, &keys, &n, err);

	for (size_t i = 0; rv == KV_OK && i < n; i++) {
		key_table_add(deleted, keys[i]);
	}
	arena_free(&arena);
	return rv;
}

void revived_begin(struct route_env *env, struct key_table *deleted)
{
	key_table_clear(&env->revived.deleted);
	env->revived.deleted = *deleted;
	*deleted = (struct key_table){0};
}

void revived_note_foreign(struct route_env *env)
{
	env->revived.foreign_before =
	    KV_MAX(env->revived.foreign_before, env->lists.foreign);
}

static bool is_in_ledger(const struct state_row *row)
{
	return row != NULL && row->kind != STATE_ROW_NONE &&
	       row->kind != STATE_ROW_GONE;
}

bool revived_is(const struct route_env *env, const struct store_pair *target,
		const struct state_row *row)
{
	return env->revived.deleted.n > 0 && target != NULL &&
	       !target->unreadable && !target->other_lease &&
	       !is_in_ledger(row) &&
	       key_table_has(&env->revived.deleted, target->key);
}

struct state_row revived_take(struct route_env *env, struct slice key,
			      const struct store_pair *target)
{
	env->revived.found++;
	(void)delete_remember(env, STATE_HOLD_REVIVED);
	return (struct state_row){.key = key,
				  .kind = STATE_ROW_STALE,
				  .version_a = target->version.a,
				  .version_b = target->version.b,
				  .hash = content_hash(content_of_pair(target)),
				  .leased = target->leased};
}

void revived_end(struct route_env *env)
{
	struct revived *v = &env->revived;
	uint64_t others =
	    env->lists.foreign - KV_MIN(v->foreign_before, env->lists.foreign);

	if (env->history.target != HISTORY_SAME && v->found + others > 0) {
		LOG_WARN("keys that the source lacks have appeared at the "
			 "target, which was probably restored",
			 LOG_S("route", env->conf->name),
			 LOG_U("deleted_before", v->found),
			 LOG_U("others", others));
	}
	key_table_clear(&v->deleted);
	*v = (struct revived){0};
}

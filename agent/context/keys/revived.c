/* revived.c: keys that a restore has brought back. */
#include "agent/context/keys/revived.h"

#include "agent/context/deletes.h"
#include "agent/rules/identity/row_compare.h"
#include "state/commit.h"
#include "state/summary.h"
#include "store/base/log.h"

static bool pair_needs_list(const struct route_env *env)
{
	const struct route_env *reverse = env->pair.reverse;

	/* No release could delete the keys. */
	if (reverse != NULL &&
	    reverse->conf->delete_policy == CONF_DELETE_NEVER) {
		return false;
	}
	return !env->pair.prefer_source && env_source_went_back(env);
}

/* At a shared target, such a key may be a client's. Once our ledger has it,
 * other routes would replace it without a conflict. */
bool revived_applies(const struct route_env *env)
{
	if (env->shared.n_others > 0 &&
	    env->conf->conflict != CONF_SOURCE_WINS) {
		return false;
	}
	return !env->pair.active && env->adopt == NULL &&
	       env->conf->delete_policy == CONF_DELETE_OWNED;
}

bool revived_needs_list(const struct route_env *env)
{
	return env->pair.active ? pair_needs_list(env) : revived_applies(env);
}

void revived_list_clear(struct revived_list *deleted)
{
	key_table_clear(&deleted->keys);
	key_table_clear(&deleted->copies);
	arena_free(&deleted->arena);
	*deleted = (struct revived_list){};
}

/* Of several deletes of a key, the last one counts. */
static int add_copies(const struct route_env *env, struct revived_list *deleted,
		      struct kv_err *err)
{
	struct state_deleted *all = NULL;
	size_t n = 0;
	int rv = state_deleted_all(env->state, env->route, &deleted->arena,
				   &all, &n, err);

	for (size_t i = 0; rv == KV_OK && i < n; i++) {
		const struct state_removed **copy =
		    key_table_add(&deleted->copies, all[i].key);

		*copy = &all[i].copy;
	}
	return rv;
}

/* Adds the deletes of a route, after undoing this mapping of their names. */
static int add_deletes(struct state *state, int64_t route,
		       enum mapping_mode mapping, struct revived_list *deleted,
		       struct kv_err *err)
{
	struct arena arena = {0};
	struct slice *keys = NULL;
	size_t n = 0;
	int rv = state_deleted_keys(state, route, &arena, &keys, &n, err);

	for (size_t i = 0; rv == KV_OK && i < n; i++) {
		struct slice name;

		if (mapping_to_source(mapping, keys[i], &arena, &name, NULL) ==
		    KV_OK) {
			key_table_add(&deleted->keys, name);
		}
	}
	arena_free(&arena);
	if (rv == KV_OK && !deleted->is_full) {
		rv =
		    state_deleted_is_full(state, route, &deleted->is_full, err);
	}
	return rv;
}

int revived_load(const struct route_env *env, const char *reverse,
		 struct revived_list *deleted, struct kv_err *err)
{
	struct state *state = env->state;
	struct state_summary *theirs = NULL;
	struct arena arena = {0};
	int rv;

	if (reverse == NULL) {
		rv = add_deletes(state, env->route, MAPPING_NONE, deleted, err);
		return rv == KV_OK ? add_copies(env, deleted, err) : rv;
	}
	rv = add_deletes(state, env->route, env->mapping, deleted, err);
	if (rv == KV_OK) {
		rv = state_summary_of(state, reverse, &arena, &theirs, err);
	}
	if (rv == KV_OK && theirs != NULL) {
		rv = add_deletes(state, theirs->route, MAPPING_NONE, deleted,
				 err);
	}
	arena_free(&arena);
	return rv;
}

void revived_begin(struct route_env *env, struct revived_list *deleted)
{
	revived_list_clear(&env->revived.deleted);
	env->revived.deleted = *deleted;
	env->revived.source_index = env->pos.cp.source_index;
	*deleted = (struct revived_list){0};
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

bool revived_is_copy(const struct route_env *env,
		     const struct state_removed *removed,
		     const struct store_pair *target)
{
	struct state_row row = {.kind = STATE_ROW_OWNED,
				.version_a = removed->version_a,
				.version_b = removed->version_b,
				.hash = removed->hash};
	enum row_side side =
	    row_side_of_target(store_capabilities(env->target));

	/* A key that stays as the parent of others may keep its version. */
	if (target->leased || target->other_lease || target->directory) {
		return false;
	}
	/* An import gives the copy a new version. */
	return row_has_content(&row, target) ||
	       row_compare(side, &row, target) == ROW_OLDER;
}

static const struct state_removed *removed_copy(const struct revived *v,
						struct slice key)
{
	const struct state_removed *const *copy =
	    key_table_find(&v->deleted.copies, key);

	return copy == NULL ? NULL : *copy;
}

bool revived_may_be(const struct route_env *env,
		    const struct store_pair *target,
		    const struct state_row *row)
{
	if (target == NULL || target->unreadable || target->other_lease) {
		return false;
	}
	return !env->pair.active && !is_in_ledger(row) &&
	       removed_copy(&env->revived, target->key) != NULL;
}

/* A client may have created a key of that name since the restore. It must not
 * become ours if the route could then replace it against `conflict`, or delete
 * it without a release. */
static bool name_is_enough(const struct route_env *env, bool is_skipped)
{
	return env->history.target != HISTORY_SAME && !is_skipped &&
	       env->conf->conflict == CONF_SOURCE_WINS;
}

bool revived_is(const struct route_env *env, const struct store_pair *target,
		const struct state_row *row, bool is_skipped)
{
	const struct revived *v = &env->revived;

	if (!revived_may_be(env, target, row)) {
		return false;
	}
	if (name_is_enough(env, is_skipped) &&
	    key_table_has(&v->deleted.keys, target->key)) {
		return true;
	}
	return revived_is_copy(env, removed_copy(v, target->key), target);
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

static bool holds_rollbacks(const struct route_env *env)
{
	return env != NULL && conf_holds_rollback(env->conf);
}

bool revived_may_be_at_source(const struct route_env *env,
			      const struct store_pair *source)
{
	const struct revived *v = &env->revived;

	/* A key with a later index was written after the restore. */
	if (!env->pair.active || source == NULL ||
	    source->index > v->source_index) {
		return false;
	}
	if (v->deleted.is_full &&
	    (holds_rollbacks(env) || holds_rollbacks(env->pair.reverse))) {
		return true;
	}
	return key_table_has(&v->deleted.keys, source->key);
}

void revived_end(struct route_env *env)
{
	struct revived *v = &env->revived;
	uint64_t others =
	    env->lists.foreign - KV_MIN(v->foreign_before, env->lists.foreign);

	if (v->found > 0 ||
	    (env->history.target != HISTORY_SAME && others > 0)) {
		LOG_WARN("keys that the source lacks have appeared at the "
			 "target, which was probably restored",
			 LOG_S("route", env->conf->name),
			 LOG_U("deleted_before", v->found),
			 LOG_U("others", others));
	}
	revived_list_clear(&v->deleted);
	*v = (struct revived){0};
}

/* env_keys.c: finds the name of a key at the other store, or why it cannot be
 * copied. */
#include "agent/context/env.h"
#include "agent/rules/filter.h"
#include "store/internal/unreadable.h"

const char *env_why_hidden(const struct store *source, struct slice key,
			   const char *otherwise, struct arena *arena)
{
	const char *why = store_why_unreadable(source, key);
	struct kv_err err = {0};

	if (why == NULL) {
		return otherwise;
	}
	(void)kv_fail(&err, KV_DENIED, ENV_HIDDEN ": %s", why);
	return arena_memdup(arena, err.text, strlen(err.text) + 1);
}

bool env_rights_hide(const struct route_env *env, struct slice source_key)
{
	return store_why_unreadable(env->source, source_key) == NULL;
}

void env_map_and_check(enum mapping_mode mapping, const struct store *source,
		       const struct store *target, struct slice source_key,
		       struct content content, struct arena *arena,
		       struct env_key *out)
{
	struct kv_err err = {0};
	int rv = mapping_to_target(mapping, source_key, arena, &out->key, &err);

	out->item = out->key;
	out->cause = STATE_CAUSE_UNFIT;
	if (rv != KV_OK) {
		out->key = slice_of(NULL, 0);
		out->item = mapping_nameless(arena, source_key);
	} else if (content.unreadable) {
		out->cause = STATE_CAUSE_SOURCE_HIDDEN;
		out->refused = env_why_hidden(
		    source, source_key, ENV_HIDDEN ", nor what may be below it",
		    arena);
		return;
	} else if (target != NULL) {
		rv = store_check_attrs(target, out->key, content.value.n,
				       content.attrs.n, &err);
	}
	out->refused =
	    rv == KV_OK ? NULL
			: arena_memdup(arena, err.text, strlen(err.text) + 1);
}

struct slice env_source_key(const struct route_env *env, struct slice key,
			    struct arena *arena)
{
	struct slice source_key;

	if (mapping_to_source(env->mapping, key, arena, &source_key, NULL) !=
		KV_OK ||
	    !filter_pass(env->conf, source_key) ||
	    store_check(env->target, key, 0, NULL) != KV_OK) {
		return slice_of(NULL, 0);
	}
	return source_key;
}

bool env_is_no_room(enum state_cause cause)
{
	return cause == STATE_CAUSE_NO_ROOM || cause == STATE_CAUSE_NO_RIGHT ||
	       cause == STATE_CAUSE_UNSAVED;
}

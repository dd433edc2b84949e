/* env_keys.c: finds the name of a key at the other store, or why it cannot be
 * copied. */
#include "agent/context/env.h"
#include "agent/context/position.h"
#include "agent/rules/filter.h"
#include "agent/rules/prefix_value.h"
#include "store/internal/prefix_key.h"
#include "store/internal/refused.h"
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

#define OR_SKIP \
	", or accept that with `prefix_value: skip` (--prefix-value skip)"

static bool is_prefix_key(struct slice key)
{
	return slice_eq(key, slice_str(STORE_PREFIX_KEY));
}

const char *env_why_target_hides(const struct store *target, struct slice key)
{
	if (store_has_refused_name(target, key)) {
		return STORE_REFUSED_REASON;
	}
	if (is_prefix_key(key)) {
		return "the value of the prefix itself is not copied, "
		       "because " ENV_TARGET_HIDDEN
		       "; grant access to that key" OR_SKIP;
	}
	return ENV_TARGET_HIDDEN;
}

bool env_rights_hide(const struct route_env *env, struct slice source_key)
{
	return store_why_unreadable(env->source, source_key) == NULL;
}

/* Would an exclude of all keys below `include` cancel another include? */
static bool has_include_below(const struct conf_route *conf,
			      const char *include, const char *below)
{
	for (size_t i = 0; i < conf->n_include; i++) {
		const char *other = conf->include[i];

		if (other != include && glob_match(below, slice_str(other))) {
			return true;
		}
	}
	return false;
}

static int fail_omitted(const struct conf_route *conf, const char *include,
			struct slice key, struct kv_err *err)
{
	char *all = glob_only_below(include);
	char *rest = has_include_below(conf, include, all) ? glob_of_bytes(key)
							   : kv_strdup(all);
	int rv;

	rv = kv_fail(err, KV_INVALID_KEY,
		     "include '%.100s' does not cover the keys below it; "
		     "include '%.110s' too to copy them, or exclude '%.150s' "
		     "to leave them out",
		     include, all, rest);
	kv_free(all);
	kv_free(rest);
	return rv;
}

void env_map_and_check(const struct conf_route *conf, enum mapping_mode mapping,
		       const struct store *source, const struct store *target,
		       struct slice source_key, struct content content,
		       struct arena *arena, struct env_key *out)
{
	struct kv_err err = {0};
	const char *include = filter_include_above(conf, source_key);
	int rv = include != NULL ? fail_omitted(conf, include, source_key, &err)
				 : mapping_to_target(mapping, source_key, arena,
						     &out->key, &err);

	out->item = out->key;
	out->cause = include != NULL ? STATE_CAUSE_OMITTED : STATE_CAUSE_UNFIT;
	if (rv != KV_OK) {
		out->key = slice_of(NULL, 0);
		out->item = mapping_nameless(arena, source_key);
	} else if (content.unreadable) {
		out->cause = STATE_CAUSE_SOURCE_HIDDEN;
		out->refused = env_why_hidden(
		    source, source_key, ENV_HIDDEN ", nor what may be below it",
		    arena);
		return;
	} else if (target != NULL && is_prefix_key(source_key) &&
		   !store_holds_prefix_value(target)) {
		out->refused =
		    "the value of the prefix itself is not copied, because a "
		    "folder, a store's root and a raw_prefix have no place for "
		    "it; choose another target" OR_SKIP;
		return;
	} else if (target != NULL) {
		rv = store_check_attrs(target, out->key, content.value.n,
				       content.attrs.n, &err);
	}
	out->refused =
	    rv == KV_OK ? NULL
			: arena_memdup(arena, err.text, strlen(err.text) + 1);
}

struct lease_policy env_lease_policy(const struct route_env *env)
{
	struct lease_policy policy = env->leases.policy;

	policy.is_paired = env->pair.active;
	return policy;
}

struct lease_verdict env_judge_lease(struct route_env *env,
				     const struct store_pair *source,
				     const struct store_pair *target)
{
	struct lease_policy policy = env_lease_policy(env);
	struct lease_verdict v = lease_judge(&policy, source, target);
	bool is_copied = !v.is_left_out && v.refused == NULL;

	if (policy.is_single_pass && !is_copied) {
		position_set_lacks_leased(env, true);
	}
	return v;
}

struct slice env_source_key(const struct route_env *env, struct slice key,
			    struct arena *arena)
{
	struct slice source_key;

	if (is_prefix_key(key) &&
	    !prefix_value_is_read(env->conf, env->source)) {
		return slice_of(NULL, 0);
	}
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
	       cause == STATE_CAUSE_UNSAVED ||
	       cause == STATE_CAUSE_SAME_NUMBER || cause == STATE_CAUSE_ACL;
}

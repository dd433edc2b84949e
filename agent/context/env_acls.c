/* env_acls.c: what a route does with ACLs. */
#include "agent/context/position.h"

#include "agent/rules/filter.h"
#include "store/counters.h"
#include "store/internal/directories.h"
#include "store/internal/page_nodes.h"

struct acl_policy env_acl_policy(const struct route_env *env)
{
	struct acl_policy policy =
	    acl_policy_between(env->source, env->target, env->conf->is_once);

	policy.never_opens = env->conf->way_back || env->rejoins;
	policy.rejoins = env->rejoins;
	policy.is_pair = env->pair.active;
	policy.prefers_source = env->pair.prefer_source;
	policy.has_new_store = env_has_replaced_store(env);
	policy.closes_prefix = env->acls.closes_prefix;
	policy.no_public_keys = env->acls.no_public_keys;
	return policy;
}

/* A rejoin has put the keys that both stores have into the ledger. */
static bool is_old_store_wiped(const struct route_env *env)
{
	bool is_unsettled =
	    !env->pos.cp.complete || env->lists.classes[STATE_CLASS_DENIED] > 0;

	if (env->pos.cp.acls.was_wiped && is_unsettled) {
		return true;
	}
	return env->history.target == HISTORY_REPLACED ||
	       (env->rejoins && env->lists.keys == 0);
}

void env_limit_acls(struct route_env *env, struct env_acls limits)
{
	bool is_way_back = env_acl_policy(env).never_opens;
	/* An application cannot give its keys in a file an ACL. */
	bool is_from_file = is_way_back && store_keeps_backups(env->source) &&
			    store_copies_acls(env->target);

	limits.rules.inherits_if_tighter =
	    env->pos.cp.acls.are_lacking || is_from_file;
	if (is_way_back) {
		bool is_wiped = is_old_store_wiped(env);
		struct state_acls *acls = position_edit_acls(env);

		acls->was_wiped = is_wiped;
		if (acls->copied_until == 0) {
			acls->copied_until = env->pos.cp.index != 0
						 ? env->pos.cp.index
						 : env->pos.cp.source_index;
		}
		store_limit_way_back(env->source, env->target, is_wiped,
				     &limits.rules);
	}
	env->acls = limits;
	store_set_acl_rules(env->target, &env->acls.rules);
}

bool env_is_new_key(const struct route_env *env, uint64_t created)
{
	uint64_t copied_until = env->pos.cp.acls.copied_until;

	return copied_until != 0 && created > copied_until;
}

void env_note_acl(struct route_env *env, const struct acl_decision *d)
{
	if (d->shows_lack) {
		position_edit_acls(env)->are_lacking = true;
		env->acls.rules.inherits_if_tighter = true;
	}
}

void env_listing_begins(struct route_env *env)
{
	env->parents.sum = 0;
	parent_set_clear(&env->parents.empty);
	env->counters.first_at = env->counters.last_at = 0;
}

static void note_bare_parent(struct route_env *env,
			     const struct store_node *node)
{
	env->parents.sum += node->acl_stamp;
	if (node->counter > node->children && node->key.n > 0 &&
	    counters_may_matter(env->conf, node->key)) {
		parent_set_add(&env->parents.empty,
			       &(struct store_parent){.key = node->key});
	}
}

void env_note_parents(struct route_env *env, const struct store_page *page)
{
	bool hides = !store_has_directory_keys(env->source);
	bool has_filters = env->conf->n_include + env->conf->n_exclude > 0;
	bool sets_acls =
	    store_copies_acls(env->target) && !store_keeps_backups(env->target);
	bool has_bare_parents = sets_acls && (hides || has_filters);

	for (const struct store_node *node = page->nodes;
	     has_bare_parents && node != NULL; node = node->next) {
		if (hides || !filter_pass(env->conf, node->key)) {
			note_bare_parent(env, node);
		}
	}
	env_note_counters(env, page);
}

void env_note_shared_directory(struct route_env *env,
			       const struct store_pair *source,
			       const struct store_pair *target)
{
	if (store_is_plain_directory(env->source, source) && target != NULL &&
	    !target->directory) {
		env->parents.sum += source->acl_stamp;
	}
}

void env_listing_ends(struct route_env *env)
{
	env->parents.listed = env->parents.sum;
	env->counters.is_complete = true;
}

void env_doubt_parents(struct route_env *env)
{
	if (env->parents.listed != 0 || env->pos.cp.acls.parents != 0) {
		env->parents.doubts++;
	}
}

/* A queue's items would crowd the others out. */
void env_note_fresh_acl(struct route_env *env, struct slice key,
			struct state_acl record)
{
	bool is_item;
	uint64_t next;

	if (!acl_was_public(record) || record.source == 0 ||
	    env->pos.cp.hold.reconciling || !store_has_login(env->source) ||
	    env->fresh.list.n >= ENV_FRESH_MAX) {
		return;
	}
	if (!store_name_number(key, &next, &is_item) || !is_item) {
		parent_set_add(&env->fresh,
			       &(struct store_parent){
				   .key = key, .acl_stamp = record.source});
	}
}

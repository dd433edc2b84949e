/* env_counters.c: collects counters of sequential names from the source. */
#include "agent/context/env_counters.h"

#include "agent/context/position.h"
#include "agent/context/text/command_text.h"
#include "agent/rules/filter.h"
#include "store/internal/page_nodes.h"

bool counters_are_kept(const struct conf_route *conf,
		       const struct store *source, const struct store *target)
{
	bool is_backup = store_keeps_backups(source) &&
			 store_kept_has_parents(store_kept(source));

	if (conf->counters == CONF_COUNTERS_DROP ||
	    conf->counters == CONF_COUNTERS_NAMES) {
		return false;
	}
	return store_has_counters(target, is_backup ? target : source);
}

bool env_keeps_counters(const struct route_env *env)
{
	return counters_are_kept(env->conf, env->source, env->target);
}

/* ---- witnesses ---- */

/* Has the target counters from which the source could get its own back? */
static bool has_witnesses(const struct route_env *env)
{
	bool backs_them_up = store_keeps_backups(env->target) &&
			     store_kept_has_parents(store_kept(env->target)) &&
			     !store_keeps_backups(env->source) &&
			     env->conf->counters != CONF_COUNTERS_DROP;

	return env_keeps_counters(env) || backs_them_up;
}

static uint64_t hash_of(struct slice key)
{
	uint64_t hash;

	memcpy(&hash, kv_hash(key).b, sizeof hash);
	return hash | 1;
}

/* The witness that has shown a loss may not be in the saved checkpoint. */
void env_recall_witnesses(struct route_env *env)
{
	struct env_counters *c = &env->counters;

	if (c->went_back[0] == '\0') {
		memcpy(c->earlier, env->pos.cp.witnesses, sizeof c->earlier);
	}
	c->checked_to = 0;
}

void env_forget_witnesses(struct route_env *env)
{
	memset(position_edit_witnesses(env), 0, sizeof env->counters.earlier);
	env->counters.went_back[0] = '\0';
	env_recall_witnesses(env);
}

/* A parent that was created again after the witness was seen begins at 0. */
static void compare_with_witness(struct route_env *env,
				 const struct store_node *node)
{
	struct env_counters *c = &env->counters;

	for (size_t i = 0; i < STATE_WITNESSES; i++) {
		const struct state_witness *w = &c->earlier[i];

		if (node->counter < w->counter && node->created <= w->index &&
		    hash_of(node->key) == w->key) {
			(void)slice_print(node->key, c->went_back,
					  sizeof c->went_back);
			sched_post(env->sched, env->admission.route_step);
		}
	}
}

/* It replaces the witness of the same key, or else the oldest. */
static void add_witness(struct route_env *env, struct slice key, uint64_t index,
			uint64_t counter)
{
	struct state_witness *all = position_edit_witnesses(env), *place = all;
	uint64_t hash = hash_of(key);

	for (size_t i = 1; i < STATE_WITNESSES && place->key != hash; i++) {
		if (all[i].key == hash || all[i].index < place->index) {
			place = &all[i];
		}
	}
	if (index > place->index && env->counters.went_back[0] == '\0') {
		*place = (struct state_witness){hash, index, counter};
	}
}

void env_add_witness(struct route_env *env, const struct store_parent *parent)
{
	if (has_witnesses(env)) {
		add_witness(env, parent->key, parent->index, parent->counter);
	}
}

/* ---- copies that may be behind ---- */

static char *child_of(struct slice key, const char *name)
{
	return kv_asprintf("%.*s/%s", key.n == 1 ? 0 : (int)key.n,
			   (const char *)key.p, name);
}

char *counters_example_child(struct slice key)
{
	return child_of(key, "0000000000");
}

/* The names of short-lived children may never be seen, so this says yes unless
 * the filters rule out every name. */
bool counters_may_matter(const struct conf_route *conf, struct slice key)
{
	char *below = child_of(key, "");
	bool may = !filter_is_meta(conf, key) &&
		   !filter_leaves_out(conf, slice_str(below));

	kv_free(below);
	return may;
}

bool env_hides_empty_znodes(const struct route_env *env)
{
	const struct uri *u = store_uri(env->source);

	return uri_option(u, "data") != NULL &&
	       !command_option_is(u, "data", "all");
}

/* kvmirror's own records are among the children of the root. */
static bool leaves_children_out(const struct route_env *env, struct slice key)
{
	const struct conf_route *conf = env->conf;

	if (key.n == 1 || conf->n_include + conf->n_exclude > 0) {
		return true;
	}
	return conf->leases != CONF_LEASES_DROP ||
	       env_hides_empty_znodes(env) ||
	       command_option_is(store_uri(env->source), "ephemerals", "skip");
}

/* Is the parent no key, although any sequential child of it would be one? */
static bool is_bare_parent(const struct route_env *env, struct slice key)
{
	char *child;
	bool is_bare;

	if (key.n > 1 && filter_pass(env->conf, key) &&
	    !env_hides_empty_znodes(env)) {
		return false;
	}
	child = counters_example_child(key);
	is_bare = filter_pass(env->conf, slice_str(child));
	kv_free(child);
	return is_bare;
}

bool env_may_be_behind(struct route_env *env, struct store_parent *parent)
{
	if (!(parent->is_needed || leaves_children_out(env, parent->key)) ||
	    !counters_may_matter(env->conf, parent->key)) {
		return false;
	}
	parent->is_bare = parent->is_needed && is_bare_parent(env, parent->key);
	env_add_witness(env, parent);
	return true;
}

static void note_node(struct route_env *env, const struct store_node *node)
{
	struct env_counters *c = &env->counters;
	struct store_parent parent = {.key = node->key,
				      .counter = node->counter,
				      .index = node->index,
				      .is_needed =
					  node->counter > node->children};

	if (node->is_closed || node->key.n == 0) {
		return;
	}
	compare_with_witness(env, node);
	if (node->counter > 0 && node->index >= c->checked_to &&
	    env_may_be_behind(env, &parent) && env_keeps_counters(env)) {
		parent_set_add(&c->found, &parent);
	}
}

void env_note_counters(struct route_env *env, const struct store_page *page)
{
	struct env_counters *c = &env->counters;

	if (!has_witnesses(env)) {
		return;
	}
	for (const struct store_node *n = page->nodes; n != NULL; n = n->next) {
		note_node(env, n);
	}
	if (!page->more) {
		struct store_node prefix = store_prefix_node(env->source);

		note_node(env, &prefix);
	}
	if (c->first_at == 0) {
		c->first_at = page->at;
	}
	c->last_at = KV_MAX(c->last_at, page->at);
}

void env_note_copy(struct route_env *env, struct slice source_key,
		   const struct store_pair *copy)
{
	struct store_parent *parent =
	    copy == NULL || copy->counter == 0
		? NULL
		: parent_set_find(&env->counters.found, source_key);

	if (parent != NULL && copy->counter >= parent->counter) {
		parent->counter = 0;
	}
}

void env_note_new_parent(struct route_env *env, struct slice source_key,
			 uint64_t counter)
{
	if (counter > 0 && env_keeps_counters(env) &&
	    !slice_eq(source_key, slice_str(STORE_PREFIX_KEY)) &&
	    counters_may_matter(env->conf, source_key)) {
		parent_set_add(&env->counters.created,
			       &(struct store_parent){.key = source_key,
						      .counter = counter});
	}
}

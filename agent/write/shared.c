/* shared.c: the other routes that write to the same tree. */
#include "agent/write/shared.h"

#include "agent/write/reread.h"

/* Fills in what a key of the tree with prefix `tree` is called in the tree with
 * prefix `other`. False: they have no key in common. */
static bool relate_trees(struct slice tree, struct slice other,
			 struct shared_other *out)
{
	if (slice_below(other, tree)) {
		out->cut = slice_of(other.p + tree.n, other.n - tree.n);
		return true;
	}
	if (slice_below(tree, other)) {
		out->add = slice_of(tree.p + other.n, tree.n - other.n);
		return true;
	}
	return false;
}

/* The prefix of a store's tree. False: raw_prefix is set, so keys are named
 * otherwise. */
static bool tree_of(const struct store *st, struct slice *tree)
{
	const struct uri *u = store_uri(st);

	*tree = slice_of(u->prefix, u->prefix_n);
	return uri_option(u, "raw_prefix") == NULL;
}

bool shared_relate(struct route_tree target, struct route_tree other,
		   struct shared_other *out)
{
	struct slice a, b;

	out->cut = slice_of(NULL, 0);
	out->add = slice_of(NULL, 0);
	if (store_same_tree(target.store, other.store)) {
		return true;
	}
	if (!store_same_place(target.store, other.store) ||
	    !route_trees_overlap(target, other)) {
		return false;
	}
	return tree_of(target.store, &a) && tree_of(other.store, &b) &&
	       relate_trees(a, b, out);
}

static int64_t route_of(const struct shared_other *o)
{
	return o->env != NULL && o->env->route != 0 ? o->env->route : o->route;
}

/* The row in the state of the other route with that name. After a change of the
 * configuration the route's object is another one, which does not know its row
 * yet. */
static int64_t known_route(const struct route_env *env, const char *name)
{
	for (size_t i = 0; i < env->shared.n_others; i++) {
		if (strcmp(env->shared.others[i].name, name) == 0) {
			return route_of(&env->shared.others[i]);
		}
	}
	return 0;
}

void shared_keep_texts(struct shared_other *others, size_t n,
		       struct arena *texts)
{
	for (size_t i = 0; i < n; i++) {
		size_t size = strlen(others[i].name) + 1;

		others[i].name =
		    memcpy(arena_alloc(texts, size), others[i].name, size);
		others[i].cut = slice_dup(texts, others[i].cut);
		others[i].add = slice_dup(texts, others[i].add);
	}
}

void shared_link(struct route_env *env, struct shared_other *others, size_t n,
		 size_t n_before, struct arena texts)
{
	PRE(n_before <= n && (n == 0 || env->pair.reverse == NULL));
	for (size_t i = 0; i < n; i++) {
		others[i].route =
		    others[i].is_cut ? 0 : known_route(env, others[i].name);
	}
	kv_free(env->shared.others);
	arena_free(&env->shared.arena);
	env->shared.others = others;
	env->shared.arena = texts;
	env->shared.n_others = n;
	env->shared.n_before = n_before;
}

void shared_note_route(struct route_env *env, const char *name, int64_t route)
{
	for (size_t i = 0; i < env->shared.n_others; i++) {
		struct shared_other *o = &env->shared.others[i];

		if (!o->is_cut && o->route == 0 && strcmp(o->name, name) == 0) {
			o->route = route;
		}
	}
}

void shared_leave(struct route_env *env)
{
	for (size_t i = 0; i < env->shared.n_others; i++) {
		struct route_env *other = env->shared.others[i].env;

		for (size_t k = 0; other != NULL && k < other->shared.n_others;
		     k++) {
			struct shared_other *o = &other->shared.others[k];

			if (o->env == env) {
				o->route = route_of(o);
				o->env = NULL;
				other->shared.ended_lands_until_ms =
				    KV_MAX(other->shared.ended_lands_until_ms,
					   env->open.lands_until_ms);
			}
		}
	}
	shared_link(env, NULL, 0, 0, (struct arena){0});
}

void shared_others(const struct route_env *env, struct arena *arena,
		   struct state_others *out)
{
	struct state_other *list =
	    arena_alloc(arena, (env->shared.n_others + 1) * sizeof *list);

	*out = (struct state_others){.list = list, .self = env->route};
	for (size_t i = 0; i < env->shared.n_others; i++) {
		const struct shared_other *o = &env->shared.others[i];

		if (route_of(o) == 0) {
			continue; /* it has no ledger yet */
		}
		list[out->n++] =
		    (struct state_other){route_of(o), slice_dup(arena, o->cut),
					 slice_dup(arena, o->add)};
		out->before += i < env->shared.n_before ? 1 : 0;
	}
}

int64_t shared_find_writer(const struct route_env *env, struct slice key)
{
	struct arena arena = {0};
	int64_t route = 0;

	for (size_t i = 0; i < env->shared.n_others && route == 0; i++) {
		const struct shared_other *o = &env->shared.others[i];
		struct state_other names = {.cut = o->cut, .add = o->add};
		struct slice there = state_other_key(&names, key, &arena);

		if (there.n == 0) {
			continue;
		}
		/* A route that is being reloaded checks its new filters itself.
		 */
		if (o->env == NULL ||
		    env_source_key(o->env, there, &arena).n > 0) {
			route = route_of(o);
		}
	}
	arena_free(&arena);
	return route;
}

/* The other route with that row in the state. NULL: it has ended. */
static struct route_env *find_other(const struct route_env *env, int64_t route)
{
	for (size_t i = 0; i < env->shared.n_others; i++) {
		if (route_of(&env->shared.others[i]) == route) {
			return env->shared.others[i].env;
		}
	}
	return NULL;
}

bool shared_reads_otherwise(const struct route_env *env, int64_t route)
{
	const struct route_env *other = find_other(env, route);

	return other != NULL && store_carries_attrs(other->target) !=
				    store_carries_attrs(env->target);
}

/* ---- open writes -------------------------------------------------------- */

uint64_t shared_lands_until(const struct route_env *env)
{
	uint64_t until =
	    KV_MAX(env->open.lands_until_ms, env->shared.ended_lands_until_ms);

	for (size_t i = 0; i < env->shared.n_others; i++) {
		const struct route_env *other = env->shared.others[i].env;

		if (other != NULL) {
			until = KV_MAX(until, other->open.lands_until_ms);
		}
	}
	return until;
}

bool shared_is_saved_write(const struct route_env *env,
			   const struct state_stake *stake)
{
	const struct route_env *writer;

	if (!stake_is_open_write(stake)) {
		return false;
	}
	if (stake->is_over) {
		return true; /* its route may not have loaded it yet */
	}
	writer = stake->rank == RANK_SELF ? env : find_other(env, stake->route);
	for (size_t i = 0; writer != NULL && i < writer->open.n_intents; i++) {
		if (writer->open.intents[i].id == stake->intent_id) {
			return true;
		}
	}
	return false;
}

/* ---- handing keys over -------------------------------------------------- */

void shared_add_reread(const struct route_env *env, struct batch *b,
		       struct slice key)
{
	struct slice source_key = env_source_key(env, key, &b->arena);
	struct batch_item *it;

	reread_add(b, key, source_key, 0);
	it = batch_find(b, key);
	it->why = DELETE_GIVEN;
	if (source_key.n == 0) {
		it->relevance = ITEM_EXCLUDED;
	}
}

static void hand_to(const struct shared_other *o, const struct state_commit *c)
{
	struct state_other names = {route_of(o), o->cut, o->add};
	struct batch *b = NULL;

	for (size_t i = 0; i < c->n_shared; i++) {
		if (c->shared[i].next != names.route) {
			continue;
		}
		if (b == NULL) {
			b = batch_new(sched_now(o->env->sched));
		}
		shared_add_reread(
		    o->env, b,
		    state_other_key(&names, c->shared[i].key, &b->arena));
	}
	if (b != NULL) {
		reread_hand_over(o->env, b);
	}
}

void shared_hand_over(struct route_env *env, const struct state_commit *c)
{
	for (size_t i = 0; i < env->shared.n_others; i++) {
		const struct shared_other *o = &env->shared.others[i];

		/* Otherwise it finds the keys when it loads its state. */
		if (o->env != NULL && o->env->route != 0) {
			hand_to(o, c);
		}
	}
}

/* A route counts its lists whenever it saves a batch, even an empty one. */
void shared_recount(const struct route_env *env, int64_t route)
{
	struct route_env *other = find_other(env, route);

	if (other != NULL && list_empty(&other->rereads)) {
		reread_hand_over(other, batch_new(sched_now(env->sched)));
	}
}

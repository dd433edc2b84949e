/* agent_related.c: relates the agent's routes to each other: which two are a
 * pair, and which write the same tree. */
#include <stdio.h>
#include <stdlib.h>

#include "agent/context/key_table.h"
#include "agent/process/agent_int.h"
#include "agent/process/find_pairs.h"
#include "agent/rules/prefix_value.h"
#include "agent/write/shared.h"

static struct agent_route *route_of(const struct pair_end *end)
{
	return kv_container_of(end, struct agent_route, end);
}

static bool is_listed(const struct agent_route *r)
{
	return !list_empty(&r->by_name);
}

struct agent_route *agent_next_near(struct tree_walk *w)
{
	struct pair_end *e;

	while ((e = trees_next(w)) != NULL && !is_listed(route_of(e))) {
	}
	return e == NULL ? NULL : route_of(e);
}

/* ---- pairs ---- */

static bool may_pair(const struct pair_end *end)
{
	const struct agent_route *r = route_of(end);

	return is_listed(r) && r->route != NULL && !r->leaving;
}

/* Does the source of `a` win where a key was changed on both sides? Else that
 * of `b` does. The setting `prefer` of either route says it, or the order of
 * the two. */
static bool source_wins(const struct agent_route *a,
			const struct agent_route *b)
{
	if (a->conf.prefer != CONF_PREFER_FIRST) {
		return a->conf.prefer == CONF_PREFER_SOURCE;
	}
	if (b->conf.prefer != CONF_PREFER_FIRST) {
		return b->conf.prefer == CONF_PREFER_TARGET;
	}
	return a->rank < b->rank;
}

int agent_check_pair(struct agent_route *r, struct kv_err *err)
{
	return pair_check_route(&r->end, may_pair, err);
}

int agent_find_pair(struct agent_route *r, struct kv_err *err)
{
	struct pair_end *partner = NULL;
	int status = may_pair(&r->end)
			 ? pair_find(&r->end, may_pair, &partner, err)
			 : KV_OK;

	if (status == KV_OK && partner != NULL) {
		struct agent_route *p = route_of(partner);

		status = pair_check(&r->conf, &p->conf, err);
		if (status == KV_OK && !route_is_paired(p->route) &&
		    !route_is_paired(r->route)) {
			route_pair(r->route, p->route, source_wins(r, p));
		}
	}
	return status;
}

/* Does `b` mirror in the opposite direction of `a`? `a` is open, `b` may not
 * be. */
static bool is_reverse(const struct agent_route *a, const struct agent_route *b)
{
	if (b->route != NULL) {
		return store_same_tree(a->source, b->target) &&
		       store_same_tree(a->target, b->source);
	}
	return store_is_named(a->source, b->conf.target) &&
	       store_is_named(a->target, b->conf.source);
}

/* The other direction of an open route, as the configuration has it; NULL:
 * none. */
static struct agent_route *find_reverse(struct agent_route *r)
{
	struct tree_walk w = trees_walk(&r->end, TREE_READERS);
	struct agent_route *other, *first = NULL;

	while ((other = agent_next_near(&w)) != NULL) {
		bool is_earliest =
		    first == NULL || other->end.order < first->end.order;

		if (other != r && !other->cut && !other->refused &&
		    is_earliest && is_reverse(r, other)) {
			first = other;
		}
	}
	return first;
}

bool agent_update_preference(struct agent_route *r)
{
	const struct agent_route *reverse;

	if (r->route == NULL || !route_is_paired(r->route)) {
		return false;
	}
	reverse = find_reverse(r);
	return reverse != NULL &&
	       route_prefer(r->route, source_wins(r, reverse));
}

void agent_maybe_await(struct agent_route *r)
{
	const struct agent_route *other = find_reverse(r);

	if (other != NULL && !route_is_paired(r->route)) {
		route_await(r->route, other->conf.name);
	}
}

void agent_await_replacement(struct agent_route *gone)
{
	struct tree_walk w = trees_walk(&gone->end, TREE_READERS);
	struct agent_route *r;

	while ((r = agent_next_near(&w)) != NULL) {
		if (r != gone && r->route != NULL && gone->route != NULL &&
		    r->started && is_reverse(r, gone)) {
			route_await(r->route, gone->conf.name);
		}
	}
}

void agent_update_pairs(struct agent_route *gone)
{
	struct tree_walk w = trees_walk(&gone->end, TREE_READERS);
	struct agent_route *r;

	while (!gone->agent->stopping && (r = agent_next_near(&w)) != NULL) {
		if (r->route == NULL || !r->started ||
		    !route_misses_reverse(r->route) ||
		    find_reverse(r) != NULL) {
			continue;
		}
		route_await(r->route, NULL);
		if (route_has_left_pair(r->route)) {
			route_reconcile(r->route);
		}
	}
}

/* ---- the same target ---- */

/* The route's target, or NULL. A route that has failed over, or cannot be
 * opened yet, keeps its place among the others. Otherwise they would reconcile,
 * and replace its values. */
static const struct store *target_of(const struct agent_route *r)
{
	return r->route != NULL ? r->target : r->named_target;
}

/* The value at the prefix forms no cycle and switches with no other route, but
 * only one route at a time may write it. */
static struct route_tree written_by(const struct agent_route *r)
{
	struct route_tree tree = route_tree_at_target(&r->conf, target_of(r));

	tree.has_prefix_key = prefix_value_is_copied(&r->conf);
	return tree;
}

void agent_mark_overlaps(struct agent_route *r)
{
	struct tree_walk w = trees_walk(&r->end, TREE_WRITERS);

	for (struct pair_end *e; (e = trees_next(&w)) != NULL;) {
		struct agent_route *other = route_of(e);

		if (target_of(other) != NULL && other->pass.ended == NULL &&
		    !(r->overlaps && other->overlaps) &&
		    strcmp(other->conf.name, r->conf.name) != 0 &&
		    route_trees_overlap(written_by(r), written_by(other))) {
			other->overlaps = true;
			r->overlaps = true;
		}
	}
}

static bool is_running(const struct agent_route *r)
{
	return r->route != NULL && !r->cut;
}

/* Pairs share no target: other writers there are users to them. */
static bool may_share_target(struct agent_route *r)
{
	return r->route != NULL && r->pass.ended == NULL &&
	       !route_is_paired(r->route) && find_reverse(r) == NULL;
}

static int by_rank(const void *x, const void *y)
{
	const struct agent_route *a = route_of(*(struct pair_end *const *)x);
	const struct agent_route *b = route_of(*(struct pair_end *const *)y);

	/* A closing route may have the rank of another one, and goes first. */
	if (a->rank == b->rank) {
		return (a->share_at > b->share_at) -
		       (a->share_at < b->share_at);
	}
	return a->rank > b->rank ? 1 : -1;
}

/* Adds the open routes of a list whose targets overlap another one, and notes
 * the other ones. After a reload two routes can have the same name: one that
 * ends, and still writes, and its successor. Only the first one that is added
 * counts. */
static void add_routes(struct list *list, struct key_table *names,
		       struct pair_ends *sharing)
{
	for (struct list *l = list->next; l != list; l = l->next) {
		struct agent_route *r =
		    kv_container_of(l, struct agent_route, link);
		struct slice name = slice_str(r->conf.name);

		r->share_at = 0;
		if (target_of(r) == NULL || !r->overlaps ||
		    key_table_has(names, name)) {
			continue;
		}
		(void)key_table_add(names, name);
		if (!is_running(r)) {
			r->share_at = sharing->n + 1;
			continue;
		}
		mem_grow((void **)&sharing->at, &sharing->cap, sharing->n + 1,
			 sizeof *sharing->at);
		sharing->at[sharing->n++] = &r->end;
		r->share_at = may_share_target(r) ? sharing->n : 0;
	}
}

/* A way back ignores the route by which its target once took over. */
static bool counts_for(const struct agent_route *r,
		       const struct agent_route *other)
{
	return other->share_at != 0 && !(other->cut && r->conf.way_back);
}

/* Finds which others write keys of the route's target. A route that cannot
 * share its target gets an empty list, which replaces an earlier one. */
static void find_others(struct agent_route *r, struct route_sharing *s)
{
	struct pair_ends near = {0};

	s->route = r->route;
	if (r->share_at != 0) {
		trees_list(&r->end, TREE_WRITERS, &near);
	}
	s->others = kv_calloc(near.n + 1, sizeof *s->others);
	if (near.n > 0) {
		qsort(near.at, near.n, sizeof *near.at, by_rank);
	}
	for (size_t i = 0; i < near.n; i++) {
		const struct agent_route *other = route_of(near.at[i]);
		struct shared_other *o = &s->others[s->n];

		if (other == r) {
			s->n_before = s->n;
		} else if (counts_for(r, other) &&
			   shared_relate(written_by(r), written_by(other), o)) {
			o->is_cut = other->cut;
			o->env = is_running(other) ? route_env_of(other->route)
						   : NULL;
			o->name = other->conf.name;
			s->n++;
		}
	}
	kv_free(near.at);
}

bool agent_is_reordered(const struct agent_route *r)
{
	const struct route_env *env =
	    r->route == NULL ? NULL : route_env_of(r->route);

	for (size_t i = 0; env != NULL && i < env->shared.n_others; i++) {
		const struct agent_route *other =
		    agent_find(r->agent, env->shared.others[i].name);
		bool was_before = i < env->shared.n_before;
		bool is_before = other != NULL && other->rank < r->rank;

		if (was_before != is_before) {
			return true;
		}
	}
	return false;
}

#define SHARE_SOON_MS 50

static void share_fire(struct sched_timer *t)
{
	agent_update_shared(kv_container_of(t, struct agent, share_timer));
}

void agent_share_later(struct agent *a)
{
	a->shared_is_known = false;
	if (!a->stopping && !sched_timer_running(&a->share_timer)) {
		a->share_timer.fire = share_fire;
		sched_timer_start(a->p.sched, &a->share_timer, SHARE_SOON_MS);
	}
}

void agent_find_shared(struct agent *a)
{
	struct key_table names = {0};
	struct pair_ends sharing = {0};
	struct route_sharing *all;

	add_routes(&a->closing, &names, &sharing);
	add_routes(&a->routes, &names, &sharing);
	all = kv_calloc(sharing.n + 1, sizeof *all);
	for (size_t i = 0; i < sharing.n; i++) {
		find_others(route_of(sharing.at[i]), &all[i]);
	}
	route_share(all, sharing.n);
	a->shared_is_known = true;
	key_table_clear(&names);
	kv_free(sharing.at);
	kv_free(all);
	sched_timer_stop(&a->share_timer);
}

static bool is_pair(const struct agent_route *r,
		    const struct agent_route *other)
{
	return store_is_named(r->source, other->conf.target) &&
	       store_is_named(r->target, other->conf.source);
}

bool agent_has_reverse(const struct agent_route *r, const struct store *source,
		       const struct store *target)
{
	struct tree_walk w = trees_walk(&r->end, TREE_READERS);
	struct agent_route *o;

	while ((o = agent_next_near(&w)) != NULL) {
		if (o != r && !o->cut &&
		    !agent_is_way_back(r->agent, o->conf.name) &&
		    store_is_named(source, o->conf.target) &&
		    store_is_named(target, o->conf.source)) {
			return true;
		}
	}
	return false;
}

bool agent_feeds(const struct agent_route *other, const struct agent_route *r)
{
	struct store *target = NULL;
	bool does;

	if (other == r || other->cut || is_pair(r, other) ||
	    store_name(r->agent->p.registry, other->conf.target, &target,
		       NULL) != KV_OK) {
		return false;
	}
	does = route_leads_to(&other->conf, target, &r->conf, r->source);
	store_forget(target);
	return does;
}

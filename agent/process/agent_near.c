/* agent_near.c: tells the agent's routes of each other: which two are a pair,
 * and which write the same tree.
 */
#include <stdio.h>
#include <stdlib.h>

#include "agent/process/agent_int.h"
#include "agent/process/find_pairs.h"
#include "agent/write/shared.h"

/* ---- pairs ---- */

/* Makes the list of open routes for pair_find; `routes` gets the same ones.
 * NULL: no memory. */
static struct pair_end *open_ends(struct agent *a, struct agent_route **routes,
				  size_t *n)
{
	struct agent_route *r = NULL;
	struct pair_end *ends;
	size_t cap = 0;

	while ((r = agent_next(a, r)) != NULL) {
		cap++;
	}
	ends = kv_calloc(cap + 1, sizeof *ends);
	*n = 0;
	while (ends != NULL && (r = agent_next(a, r)) != NULL) {
		if (r->route != NULL && !r->leaving) {
			ends[*n] = (struct pair_end){r->source, r->target,
						     r->conf.name, &r->conf};
			routes[(*n)++] = r;
		}
	}
	return ends;
}

/* Does the source of `a` win where a key was changed on both sides? Else that
 * of `b` does. The setting `prefer` of either route says it, or the order of
 * the two. */
static bool source_wins(const struct agent_route *a,
			const struct agent_route *b, bool a_first)
{
	if (a->conf.prefer != CONF_PREFER_FIRST) {
		return a->conf.prefer == CONF_PREFER_SOURCE;
	}
	if (b->conf.prefer != CONF_PREFER_FIRST) {
		return b->conf.prefer == CONF_PREFER_TARGET;
	}
	return a_first;
}

static int find_and_pair(struct agent *a, struct agent_route *r,
			 struct agent_route **routes, bool link,
			 struct kv_err *err)
{
	size_t n, at = 0, partner;
	struct pair_end *ends = open_ends(a, routes, &n);
	int status;

	if (ends == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "no memory for routes");
	}
	while (at < n && routes[at] != r) {
		at++;
	}
	partner = n;
	status = at == n ? KV_OK : pair_find(ends, n, at, &partner, err);
	if (status == KV_OK && partner < n) {
		struct agent_route *p = routes[partner];

		status = pair_check(&r->conf, &p->conf, err);
		if (status == KV_OK && link && !route_is_paired(p->route) &&
		    !route_is_paired(r->route)) {
			status =
			    route_pair(r->route, p->route,
				       source_wins(r, p, at < partner), err);
		}
	}
	kv_free(ends);
	return status;
}

int agent_find_pair(struct agent_route *r, bool link, struct kv_err *err)
{
	struct agent *a = r->agent;
	struct agent_route **routes;
	struct agent_route *other = NULL;
	size_t n = 1;
	int status;

	while ((other = agent_next(a, other)) != NULL) {
		n++;
	}
	routes = kv_calloc(n, sizeof(struct agent_route *));
	if (routes == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "no memory for routes");
	}
	status = find_and_pair(a, r, routes, link, err);
	kv_free(routes);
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
	struct agent_route *other = NULL;

	while ((other = agent_next(r->agent, other)) != NULL) {
		if (other != r && !other->cut && !other->refused &&
		    is_reverse(r, other)) {
			return other;
		}
	}
	return NULL;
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
	struct agent_route *r = NULL;

	while ((r = agent_next(gone->agent, r)) != NULL) {
		if (r != gone && r->route != NULL && gone->route != NULL &&
		    r->started && is_reverse(r, gone)) {
			route_await(r->route, gone->conf.name);
		}
	}
}

void agent_update_pairs(struct agent *a)
{
	struct agent_route *r = NULL;

	while (!a->stopping && (r = agent_next(a, r)) != NULL) {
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

static void mark_overlaps_in(struct list *list, struct agent_route *r)
{
	for (struct list *l = list->next; l != list; l = l->next) {
		struct agent_route *other =
		    kv_container_of(l, struct agent_route, link);

		if (other->route != NULL &&
		    strcmp(other->conf.name, r->conf.name) != 0 &&
		    store_overlap(r->target, other->target)) {
			other->overlaps = true;
			r->overlaps = true;
		}
	}
}

void agent_mark_overlaps(struct agent_route *r)
{
	mark_overlaps_in(&r->agent->routes, r);
	mark_overlaps_in(&r->agent->closing, r);
}

/* Pairs share no target: other writers there are users to them. */
static bool may_share_target(struct agent_route *r)
{
	return r->route != NULL && r->pass.ended == NULL &&
	       !route_is_paired(r->route) && find_reverse(r) == NULL;
}

static int by_rank(const void *x, const void *y)
{
	const struct agent_route *const *a = x;
	const struct agent_route *const *b = y;

	return ((*a)->rank > (*b)->rank) - ((*a)->rank < (*b)->rank);
}

static bool is_named_in(struct agent_route *const *routes, size_t n,
			const char *name)
{
	size_t i = 0;

	while (i < n && strcmp(routes[i]->conf.name, name) != 0) {
		i++;
	}
	return i < n;
}

/* Adds the open routes of a list whose targets overlap another one. After a
 * reload two routes can have the same name: one that ends, and still writes,
 * and its successor. Only the first one that is added counts. */
static void add_routes(struct list *list, struct agent_route **routes,
		       size_t *n)
{
	for (struct list *l = list->next; l != list; l = l->next) {
		struct agent_route *r =
		    kv_container_of(l, struct agent_route, link);

		if (r->route != NULL && r->overlaps &&
		    !is_named_in(routes, *n, r->conf.name)) {
			routes[(*n)++] = r;
		}
	}
}

static size_t length(const struct list *list)
{
	size_t n = 0;

	for (const struct list *l = list->next; l != list; l = l->next) {
		n++;
	}
	return n;
}

/* Finds which others write keys of the target of route number `at`. One that
 * may share no target is told that there is none, as it may have had some. */
static void find_others(struct agent_route **routes, const bool *may_share,
			size_t n, size_t at, struct route_sharing *s)
{
	s->route = routes[at]->route;
	s->others = kv_calloc(n, sizeof *s->others);
	for (size_t i = 0; s->others != NULL && may_share[at] && i < n; i++) {
		struct shared_other *o = &s->others[s->n];

		if (i == at || !may_share[i] ||
		    !shared_relate(routes[at]->target, routes[i]->target, o)) {
			continue;
		}
		o->env = route_env_of(routes[i]->route);
		(void)snprintf(o->name, sizeof o->name, "%s",
			       routes[i]->conf.name);
		s->n++;
		s->n_before += i < at ? 1 : 0;
	}
}

/* Tries again after a lack of memory. */
#define SHARE_AGAIN_MS 1000

static void share_fire(struct sched_timer *t)
{
	agent_update_shared(kv_container_of(t, struct agent, share_timer));
}

void agent_find_shared(struct agent *a)
{
	size_t n = length(&a->routes) + length(&a->closing);
	struct agent_route **routes = kv_calloc(n + 1, sizeof *routes);
	struct route_sharing *all = kv_calloc(n + 1, sizeof *all);
	bool *may_share = kv_calloc(n + 1, sizeof *may_share);

	a->shared_is_known = false;
	n = 0;
	if (routes != NULL && all != NULL && may_share != NULL) {
		add_routes(&a->closing, routes, &n);
		add_routes(&a->routes, routes, &n);
		qsort(routes, n, sizeof *routes, by_rank);
		for (size_t i = 0; i < n; i++) {
			may_share[i] = may_share_target(routes[i]);
		}
		for (size_t i = 0; i < n; i++) {
			find_others(routes, may_share, n, i, &all[i]);
		}
		a->shared_is_known = route_share(all, n, NULL) == KV_OK;
	}
	kv_free(routes);
	kv_free(all);
	kv_free(may_share);
	sched_timer_stop(&a->share_timer);
	if (!a->shared_is_known && !a->stopping) {
		a->share_timer.fire = share_fire;
		sched_timer_start(a->loop.sched, &a->share_timer,
				  SHARE_AGAIN_MS);
	}
}

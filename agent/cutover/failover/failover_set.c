/* failover_set.c: chooses the routes of a failover, as far as the configuration
 * can tell. failover_all.c decides what depends on the stores. */
#include "agent/cutover/failover/failover_set.h"

#include <stdio.h>

#include "agent/cutover/cutover_int.h"
#include "agent/cutover/failover/route_relation.h"

static void add_member(struct failover_set *set, const char *name,
		       const struct cutover_order *order)
{
	mem_grow((void **)&set->members, &set->cap, set->n + 1,
		 sizeof *set->members);
	set->members[set->n++] =
	    (struct failover_member){.name = kv_strdup(name), .order = *order};
}

/* ---- routes that --all never takes ---- */

static const char *why_never_taken(const struct named_route *r)
{
	if (!marks_can_turn(r->source, r->target)) {
		return "it has a file or folder at one end";
	}
	if (named_route_is_backup(r)) {
		return "it is a backup";
	}
	if (!r->route->cut &&
	    agent_has_reverse(r->route, r->source, r->target)) {
		return "it is part of a pair, which needs no failover";
	}
	return NULL;
}

static void examine(struct agent *a, struct failover_member *m,
		    struct named_route *r)
{
	const char *why;

	r->route = agent_find(a, m->name);
	if (r->route == NULL) {
		(void)kv_fail(&m->err, KV_KEY_NOT_FOUND, "no such route");
		return;
	}
	if (store_name(a->p.registry, r->route->conf.source, &r->source,
		       &m->err) != KV_OK ||
	    store_name(a->p.registry, r->route->conf.target, &r->target,
		       &m->err) != KV_OK) {
		return;
	}
	why = m->order.is_for_all ? why_never_taken(r) : NULL;
	if (why != NULL) {
		(void)kv_fail(&m->err, KV_BAD_ARGUMENT, "%s", why);
		m->is_skipped = true;
	}
}

/* ---- overlapping sources ---- */

static void find_rival(struct failover_set *set,
		       const struct named_route *routes, size_t i)
{
	struct cutover_order *order = &set->members[i].order;

	for (size_t k = 0; k < set->n; k++) {
		if (k != i && set->members[k].err.status == KV_OK &&
		    named_routes_share_source(&routes[i], &routes[k])) {
			(void)snprintf(order->rival, sizeof order->rival, "%s",
				       set->members[k].name);
			return;
		}
	}
}

/* ---- the set ---- */

void failover_set_choose(struct failover_set *set, struct agent *a,
			 const char *const *names, size_t n_names,
			 const struct cutover_order *order)
{
	struct named_route *routes;
	struct agent_route *r = NULL;

	PRE(set->n == 0 && order->is_for_all == (n_names == 0));
	for (size_t i = 0; i < n_names; i++) {
		add_member(set, names[i], order);
	}
	while (order->is_for_all && (r = agent_next(a, r)) != NULL) {
		if (!agent_is_way_back(a, r->conf.name)) {
			add_member(set, r->conf.name, order);
		}
	}
	routes = kv_calloc(set->n + 1, sizeof *routes);
	for (size_t i = 0; i < set->n; i++) {
		examine(a, &set->members[i], &routes[i]);
	}
	for (size_t i = 0; i < set->n; i++) {
		if (set->members[i].err.status == KV_OK) {
			find_rival(set, routes, i);
		}
	}
	for (size_t i = 0; i < set->n; i++) {
		store_forget(routes[i].source);
		store_forget(routes[i].target);
	}
	kv_free(routes);
}

static int begin_member(struct agent *a, struct failover_member *m)
{
	struct agent_route *r = agent_find(a, m->name);

	/* A rejoin checks only the reverse routes that run already. */
	if (m->order.kind == CUTOVER_REJOIN && m->order.rival[0] != '\0') {
		if (route_has_twin(r)) {
			return kv_fail(&m->err, KV_REFUSED,
				       "first " MERGE_TWINS);
		}
		return kv_fail(&m->err, KV_REFUSED,
			       "its source overlaps that of route %s, so they "
			       "cannot rejoin in one command",
			       m->order.rival);
	}
	return agent_cutover(&r, 1, &m->order, &m->err);
}

static uint64_t unused_set_number(struct agent *a)
{
	uint64_t highest = 0;

	for (struct cutover *c = NULL; (c = cutover_next(a, c)) != NULL;) {
		highest = KV_MAX(highest, c->failover.set);
	}
	return highest + 1;
}

void failover_set_begin(struct failover_set *set, struct agent *a)
{
	uint64_t number = unused_set_number(a);

	for (size_t i = 0; i < set->n; i++) {
		struct failover_member *m = &set->members[i];

		if (m->err.status == KV_OK) {
			m->err.status = begin_member(a, m);
		}
		if (m->err.status == KV_OK) {
			cutover_named(a, m->name)->failover.set = number;
		}
	}
}

void failover_set_clear(struct failover_set *set)
{
	for (size_t i = 0; i < set->n; i++) {
		kv_free(set->members[i].name);
	}
	kv_free(set->members);
	*set = (struct failover_set){0};
}

/* failover_set.c: chooses the routes of a failover, as far as the configuration
 * can tell. failover_all.c decides what depends on the stores. */
#include "agent/cutover/failover/failover_set.h"

#include <stdio.h>

#include "agent/cutover/cutover_int.h"
#include "agent/rules/switch/route_tree.h"

/* A member's route, with its stores, which are not open. */
struct named_route {
	const struct agent_route *route;
	struct store *source, *target;
};

static void add_member(struct failover_set *set, const char *name,
		       const struct cutover_order *order)
{
	mem_grow((void **)&set->members, &set->cap, set->n + 1,
		 sizeof *set->members);
	set->members[set->n++] =
	    (struct failover_member){.name = kv_strdup(name), .order = *order};
}

/* ---- routes that --all never takes ---- */

static bool is_sqlite(const struct store *store)
{
	return strcmp(store_uri(store)->scheme, "sqlite") == 0;
}

/* A server's clients cannot move to a file, with or without a history. */
static bool is_backup(const struct named_route *r)
{
	const struct uri *target = store_uri(r->target);

	for (size_t i = 0; i < target->n_options; i++) {
		if (strcmp(target->options[i].name, "history") == 0) {
			return true;
		}
	}
	return is_sqlite(r->target) && !is_sqlite(r->source);
}

static const char *why_never_taken(const struct named_route *r)
{
	if (!marks_can_turn(r->source, r->target)) {
		return "it has a file or folder at one end";
	}
	if (is_backup(r)) {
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

static bool are_rivals(const struct named_route *a, const struct named_route *b)
{
	return marks_can_turn(b->source, b->target) &&
	       route_trees_overlap(
		   route_tree_at_source(&a->route->conf, a->source),
		   route_tree_at_source(&b->route->conf, b->source));
}

static void find_rival(struct failover_set *set,
		       const struct named_route *routes, size_t i)
{
	struct cutover_order *order = &set->members[i].order;

	for (size_t k = 0; k < set->n; k++) {
		if (k != i && set->members[k].err.status == KV_OK &&
		    are_rivals(&routes[i], &routes[k])) {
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
		return kv_fail(&m->err, KV_REFUSED,
			       "its source overlaps that of route %s, so they "
			       "cannot rejoin in one command",
			       m->order.rival);
	}
	return agent_cutover(&r, 1, &m->order, &m->err);
}

void failover_set_begin(struct failover_set *set, struct agent *a)
{
	for (size_t i = 0; i < set->n; i++) {
		struct failover_member *m = &set->members[i];

		if (m->err.status == KV_OK) {
			m->err.status = begin_member(a, m);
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

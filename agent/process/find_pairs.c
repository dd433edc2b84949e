/* find_pairs.c: finds routes that lead back to where they begin. A
 * breadth-first search: from the target of the route to all routes that read
 * what is written there, and on from their targets. If one of these leads to
 * the source of the first route, it is a ring.
 */
#include "agent/process/find_pairs.h"

#include <stdio.h>

#include "agent/route/route.h"
#include "agent/route/route_lease.h"

struct search {
	struct pair_end *at;
	bool (*counts)(const struct pair_end *end);
	/* The reached routes, in the order in which they were. The `from` of
	 * each is the route before it on the way. */
	struct pair_ends queue;
};

/* Does route `to` read what route `by` writes? */
static bool leads_to(const struct pair_end *by, const struct pair_end *to)
{
	return route_leads_to(by->conf, by->target, to->conf, to->source);
}

/* Adds all routes to the queue that read what route `by` writes. */
static void add_next(struct search *s, struct pair_end *by)
{
	size_t n = s->queue.n;

	trees_list(by, TREE_READERS, &s->queue);
	for (size_t i = n; i < s->queue.n; i++) {
		struct pair_end *e = s->queue.at[i];
		bool is_new = e->from == NULL && e != s->at;

		if (is_new && (s->counts == NULL || s->counts(e)) &&
		    leads_to(by, e)) {
			e->from = by;
			s->queue.at[n++] = e;
		}
	}
	s->queue.n = n;
}

static bool is_pair(const struct pair_end *at, const struct pair_end *e)
{
	return e->from == at && store_same_tree(at->source, e->target) &&
	       store_same_tree(at->target, e->source);
}

/* Names the routes of the ring, from the last one back to the first. */
static int fail_ring(const struct pair_end *at, const struct pair_end *last,
		     struct kv_err *err)
{
	char names[256] = "";
	size_t used = 0;

	for (const struct pair_end *e = last; e != at && used < sizeof names;
	     e = e->from) {
		used += (size_t)snprintf(names + used, sizeof names - used,
					 ", %s", e->name);
	}
	return kv_fail(
	    err, KV_BAD_ARGUMENT,
	    "routes %s%s form a cycle, in which changes would circulate "
	    "forever; two-way mirroring needs exactly two routes in opposite "
	    "directions between the same two prefixes",
	    at->name, names);
}

int pair_find(struct pair_end *at, bool (*counts)(const struct pair_end *end),
	      struct pair_end **partner, struct kv_err *err)
{
	struct search s = {.at = at, .counts = counts};
	int rv = KV_OK;

	*partner = NULL;
	add_next(&s, at);
	for (size_t i = 0; i < s.queue.n && rv == KV_OK; i++) {
		struct pair_end *e = s.queue.at[i];
		bool pair = is_pair(at, e);

		if (pair && !marks_can_turn(at->source, at->target)) {
			rv = kv_fail(
			    err, KV_BAD_ARGUMENT,
			    "routes %s and %s mirror both ways, but a folder "
			    "has no history that would tell kvmirror's own "
			    "writes from new changes; remove one of the routes",
			    at->name, e->name);
		} else if (pair && *partner == NULL) {
			*partner = e;
		} else if (pair || leads_to(e, at)) {
			rv = fail_ring(at, e, err);
		} else {
			add_next(&s, e);
		}
	}
	for (size_t i = 0; i < s.queue.n; i++) {
		s.queue.at[i]->from = NULL;
	}
	kv_free(s.queue.at);
	return rv;
}

int pair_check(const struct conf_route *a, const struct conf_route *b,
	       struct kv_err *err)
{
	if (a->prefer != CONF_PREFER_FIRST && a->prefer == b->prefer) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "routes %s and %s are a pair, and both say "
			       "prefer: %s, so they prefer different stores",
			       a->name, b->name, conf_prefer_name(a->prefer));
	}
	/* Else one key would have two names at one of the stores. */
	if (a->escape != b->escape) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "routes %s and %s are a pair, and need the same "
			       "escape setting",
			       a->name, b->name);
	}
	if ((a->prefix_value == CONF_PREFIX_VALUE_COPY) !=
	    (b->prefix_value == CONF_PREFIX_VALUE_COPY)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "routes %s and %s are a pair, and need the same "
			       "prefix_value setting",
			       a->name, b->name);
	}
	return leases_check_pair(a, b, err);
}

int pair_check_route(struct pair_end *at,
		     bool (*counts)(const struct pair_end *end),
		     struct kv_err *err)
{
	struct pair_end *partner;
	int rv = pair_find(at, counts, &partner, err);

	return rv == KV_OK && partner != NULL
		   ? pair_check(at->conf, partner->conf, err)
		   : rv;
}

/* find_pairs.c: see find_pairs.h. A breadth-first search: from the target of
 * the route to all routes that read what is written there, and on from their
 * targets. If one of these leads to the source of the first route, it is a
 * ring.
 */
#include "agent/process/find_pairs.h"

#include <stdio.h>

#include "agent/route/route.h"
#include "agent/route/route_lease.h"

struct search {
	const struct pair_end *ends;
	size_t n;
	size_t at;
	size_t *from;  /* the route before it on the way; n: not reached */
	size_t *queue; /* reached routes, in the order in which they were */
	size_t n_queue;
};

/* Does route `to` read what route `by` writes? */
static bool leads_to(const struct search *s, size_t by, size_t to)
{
	static const struct conf_route none;
	const struct pair_end *a = &s->ends[by], *b = &s->ends[to];

	return route_leads_to(a->conf == NULL ? &none : a->conf, a->target,
			      b->conf == NULL ? &none : b->conf, b->source);
}

/* Adds all routes to the queue that read what route `by` writes. */
static void add_next(struct search *s, size_t by)
{
	for (size_t i = 0; i < s->n; i++) {
		if (s->from[i] == s->n && i != s->at && leads_to(s, by, i)) {
			s->from[i] = by;
			s->queue[s->n_queue++] = i;
		}
	}
}

static bool is_pair(const struct search *s, size_t i)
{
	const struct pair_end *a = &s->ends[s->at], *b = &s->ends[i];

	return s->from[i] == s->at && store_same_tree(a->source, b->target) &&
	       store_same_tree(a->target, b->source);
}

/* Names the routes of the ring, from the last one back to the first. */
static int fail_ring(const struct search *s, size_t last, struct kv_err *err)
{
	char names[256] = "";
	size_t used = 0;

	for (size_t i = last; i != s->at && used < sizeof names;
	     i = s->from[i]) {
		used += (size_t)snprintf(names + used, sizeof names - used,
					 ", %s", s->ends[i].name);
	}
	return kv_fail(
	    err, KV_BAD_ARGUMENT,
	    "routes %s%s form a cycle, in which changes would circulate "
	    "forever; two-way mirroring needs exactly two routes in opposite "
	    "directions between the same two prefixes",
	    s->ends[s->at].name, names);
}

static int search(struct search *s, size_t *partner, struct kv_err *err)
{
	add_next(s, s->at);
	for (size_t k = 0; k < s->n_queue; k++) {
		size_t i = s->queue[k];

		if (is_pair(s, i)) {
			if (*partner < s->n) {
				return fail_ring(s, i, err);
			}
			*partner = i;
			continue;
		}
		if (leads_to(s, i, s->at)) {
			return fail_ring(s, i, err);
		}
		add_next(s, i);
	}
	return KV_OK;
}

int pair_find(const struct pair_end *ends, size_t n, size_t at, size_t *partner,
	      struct kv_err *err)
{
	struct search s = {.ends = ends, .n = n, .at = at};
	int rv;

	PRE(at < n);
	*partner = n;
	s.from = kv_calloc(n, sizeof *s.from);
	s.queue = kv_calloc(n, sizeof *s.queue);
	if (s.from == NULL || s.queue == NULL) {
		rv =
		    kv_fail(err, KV_NO_MEMORY, "no memory to check for cycles");
	} else {
		for (size_t i = 0; i < n; i++) {
			s.from[i] = n;
		}
		rv = search(&s, partner, err);
	}
	kv_free(s.from);
	kv_free(s.queue);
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
	if (a->prefix_value != b->prefix_value) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "routes %s and %s are a pair, and need the same "
			       "prefix_value setting",
			       a->name, b->name);
	}
	return leases_check_pair(a, b, err);
}

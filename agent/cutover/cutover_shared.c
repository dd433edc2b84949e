/* cutover_shared.c: finds the routes that write keys of the same target. A
 * cutover or a rejoin is then refused, and a failover warns. */
#include <stdio.h>

#include "agent/cutover/cutover_int.h"
#include "agent/rules/filter.h"
#include "store/base/text/shown.h"

#define NAMED_MAX 5

/* Is `inner` a part of the route's target that its filters leave out? */
static bool leaves_out(const struct conf_route *route,
		       const struct store *target, const struct store *inner)
{
	size_t n;
	char *begin;
	bool is_apart;

	if (route->escape != CONF_ESCAPE_NONE ||
	    store_uri(target)->prefix_n >= store_uri(inner)->prefix_n) {
		return false;
	}
	begin = store_inner_tree(target, inner, &n);
	is_apart = begin != NULL && n > 1 &&
		   filter_leaves_out(route, slice_of(begin, n));
	kv_free(begin);
	return is_apart;
}

bool cutover_share_keys(const struct conf_route *a,
			const struct store *a_target,
			const struct conf_route *b,
			const struct store *b_target)
{
	return store_overlap(a_target, b_target) &&
	       !leaves_out(a, a_target, b_target) &&
	       !leaves_out(b, b_target, a_target);
}

static bool shares_target(const struct agent *a, const struct conf_route *route,
			  const struct conf_route *other)
{
	struct store *target = NULL, *others_target = NULL;
	struct kv_err err = {0};
	bool does =
	    store_name(a->p.registry, route->target, &target, &err) == KV_OK &&
	    store_name(a->p.registry, other->target, &others_target, &err) ==
		KV_OK &&
	    cutover_share_keys(route, target, other, others_target);

	store_forget(target);
	store_forget(others_target);
	return does;
}

static const struct agent_route *route_at(const struct pair_end *end)
{
	return kv_container_of(end, struct agent_route, end);
}

/* Lists the other routes that can write keys of the route's target. */
static void list_sharers(const struct agent_route *r, struct pair_ends *out)
{
	size_t n = 0;

	trees_list(&r->end, TREE_WRITERS, out);
	for (size_t i = 0; i < out->n; i++) {
		const struct conf_route *other = out->at[i]->conf;

		if (strcmp(other->name, r->conf.name) != 0 &&
		    shares_target(r->agent, &r->conf, other)) {
			out->at[n++] = out->at[i];
		}
	}
	out->n = n;
}

bool cutover_target_is_shared(const struct agent_route *r)
{
	struct pair_ends sharers = {0};

	list_sharers(r, &sharers);
	kv_free(sharers.at);
	return sharers.n > 0;
}

bool cutover_is_refused_for_sharing(const struct agent_route *r)
{
	struct pair_ends sharers = {0};
	bool is = false;

	list_sharers(r, &sharers);
	for (size_t i = 0; i < sharers.n; i++) {
		is = is || !route_at(sharers.at[i])->cut;
	}
	kv_free(sharers.at);
	return is;
}

static bool keeps_writing(const struct agent_route *r)
{
	struct route_status st;

	agent_status(r, &st);
	return !r->cut && !st.paused;
}

enum cutover_result failover_note_shared_target(struct cutover *c)
{
	const struct agent_route *r = agent_find(c->agent, c->name);
	char names[KV_ERR_TEXT_MAX] = "", word[SHOWN_MAX];
	struct pair_ends sharers = {0};
	uint64_t n = 0;

	if (r != NULL && !c->st.order.back) {
		list_sharers(r, &sharers);
	}
	for (size_t i = 0; i < sharers.n; i++) {
		const struct agent_route *other = route_at(sharers.at[i]);
		size_t at = strlen(names);

		if (keeps_writing(other) && ++n <= NAMED_MAX) {
			(void)snprintf(names + at, sizeof names - at, "%s%s",
				       n == 1 ? "" : ", ",
				       shown_word(other->conf.name, word));
		}
	}
	kv_free(sharers.at);
	cutover_find(
	    c, FINDING_SHARED_TARGET, n,
	    "%s %s%s will keep writing to the new primary, and can replace the "
	    "applications' values there: pause or remove %s, unless %s over "
	    "too",
	    plural(n, "route", "routes"), names,
	    n > NAMED_MAX ? " and others" : "", plural(n, "it", "them"),
	    plural(n, "it fails", "they fail"));
	return CUTOVER_PROCEED;
}

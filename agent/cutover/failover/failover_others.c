/* failover_others.c: warns of what a failover means for the other routes of its
 * stores, and of what they mean for its rejoin. Nothing here refuses it. */
#include <stdio.h>

#include "agent/cutover/cutover_advice.h"
#include "agent/cutover/cutover_int.h"
#include "agent/cutover/failover/route_relation.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/shown.h"

#define NAMED_MAX 5

/* The other routes that one warning is about. */
struct route_list {
	uint64_t n;
	const char *names[NAMED_MAX];
};

struct other_routes {
	struct route_list twins, splits, rivals; /* see source_sharing */
	struct route_list feeders;		 /* write to the old store */
	struct route_list next_links; /* fail over from the new primary */
	bool cuts_feeder;	      /* the same command fails over a feeder */
};

static void add_route(struct route_list *list, const struct agent_route *r)
{
	if (list->n < NAMED_MAX) {
		list->names[list->n] = r->conf.name;
	}
	list->n++;
}

/* "route 'a'" or "routes 'a', 'b'". */
static const char *name_routes(const struct route_list *list,
			       char text[KV_ERR_TEXT_MAX])
{
	char names[KV_ERR_TEXT_MAX / 2] = "", word[SHOWN_MAX];

	for (size_t i = 0; i < list->n && i < NAMED_MAX; i++) {
		size_t at = strlen(names);

		(void)snprintf(names + at, sizeof names - at, "%s%s",
			       i == 0 ? "" : ", ",
			       shown_word(list->names[i], word));
	}
	(void)snprintf(text, KV_ERR_TEXT_MAX, "%s %s%s",
		       plural(list->n, "route", "routes"), names,
		       list->n > NAMED_MAX ? " and others" : "");
	return text;
}

/* ---- which routes are concerned ---- */

static void sort_route(const struct cutover *c, const struct agent_route *other,
		       struct route_relation is, struct other_routes *out)
{
	if (c->st.order.back) {
		if (is.writes_target && !other->cut && c->st.was_mirror) {
			add_route(&out->feeders, other);
		}
		return;
	}
	if (is.sharing == SHARING_TWIN) {
		add_route(&out->twins, other);
	}
	if (is.sharing == SHARING_SPLIT && !is.is_backup) {
		add_route(&out->splits, other);
	}
	if (is.sharing == SHARING_RIVAL && failover_forces_too(c, other)) {
		add_route(&out->rivals, other);
	}
	if (is.writes_source && failover_forces_too(c, other)) {
		out->cuts_feeder = true;
	} else if (is.writes_source && !other->cut) {
		add_route(&out->feeders, other);
	}
	if (is.reads_target &&
	    (cutover_has_failed_over(other) || failover_forces_too(c, other))) {
		add_route(&out->next_links, other);
	}
}

/* ---- the warnings ---- */

static void note_same_source(struct cutover *c, const struct other_routes *o)
{
	char routes[KV_ERR_TEXT_MAX];

	if (o->twins.n > 0) {
		cutover_find(c, FINDING_SAME_SOURCE, o->twins.n,
			     "the failover also switches %s, with the same "
			     "source and target: move %s applications too",
			     name_routes(&o->twins, routes),
			     plural(o->twins.n, "its", "their"));
	} else if (o->splits.n > 0) {
		cutover_find(
		    c, FINDING_SAME_SOURCE, o->splits.n,
		    "%s %s other keys of the same prefix, and only one such "
		    "route can rejoin at a time: if several fail over, rejoin "
		    "one and fail it back before the next",
		    name_routes(&o->splits, routes),
		    plural(o->splits.n, "reads", "read"));
	}
}

static void note_rivals(struct cutover *c, const struct route_list *rivals)
{
	char routes[KV_ERR_TEXT_MAX];
	char *advice;

	if (c->st.order.dry_run) {
		advice = kv_strdup("name only one of these routes");
	} else {
		advice = kv_asprintf(
		    "use only one, and rejoin its route. If that is not %s, "
		    "then run `kvmirror failover %s --forget%s` (overwrites "
		    "%s)",
		    c->name, ROUTE_WORD(c->name), c->options,
		    cutover_new_label(&c->st));
	}
	cutover_find(c, FINDING_OTHER_PRIMARY, 1,
		     "failing over %s too makes %s primaries for the same "
		     "keys, and nothing mirrors between them: %s",
		     name_routes(rivals, routes),
		     plural(rivals->n, "two", "several"), advice);
	kv_free(advice);
}

static void note_next_links(struct cutover *c, const struct route_list *links)
{
	char routes[KV_ERR_TEXT_MAX];

	cutover_find(c, FINDING_OTHER_PRIMARY, 1,
		     "with the failover of %s away from %s, this chain has two "
		     "primaries, and nothing mirrors between them: use only "
		     "one, and rejoin route %s first",
		     name_routes(links, routes), cutover_new_label(&c->st),
		     c->name);
}

static void note_feeders(struct cutover *c, const struct route_list *feeders)
{
	char routes[KV_ERR_TEXT_MAX];
	uint64_t n = feeders->n;

	cutover_find(c, FINDING_FEEDER, n,
		     "%s %s to the old store, so %s changes will not reach %s: "
		     "once the applications have moved, change %s to write "
		     "these keys there, but remove %s before a rejoin",
		     name_routes(feeders, routes), plural(n, "writes", "write"),
		     plural(n, "its", "their"), cutover_new_label(&c->st),
		     plural(n, "it", "them"), plural(n, "it", "them"));
}

static void note_obstacle(struct cutover *c, const struct agent_route *r)
{
	char *obstacle = cutover_rejoin_obstacle(r, c->st.order.back);

	if (obstacle != NULL) {
		cutover_find(c, FINDING_NO_REJOIN, 1,
			     "a rejoin will be refused %s", obstacle);
	}
	kv_free(obstacle);
}

enum cutover_result failover_note_others(struct cutover *c)
{
	const struct agent_route *r = agent_find(c->agent, c->name);
	struct agent_route *other = NULL;
	struct other_routes others = {0};

	if (r == NULL) {
		return CUTOVER_PROCEED;
	}
	while ((other = agent_next(c->agent, other)) != NULL) {
		if (!agent_is_way_back(c->agent, other->conf.name)) {
			sort_route(c, other, route_relation_of(r, other),
				   &others);
		}
	}
	note_same_source(c, &others);
	note_feeders(c, &others.feeders);
	if (others.rivals.n > 0) {
		note_rivals(c, &others.rivals);
	} else if (others.next_links.n > 0 && !c->failover.repeats) {
		note_next_links(c, &others.next_links);
	}
	/* Until it is cut, that feeder would look like an obstacle. */
	if (!others.cuts_feeder) {
		note_obstacle(c, r);
	}
	return CUTOVER_PROCEED;
}

/* cutover_group.c: several routes that switch together. Each has a cutover of
 * its own, and they wait for each other in LOOK, and before the switch. They
 * then take the three steps of keeper_group.c:
 *
 *   the others pledge --> one decides --> the others follow
 *
 * A single route is a group of one, which decides.
 */
#include "agent/cutover/cutover_int.h"
#include "agent/write/marks/mark_format.h"
#include "store/base/point.h"

bool cutover_all(const struct cutover *c, bool (*is)(const struct cutover *c))
{
	const struct cutover *o = c;

	while (is(o)) {
		if ((o = o->group.peer) == c) {
			return true;
		}
	}
	return false;
}

const char *cutover_next_peer(struct agent *a, const char *name)
{
	const struct cutover *c = cutover_named(a, name);

	return c == NULL ? name : c->group.peer->name;
}

static bool is_alone(const struct cutover *c)
{
	return c->group.peer == c;
}

enum cutover_result cutover_await_peers(struct cutover *c)
{
	for (struct cutover *o = c->group.peer; o != c; o = o->group.peer) {
		if (o->stage < c->stage && o->ending == CUTOVER_RUNS) {
			return CUTOVER_WAIT;
		}
	}
	return CUTOVER_PROCEED;
}

/* ---- the commitment ---- */

/* Sets group.trees. */
static void name_others(struct cutover *c)
{
	for (const struct cutover *o = c->group.peer; o != c;
	     o = o->group.peer) {
		char *more = mark_add_to_group(
		    c->group.trees, o->name, o->live->source, o->live->target);

		kv_free(c->group.trees);
		c->group.trees = more;
	}
}

/* A route that may not write its mark, or else the one that was named first. */
static struct cutover *choose_decider(struct cutover *c)
{
	struct cutover *o = c, *first = NULL, *unmarked = NULL;

	do {
		if (o->group.position == 0) {
			first = o;
		}
		if (o->st.unmarked[0] != '\0') {
			unmarked = o;
		}
	} while ((o = o->group.peer) != c);
	POST(first != NULL);
	return unmarked != NULL ? unmarked : first;
}

/* Above all that the keepers of the group have seen. */
static uint64_t common_generation(const struct cutover *c)
{
	const struct cutover *o = c;
	uint64_t generation = 0;

	do {
		uint64_t own = keeper_next_generation_of(o->agent, o->name);

		generation = KV_MAX(generation, own);
	} while ((o = o->group.peer) != c);
	return generation;
}

void cutover_commit_group(struct cutover *c)
{
	struct mark mark = {.there = true,
			    .way = MARK_RUNNING,
			    .time_ms = sched_wall(agent_sched(c->agent))};
	struct cutover *decider = choose_decider(c), *o = c;

	decider->group.decides = true;
	name_others(decider);
	if (!is_alone(c)) {
		mark.generation = common_generation(c);
		mark_set_first(&mark, decider->name);
	}
	do {
		mark.index = o->st.index;
		mark.group = o->group.trees;
		cutover_commit(o, &mark);
		scope_wake(&o->scope);
	} while ((o = o->group.peer) != c);
}

/* The switch is off, because of c. `unsure`: the deciding mark may have been
 * written all the same, so the keepers have to find out. */
static enum cutover_result call_off(struct cutover *c, const struct kv_err *err,
				    bool unsure)
{
	struct cutover *o = c;

	do {
		PRE(o->committed && scope_is_empty(&o->scope));
		cutover_set_committed(o, false);
		if (o->group.pledged != 0 && !unsure) {
			keeper_withdraw(o->agent, o->name, o->group.pledged);
		}
		if (o->keeper.ask.err.status == KV_REFUSED) {
			o->st.is_contested = c->st.is_contested = true;
		}
	} while ((o = o->group.peer) != c);
	return cutover_fail(c, err);
}

/* ---- the three steps ---- */

/* Why the route cannot switch any more, or NULL. */
static const char *find_obstacle(const struct cutover *c)
{
	if (c->live == NULL) {
		return "the route was removed or changed just before the "
		       "switch";
	}
	if (c->quiet.heard) {
		return "the source changed just before the switch; stop all "
		       "its writers, and try again";
	}
	return NULL;
}

void cutover_begin_pledge(struct cutover *c)
{
	if (!c->group.decides) {
		c->keeper.ask.what = PRIMARY_PLEDGE;
		c->group.pledged = c->keeper.ask.mark.generation;
		cutover_send(c);
	}
}

enum cutover_result cutover_check_pledge(struct cutover *c)
{
	struct cutover *decider = c;

	if (!c->group.decides && c->keeper.ask.err.status == KV_OK) {
		POINT("cutover.pledged");
	}
	c->group.awaits_decision = true;
	while (!decider->group.decides) {
		decider = decider->group.peer;
	}
	scope_wake(&decider->scope);
	return CUTOVER_PROCEED;
}

static bool awaits_decision(const struct cutover *c)
{
	return c->group.awaits_decision;
}

/* Chains the others' cut rows, so that the decider saves all of them. */
static void collect_cut_rows(struct cutover *c)
{
	for (struct cutover *o = c->group.peer; o != c; o = o->group.peer) {
		o->keeper.ask.cut_row.with = c->keeper.ask.with;
		c->keeper.ask.with = &o->keeper.ask.cut_row;
	}
}

/* All pledges have ended. This is the last chance to call the switch off. */
static enum cutover_result decide(struct cutover *c)
{
	struct cutover *o = c;
	struct kv_err err = {0};

	do {
		const char *obstacle = find_obstacle(o);

		if (o->keeper.ask.err.status != KV_OK) {
			return call_off(o, &o->keeper.ask.err, false);
		}
		if (obstacle != NULL) {
			(void)kv_fail(&err, KV_REFUSED, "%s", obstacle);
			return call_off(o, &err, false);
		}
	} while ((o = o->group.peer) != c);
	collect_cut_rows(c);
	return CUTOVER_PROCEED;
}

enum cutover_result cutover_await_decision(struct cutover *c)
{
	if (!c->group.decides) {
		return c->keeper.ask.decided ? CUTOVER_PROCEED : CUTOVER_WAIT;
	}
	return cutover_all(c, awaits_decision) ? decide(c) : CUTOVER_WAIT;
}

static void let_others_follow(struct cutover *c)
{
	for (struct cutover *o = c->group.peer; o != c; o = o->group.peer) {
		struct keeper_ask *q = &o->keeper.ask;

		PRE(q->what == PRIMARY_PLEDGE && scope_is_empty(&o->scope));
		q->what = PRIMARY_SWITCH;
		q->decided = true;
		q->unmarked[0] = '\0';
		scope_wake(&o->scope);
	}
}

enum cutover_result cutover_check_decision(struct cutover *c)
{
	const struct keeper_ask *q = &c->keeper.ask;

	if (c->group.decides && !is_alone(c)) {
		if (q->err.status != KV_OK) {
			return call_off(c, &q->err, q->unsure);
		}
		let_others_follow(c);
	}
	return cutover_check_switch(c);
}

/* cutover_group.c: several routes that switch together. Each has a cutover of
 * its own, and cutover.c makes them wait for each other twice: at the end of
 * LOOK, and before the switch. This file then asks their keepers for the three
 * steps of primary_group.c. */
#include "agent/cutover/cutover_int.h"
#include "agent/write/mark_format.h"
#include "store/base/point.h"

bool cutover_all(const struct cutover *c, bool (*is)(const struct cutover *c))
{
	const struct cutover *o = c;

	while (is(o)) {
		if ((o = o->peer) == c) {
			return true;
		}
	}
	return false;
}

void cutover_abort_peers(struct cutover *c)
{
	/* A dry run goes on, to list the problems of all routes. */
	for (struct cutover *o = c->peer; o != c && !c->st.order.dry_run;
	     o = o->peer) {
		if (o->ending == CUTOVER_RUNS) {
			o->st.by_peer = true;
			cutover_abort(o, CUTOVER_ABORTED, "route %s: %s",
				      c->name, c->st.reason);
		}
	}
}

/* The switch is off, because of c. `unsure`: the first mark may have been
 * written all the same, so the keepers have to find out. */
static void call_off(struct cutover *c, const struct kv_err *err, bool unsure)
{
	struct cutover *o = c;

	do {
		o->asking = false;
		o->ending = CUTOVER_RUNS;
		if (o->pledged != 0 && !unsure) {
			primary_withdraw(o->agent, o->name, o->pledged);
		}
	} while ((o = o->peer) != c);
	cutover_fail(c, err);
}

static void first_switched(struct primary_ask *q)
{
	struct cutover *first = kv_container_of(q, struct cutover, ask);

	if (q->err.status != KV_OK) {
		call_off(first, &q->err, q->unsure || first->agent->stopping);
		return;
	}
	for (struct cutover *o = first->peer; o != first; o = o->peer) {
		o->ask.what = PRIMARY_SWITCH;
		o->ask.decided = true;
		o->ask.unmarked[0] = '\0';
		o->ask.done = cutover_switched;
		cutover_send_ask(o);
	}
	cutover_switched(q);
}

/* Sends c's request: a pledge, or after the last of them the first switch. */
static void send_next(struct cutover *c)
{
	struct cutover *o = c;
	struct kv_err err = {0};

	do {
		if (o->live == NULL || o->heard) {
			(void)kv_fail(
			    &err, KV_KEY_MODIFIED, "%s",
			    o->live == NULL
				? "the route was removed or changed just "
				  "before the switch"
				: "the source changed just before the switch; "
				  "stop all its writers, and try again");
			call_off(o, &err, false);
			return;
		}
	} while ((o = o->peer) != c);
	c->pledged = c->ask.what == PRIMARY_PLEDGE ? c->ask.mark.generation : 0;
	cutover_send_ask(c);
}

static void pledged_cb(struct primary_ask *q)
{
	struct cutover *c = kv_container_of(q, struct cutover, ask);

	if (q->err.status != KV_OK) {
		call_off(c, &q->err, false);
		return;
	}
	POINT("cutover.pledged");
	/* Chains the records, from the last pledge back to the first. */
	q->record.with = q->with;
	q->with = NULL;
	c->peer->ask.with = &q->record;
	send_next(c->peer);
}

/* Sets c->group. */
static void name_others(struct cutover *c)
{
	for (const struct cutover *o = c->peer; o != c; o = o->peer) {
		char *more = mark_add_to_group(
		    c->group, o->name, o->live->source, o->live->target);

		kv_free(c->group);
		c->group = more;
	}
}

void cutover_switch_all(struct cutover *c)
{
	struct mark mark = {.there = true,
			    .way = MARK_RUNNING,
			    .time_ms = sched_wall(agent_sched(c->agent)),
			    .index = c->st.index};
	struct cutover *o = c, *first = NULL, *unmarked = NULL;

	if (c->peer == c) {
		cutover_switch_to(c, &mark);
		return;
	}
	do {
		name_others(o);
		mark.generation =
		    KV_MAX(mark.generation,
			   primary_next_generation(o->agent, o->name));
		first = o->is_first ? o : first;
		unmarked = o->st.unmarked[0] != '\0' ? o : unmarked;
	} while ((o = o->peer) != c);
	first = unmarked != NULL ? unmarked : first;
	PRE(first != NULL);
	mark_set_first(&mark, first->name);
	do {
		mark.index = o->st.index;
		mark.group = o->group;
		cutover_plan_switch(o, &mark);
		o->ask.what = o == first ? PRIMARY_SWITCH : PRIMARY_PLEDGE;
		o->ask.done = o == first ? first_switched : pledged_cb;
		o->asking = true; /* also while it waits for its turn */
	} while ((o = o->peer) != c);
	send_next(first->peer);
}

/* primary_group.c: how several routes switch together, although their marks are
 * in different stores.
 *
 *   1  PLEDGE  each route but the first gets a pending mark
 *   2  SWITCH  the first route gets its mark: that is the switch of all. One
 *              transaction of the state file then records it for all
 *   3  SWITCH  the other routes replace their pending marks
 *
 * cutover_group.c orders these steps. If the agent is killed, a pending mark
 * keeps its route from running in either direction, even without the state
 * file. The route's keeper then asks the keeper of the first route whether step
 * 2 has happened, and completes or removes the mark.
 *
 * A route that may not write its mark relies on the state file alone. It is
 * therefore made the first: its record, and with it all others, is the switch.
 *
 * With `ha`, another agent may be between steps 1 and 2. Both depend on its
 * leads, so only the agent that has taken these may remove a pending mark.
 */
#include "agent/cutover/cutover.h"
#include "agent/cutover/primary_int.h"
#include "agent/write/mark_format.h"

static const struct kv_err no_error;

/* --finish gives a mark a new generation, but keeps its time. */
static bool completes(const struct mark *m, const struct mark *pending)
{
	return m->there && m->way != MARK_PENDING &&
	       (m->generation == pending->generation ||
		m->time_ms == pending->time_ms);
}

void keeper_answer_inquiry(struct keeper *k)
{
	struct primary_ask *q = k->ask;
	const struct mark_read *r = &k->reads[q->side];

	q->switched = completes(&k->at.marks.record[q->side], &q->mark) ||
		      completes(&r->found, &q->mark);
	keeper_end(k, q->switched ? &no_error : &r->err);
}

static void take_verdict(struct keeper *k, uint64_t generation, bool switched)
{
	k->verdict_of = generation;
	k->switched = switched;
	k->undecided = true; /* until a round has carried it out */
	keeper_wake(k->cut, k->agent);
}

void primary_withdraw(struct agent *a, const char *name, uint64_t generation)
{
	take_verdict(agent_find_record(a, name)->keeper, generation, false);
}

/* The route that a pending mark names. NULL: the agent does not have it. */
static const char *find_first(struct agent *a, const struct mark *pending)
{
	struct mark own;

	for (struct agent_route *r = NULL; (r = agent_next(a, r)) != NULL;) {
		mark_set_first(&own, r->conf.name);
		if (strcmp(own.first, pending->first) == 0) {
			return r->conf.name;
		}
	}
	return NULL;
}

/* The direction of the route that is not cut, if there is one. */
static struct agent_route *find_running(struct agent *a, const char *name)
{
	struct agent_route *r = name == NULL ? NULL : agent_find(a, name);

	return r != NULL && agent_way_back(r) != NULL ? agent_way_back(r) : r;
}

static void inquired_cb(struct primary_ask *q)
{
	struct keeper *k = kv_container_of(q, struct keeper, inquiry);
	struct agent_route *own = find_running(k->agent, k->cut->name);
	struct agent_route *first =
	    find_running(k->agent, find_first(k->agent, &q->mark));

	k->inquiring = false;
	if (q->err.status != KV_OK) {
		return;
	}
	if (q->switched || k->led_first) {
		take_verdict(k, q->mark.generation, q->switched);
	} else if (own != NULL && first != NULL && agent_leads(own)) {
		(void)!agent_take_lead(first, false, &q->err);
	}
}

static void dropped_cb(struct agent_job *job)
{
	struct keeper *k = kv_container_of(job, struct keeper, job);

	if (k->stopped) {
		keeper_end(k, &no_error);
	} else {
		keeper_write(k, MARK_TARGET);
	}
}

bool keeper_resolve(struct keeper *k)
{
	const struct mark *s = &k->reads[MARK_SOURCE].found,
			  *t = &k->reads[MARK_TARGET].found;
	enum mark_side side =
	    s->generation > t->generation ? MARK_SOURCE : MARK_TARGET;
	const struct mark *m = &k->reads[side].found;
	struct kv_err err = {0};
	const char *first;

	/* A record that is as new as the mark has decided: restore() follows.
	 */
	k->undecided =
	    m->there && m->exact && m->way == MARK_PENDING &&
	    m->generation > k->at.marks.record[MARK_SOURCE].generation &&
	    m->generation > k->at.marks.record[MARK_TARGET].generation;
	if (!k->undecided) {
		return false;
	}
	if (k->verdict_of == m->generation) {
		k->write = (struct mark_write){
		    .what = k->switched ? MARK_PUT : MARK_DELETE, .mark = *m};
		k->write.mark.way = MARK_RUNNING;
		/* An earlier process has left a ledger for the way back. */
		if (!k->switched && side == MARK_TARGET &&
		    cutover_status(k->agent, k->cut->name) == NULL &&
		    agent_find(k->agent, k->cut->back) == NULL) {
			keeper_drop_back(k, dropped_cb);
		} else {
			keeper_write(k, side);
		}
		return true;
	}
	first = find_first(k->agent, m);
	/* While the cutover runs, step 2 may be yet to come. */
	if (!k->inquiring && first != NULL &&
	    cutover_in_progress(k->agent, first) == NULL) {
		k->inquiry = (struct primary_ask){.what = PRIMARY_INQUIRE,
						  .side = side,
						  .mark = *m,
						  .done = inquired_cb};
		k->led_first = agent_leads(find_running(k->agent, first));
		k->inquiring =
		    primary_ask(k->agent, first, &k->inquiry, &err) == KV_OK;
	}
	keeper_end(k, &no_error);
	return true;
}

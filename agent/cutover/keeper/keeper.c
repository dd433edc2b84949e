/* keeper.c: keeps track of which store of a route is primary. It hands
 * requests to the keepers, and reports what they know. keeper_step.c does
 * the work. */
#include "agent/cutover/keeper/keeper_int.h"

void keeper_read_marks(struct agent_route *r)
{
	struct agent *a = r->agent;
	const char *name = agent_base_name(a, r->conf.name);
	struct keeper *k;

	if (agent_check_frozen(a, name, NULL) != KV_OK) {
		return;
	}
	k = keeper_need(a, agent_need_cut(a, name));
	k->runs_route = true;
	/* The agent that leads may have switched the route. */
	k->has_ended_round = k->has_ended_round && agent_leads(r);
	keeper_wake(k);
}

void keeper_wake_route(struct agent_route *r)
{
	if (r->agent->p.reload && !r->agent->p.idle) {
		keeper_read_marks(r);
	}
}

static bool is_busy(const struct keeper *k)
{
	if (k->stage == KEEPER_REST) {
		return k->rest_ms == 0;
	}
	return k->stage != KEEPER_IDLE;
}

bool keeper_any_is_busy(struct agent *a)
{
	for (struct agent_cut *c = NULL; (c = agent_next_cut(a, c)) != NULL;) {
		if (c->keeper != NULL && is_busy(c->keeper)) {
			return true;
		}
	}
	return false;
}

int keeper_ask(struct agent *a, const char *name, struct keeper_ask *q,
	       struct kv_err *err)
{
	struct keeper *k;

	PRE(q->what != PRIMARY_KEEP && q->done != NULL);
	PRE(!q->decided || q->what == PRIMARY_SWITCH);
	if (a->stopping) {
		return kv_fail(err, KV_CANCELED, "the agent is shutting down");
	}
	if (agent_check_frozen(a, name, err) != KV_OK) {
		return KV_BAD_ARGUMENT;
	}
	k = keeper_need(a, agent_need_cut(a, name));
	q->began_ms = keeper_now(k);
	if (q->what == PRIMARY_FORGET) { /* access may just have been granted */
		k->side[MARK_SOURCE].notify_ms = 0;
		k->side[MARK_TARGET].notify_ms = 0;
	}
	list_init(&q->link);
	list_push_back(&k->asks, &q->link);
	keeper_wake(k);
	/* The request does not wait for a read that nobody has asked for. */
	if (k->ask == NULL &&
	    (k->stage == KEEPER_READ || k->stage == KEEPER_ENDS)) {
		keeper_start_over(k);
	}
	/* Nor does it wait for a notice or an amendment, whose store may just
	 * have died. */
	if (k->ask == NULL && k->stage == KEEPER_WRITE &&
	    (k->decision.action == ACTION_NOTIFY ||
	     k->decision.action == ACTION_AMEND)) {
		mark_write_cancel(&k->write);
	}
	return KV_OK;
}

bool keeper_has_heard_only_old(struct agent *a, const char *name,
			       const struct keeper_ask *q)
{
	const struct keeper *k = agent_find_cut_row(a, name)->keeper;
	const struct keeper_side *old = &k->side[mark_other(q->side)];

	PRE(q->what == PRIMARY_LOOK);
	if (k->ask != q || !scope_is_pending(&k->side[q->side].reading)) {
		return false;
	}
	return !scope_is_pending(&old->reading) &&
	       old->read.err.status == KV_OK;
}

void keeper_abandon(struct agent *a, const char *name, struct keeper_ask *q)
{
	struct keeper *k = agent_find_cut_row(a, name)->keeper;

	PRE(q->what == PRIMARY_LOOK);
	list_remove(&q->link);
	if (k->ask == q) {
		k->ask = NULL;
		keeper_start_over(k);
	}
}

uint64_t keeper_next_generation_of(struct agent *a, const char *name)
{
	return keeper_next_generation(agent_find_cut_row(a, name)->keeper);
}

static void stop_keeper(struct keeper *k)
{
	struct kv_err err = {0};
	struct list *first;

	(void)kv_fail(&err, KV_CANCELED, "the agent is shutting down");
	k->ask = NULL;
	while ((first = list_first(&k->asks)) != NULL) {
		keeper_answer(kv_container_of(first, struct keeper_ask, link),
			      &err);
	}
	scope_cancel(&k->scope);
}

void keeper_stop_all(struct agent *a)
{
	PRE(a->stopping);
	for (struct agent_cut *c = NULL; (c = agent_next_cut(a, c)) != NULL;) {
		if (c->keeper != NULL) {
			stop_keeper(c->keeper);
		}
	}
}

void keeper_free_all(struct agent *a)
{
	for (struct agent_cut *c = NULL; (c = agent_next_cut(a, c)) != NULL;) {
		PRE(c->keeper == NULL || c->keeper->stage == KEEPER_IDLE);
		if (c->keeper != NULL) {
			keeper_free_excludes(c->keeper);
		}
		kv_free(c->keeper);
	}
}

/* ---- what is reported ---- */

bool primary_status_of(const struct state_cut *row, struct primary_status *out)
{
	struct mark mark = agent_row_mark(row);

	*out = (struct primary_status){.side = row->back ? MARK_SOURCE
							 : MARK_TARGET,
				       .way = mark.way,
				       .since_ms = mark.time_ms,
				       .generation = mark.generation};
	return mark.there && mark.way != MARK_FORGOTTEN;
}

bool agent_primary(const struct agent_route *r, struct primary_status *out)
{
	const struct agent_cut *cut =
	    agent_find_cut_row(r->agent, r->conf.name);
	const struct keeper *k = cut == NULL ? NULL : cut->keeper;

	if (cut == NULL || !primary_status_of(&cut->row, out)) {
		return false;
	}
	out->unmarked =
	    k == NULL || k->unmarked[0] == '\0' ? NULL : k->unmarked;
	out->is_forced = cut->is_forced;
	out->is_stopped_by_edit = agent_cut_is_stopped_by_edit(cut);
	out->old_asked = k != NULL && out->way != MARK_FINISHED &&
			 k->side[mark_other(out->side)].was_asked;
	out->old_answers =
	    out->old_asked && k->side[mark_other(out->side)].answers;
	return true;
}

bool agent_knows_direction(const struct agent_route *r)
{
	const struct agent_cut *cut =
	    agent_find_cut_row(r->agent, r->conf.name);

	if (cut != NULL && cut->keeper != NULL &&
	    (!cut->keeper->has_ended_round || cut->keeper->group.undecided)) {
		return false;
	}
	if (!agent_leads(r)) {
		return cut != NULL && cut->keeper != NULL &&
		       cut->keeper->side[MARK_TARGET].answers;
	}
	return r->cut || (r->at.marks.checked && !r->at.marks.cut);
}

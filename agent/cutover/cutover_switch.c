/* cutover_switch.c: prepares the ledger of the route that takes over, and asks
 * for the switch.
 *
 *   LOOK     a row `cut` names the ledger to be made: after a crash the next
 *            start drops it
 *   SWITCH   the keeper (primary.h) keeps that ledger, and switches
 */
#include "agent/cutover/cutover_int.h"
#include "store/base/log.h"

/* ---- jobs ---- */

static void job_work(struct agent_job *job, struct state *st)
{
	struct cutover *c = kv_container_of(job, struct cutover, job);

	kv_err_clear(&c->err);
	c->job_work(c, st);
}

static void job_done(struct agent_job *job)
{
	struct cutover *c = kv_container_of(job, struct cutover, job);

	c->job_busy = false;
	if (!c->stopped && !c->agent->stopping) {
		c->job_done(c);
	}
}

void cutover_job(struct cutover *c,
		 void (*work)(struct cutover *c, struct state *st),
		 void (*done)(struct cutover *c))
{
	c->job.work = job_work;
	c->job.done = job_done;
	c->job_work = work;
	c->job_done = done;
	c->job_busy = agent_state_job(c->agent, &c->job);
}

/* ---- the ledger that is made ---- */

static void prepare_work(struct cutover *c, struct state *st)
{
	c->err.status =
	    state_cut_discard(st, c->name, c->prepared, c->prepared, &c->err);
	if (c->err.status == KV_OK) {
		c->err.status = state_cut_sweep(st, &c->err);
	}
}

static void prepare_done(struct cutover *c)
{
	if (c->ending != CUTOVER_RUNS) {
		cutover_step_later(c);
	} else if (c->err.status != KV_OK) {
		cutover_abort(c, CUTOVER_FAILED, "%s", c->err.text);
	} else if (c->after_prepare == CUTOVER_LOOK) {
		cutover_step_later(c);
	} else {
		cutover_begin_step(c, c->after_prepare);
	}
}

void cutover_prepare(struct cutover *c, enum cutover_step next)
{
	c->prepared = next == CUTOVER_LOOK ? c->preview_name : c->st.to;
	c->after_prepare = next;
	cutover_job(c, prepare_work, prepare_done);
}

static void discard_work(struct cutover *c, struct state *st)
{
	c->err.status =
	    state_cut_discard(st, c->name, "", c->discarded, &c->err);
	if (c->err.status == KV_OK) {
		c->err.status = state_cut_sweep(st, &c->err);
	}
}

void cutover_discard(struct cutover *c, void (*done)(struct cutover *c))
{
	const struct agent_route *next = agent_find(c->agent, c->prepared);

	c->discarded = c->prepared;
	c->prepared = NULL;
	if (next != NULL && !next->cut) {
		/* A switch made elsewhere has started it. */
		kv_err_clear(&c->err);
		done(c);
	} else {
		cutover_job(c, discard_work, done);
	}
}

/* ---- the keeper ---- */

/* The keeper has answered. True: the cutover goes on. */
static bool is_answered(struct cutover *c, const struct primary_ask *q)
{
	c->asking = false;
	memcpy(c->st.unmarked, q->unmarked, sizeof c->st.unmarked);
	if (q->err.status != KV_OK) {
		c->ending = CUTOVER_RUNS;
		cutover_fail(c, &q->err);
	}
	return q->err.status == KV_OK && !c->stopped;
}

void cutover_send_ask(struct cutover *c)
{
	c->ask.side = cutover_side(c);
	c->asking = true;
	if (primary_ask(c->agent, c->name, &c->ask, &c->ask.err) != KV_OK) {
		c->ask.done(&c->ask);
	}
}

static void looked_cb(struct primary_ask *q)
{
	struct cutover *c = kv_container_of(q, struct cutover, ask);

	if (is_answered(c, q)) {
		c->asked = true;
		c->st.old_answers = q->old_answers;
		cutover_step_later(c);
	}
}

void cutover_ask(struct cutover *c)
{
	c->ask = (struct primary_ask){.what = PRIMARY_LOOK,
				      .tries_old =
					  c->st.order.kind == CUTOVER_PLANNED ||
					  c->st.order.kind == CUTOVER_REJOIN,
				      .done = looked_cb};
	cutover_send_ask(c);
}

void cutover_switched(struct primary_ask *q)
{
	struct cutover *c = kv_container_of(q, struct cutover, ask);

	if (!is_answered(c, q)) {
		return;
	}
	c->prepared = NULL;
	c->st.took_ms[CUTOVER_SWITCH] += cutover_now(c) - c->step_ms;
	if (c->st.order.kind == CUTOVER_PLANNED) {
		c->st.stood_ms = cutover_now(c) - c->heard_ms;
		LOG_INFO("cut over", LOG_S("route", c->st.from),
			 LOG_S("to", c->st.to), LOG_U("index", c->st.index),
			 LOG_U("keys", c->st.equal),
			 LOG_U("writers_stood_ms", c->st.stood_ms));
	} else {
		LOG_INFO("switched", LOG_S("route", c->name),
			 LOG_S("by", q->command));
	}
	cutover_succeed(c, CUTOVER_DONE);
}

void cutover_plan_switch(struct cutover *c, const struct mark *mark)
{
	const struct agent_route *r = agent_find(c->agent, c->name);

	c->ask = (struct primary_ask){
	    .what = mark == NULL ? PRIMARY_FORGET : PRIMARY_SWITCH,
	    .mark = mark == NULL ? (struct mark){0} : *mark,
	    .command = cutover_kind_name(c->st.order.kind),
	    .reconciles =
		c->st.order.kind == CUTOVER_FORGET || c->adopt->later > 0,
	    .done = cutover_switched};
	if (c->st.order.kind == CUTOVER_PLANNED &&
	    agent_lead(c->live) != NULL) {
		struct slice key =
		    lead_lock(agent_lead(c->live), &c->ask.token);

		c->lock = kv_asprintf("%.*s", (int)key.n, (const char *)key.p);
		c->ask.lock = c->lock;
	}
	if (c->adopt->later > 0) {
		LOG_INFO("the target lacks keys of the source; the route will "
			 "copy them",
			 LOG_S("route", c->name),
			 LOG_U("keys", c->adopt->later));
	}
	c->st.still_cut = r != NULL && r->conf.cut == CONF_CUT_YES;
	c->ending = CUTOVER_DONE;
}

void cutover_switch_to(struct cutover *c, const struct mark *mark)
{
	cutover_plan_switch(c, mark);
	cutover_send_ask(c);
}

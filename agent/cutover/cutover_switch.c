/* cutover_switch.c: a cutover's requests to the route's keeper (keeper.h): to
 * read the marks, and to switch. */
#include "agent/context/text/topic.h"
#include "agent/cutover/cutover_int.h"
#include "store/base/log.h"

static void answered_cb(struct keeper_ask *q)
{
	(void)scope_end(&kv_container_of(q, struct cutover_ask, ask)->asking);
}

/* Any other request is canceled only when the agent stops, and the keeper then
 * answers it. */
static void cancel_ask(void *ctx)
{
	struct cutover *c = ctx;

	if (c->keeper.ask.what == PRIMARY_LOOK) {
		keeper_abandon(c->agent, c->name, &c->keeper.ask);
		(void)scope_end(&c->keeper.asking);
	}
}

void cutover_send(struct cutover *c)
{
	struct keeper_ask *q = &c->keeper.ask;

	PRE(q->what == PRIMARY_LOOK || (c->committed && !c->st.order.dry_run));
	q->side = cutover_side(c);
	q->needs_mark =
	    c->st.order.kind == CUTOVER_PLANNED && !c->st.order.without_mark;
	q->done = answered_cb;
	if (keeper_ask(c->agent, c->name, q, &q->err) == KV_OK) {
		scope_begin(&c->scope, &c->keeper.asking, cancel_ask, c);
	}
}

/* ---- the marks ---- */

void cutover_begin_marks(struct cutover *c)
{
	enum cutover_kind kind = c->st.order.kind;
	bool copies_back = kind == CUTOVER_PLANNED || kind == CUTOVER_REJOIN;

	c->keeper.ask = (struct keeper_ask){.what = PRIMARY_LOOK,
					    .tries_old = copies_back,
					    .needs_two_ends = copies_back,
					    .is_dry_run = c->st.order.dry_run};
	cutover_send(c);
}

enum cutover_result cutover_check_marks(struct cutover *c)
{
	const struct keeper_ask *q = &c->keeper.ask;

	memcpy(c->st.unmarked, q->unmarked, sizeof c->st.unmarked);
	if (q->err.status != KV_OK) {
		return cutover_fail(c, &q->err);
	}
	c->st.old_answers = q->old_answers;
	memcpy(c->st.old_refusal, q->old_refusal, sizeof c->st.old_refusal);
	return CUTOVER_PROCEED;
}

/* ---- the switch ---- */

/* The mark is written only while this agent leads the route. */
static void fence(struct cutover *c, const struct lead *lead)
{
	struct cutover_ask *k = &c->keeper;
	struct slice key = lead_lock(lead, &k->ask.token);

	k->lock = kv_asprintf("%.*s", (int)key.n, (const char *)key.p);
	k->ask.lock = k->lock;
}

void cutover_set_committed(struct cutover *c, bool committed)
{
	c->committed = committed;
	if (c->live != NULL) {
		c->live->at.marks.is_switching = committed;
	}
}

void cutover_commit(struct cutover *c, const struct mark *mark)
{
	const struct agent_route *r = agent_find(c->agent, c->name);
	enum cutover_kind kind = c->st.order.kind;
	struct keeper_ask *q = &c->keeper.ask;

	PRE(cutover_is_abortable(c) && c->st.step == CUTOVER_SWITCH);
	PRE(scope_is_empty(&c->scope));
	*q = (struct keeper_ask){.what = PRIMARY_FORGET,
				 .command = cutover_kind_name(kind),
				 .reconciles = kind == CUTOVER_FORGET ||
					       c->adopt->later > 0};
	if (mark != NULL) {
		q->what = PRIMARY_SWITCH;
		q->mark = *mark;
	}
	if (kind == CUTOVER_PLANNED && agent_lead(c->live) != NULL) {
		fence(c, agent_lead(c->live));
	}
	if (c->adopt->later > 0) {
		LOG_INFO("the target lacks keys of the source; the route will "
			 "copy them",
			 LOG_S("route", c->name),
			 LOG_U("keys", c->adopt->later));
	}
	c->st.still_cut = r != NULL && r->conf.cut == CONF_CUT_YES;
	cutover_set_committed(c, true);
}

static void log_switch(const struct cutover *c)
{
	if (c->st.order.kind == CUTOVER_PLANNED) {
		LOG_INFO("cut over", LOG_S("route", c->st.from),
			 LOG_S("to", c->st.to), LOG_U("index", c->st.index),
			 LOG_U("keys", c->st.equal),
			 LOG_U("writers_stood_ms", c->st.stood_ms));
	} else {
		LOG_INFO("switched", LOG_S("route", c->name),
			 LOG_S("by", c->keeper.ask.command));
	}
	topic_say("%s: the %s is primary%s.", c->name,
		  cutover_leads_to_source(&c->st) ? "source" : "target",
		  c->st.order.kind == CUTOVER_REJOIN
		      ? ", and the old store has rejoined"
		      : "");
}

/* A refusal promises that the route has not switched, and will not. */
static enum cutover_result fail_switch(struct cutover *c)
{
	const struct keeper_ask *q = &c->keeper.ask;

	cutover_set_committed(c, false);
	c->st.is_contested = q->err.status == KV_REFUSED || q->is_overtaken;
	c->st.is_unsure = q->unsure;
	if (q->unsure || q->is_overtaken) {
		return cutover_abort(c, CUTOVER_FAILED, "%s", q->err.text);
	}
	return cutover_fail(c, &q->err);
}

enum cutover_result cutover_take_switch(struct cutover *c)
{
	const struct keeper_ask *q = &c->keeper.ask;
	uint64_t now = cutover_now(c);

	PRE(c->committed);
	memcpy(c->st.unmarked, q->unmarked, sizeof c->st.unmarked);
	if (q->err.status != KV_OK) {
		return fail_switch(c);
	}
	c->st.lacks_notice = q->lacks_notice;
	c->st.cut_by_other = q->stays_cut;
	c->ledger.prepared = NULL; /* it belongs to the route now */
	c->st.took_ms[CUTOVER_SWITCH] += now - c->step_ms;
	if (c->st.order.kind == CUTOVER_PLANNED) {
		uint64_t since_ms = c->quiet.before_leases_ms != 0
					? c->quiet.before_leases_ms
					: c->quiet.heard_ms;

		c->st.stood_ms = now - since_ms;
	}
	log_switch(c);
	return CUTOVER_PROCEED;
}

enum cutover_result cutover_check_switch(struct cutover *c)
{
	enum cutover_result result = cutover_take_switch(c);

	return result == CUTOVER_PROCEED ? cutover_succeed(c) : result;
}

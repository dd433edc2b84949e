/* switching.c: with `ha`, a command runs at the leader, so a standby takes the
 * lead first. That would abort a cutover at the present leader, which therefore
 * announces it in its bulletin (agent/journal/bulletin.h). Only a pause and a
 * failover take the lead in spite of that.
 */
#include <stdio.h>

#include "agent/process/agent_int.h"
#include "store/base/shell_word.h"

/* Between two attempts to seize a lead. This also gives the agent that has just
 * taken it from us the time to finish its command. */
#define SEIZE_MS 500
/* How long a route may take to catch up after its lead was seized. */
#define CATCH_UP_MS 15000
/* A command that waits for a lead asks for it more often than this. */
#define ASKING_MS 1000

/* ---- taking the lead ---- */

static int refuse(const struct agent_route *r, struct kv_err *err)
{
	const struct lead *lead = agent_lead(r);
	const char *name = agent_base_name(r->agent, r->conf.name);

	return kv_fail(err, KV_KEY_MODIFIED,
		       "route %s is busy with the command '%s' at agent %s; "
		       "wait for it. A cutover can be canceled only there: "
		       "kvmirror ctl cancel %s",
		       name, lead_bulletin(lead)->command,
		       lead_status(lead).leader, ROUTE_WORD(name));
}

static const char *why_not_leader(const struct lead_status *lead)
{
	if (lead->error.status != KV_OK) {
		return lead->error.text;
	}
	if (lead->role == LEAD_LOADING) {
		return "it is still loading the journal";
	}
	return "the target does not grant the lock";
}

/* Is the route of a leader ready for a command? */
static int check_route(struct agent_route *r, bool follows, struct kv_err *err)
{
	uint64_t now = sched_now(r->agent->p.sched);
	struct route_status st;

	route_status(r->route, &st);
	follows = follows && !st.paused && st.phase <= ROUTE_FOLLOWING &&
		  r->seized_ms != 0 && now - r->seized_ms < CATCH_UP_MS;
	if (st.phase <= ROUTE_LOADING ||
	    (follows && !route_has_as_of(r->route, r->seized_ms))) {
		return kv_fail(err, KV_CANNOT_LOCK,
			       "this agent leads route %s now, but it is %s",
			       r->conf.name, route_phase_name(st.phase));
	}
	return KV_OK;
}

/* `take` is lead_ask or lead_seize. */
static int take_lead(struct agent_route *r, void (*take)(struct lead *l),
		     bool follows, struct kv_err *err)
{
	uint64_t now = sched_now(r->agent->p.sched);
	struct lead_status lead;

	if (agent_role(r) == AGENT_ALONE) {
		return KV_OK;
	}
	if (agent_lead(r) == NULL) {
		return kv_fail(err, KV_NOT_REACHABLE,
			       "nothing was done: this agent cannot lead route "
			       "%s: %.400s",
			       r->conf.name, r->error.text);
	}
	if (agent_check_bar(r, err) != KV_OK) {
		return kv_wrap(err,
			       "this agent cannot take the lead of route %s",
			       r->conf.name);
	}
	r->asks_until_ms = now + ASKING_MS;
	lead = lead_status(agent_lead(r));
	if (lead.role <= LEAD_STANDBY && r->started &&
	    now - KV_MAX(r->seized_ms, r->added_ms) >= SEIZE_MS) {
		r->seized_ms = now;
		take(agent_lead(r));
	}
	if (lead.role != LEAD_LEADER) {
		return kv_fail(err, KV_CANNOT_LOCK,
			       "this agent cannot take the lead of route %s: "
			       "%.300s",
			       r->conf.name, why_not_leader(&lead));
	}
	return check_route(r, follows, err);
}

int agent_take_lead(struct agent_route *r, bool follows, struct kv_err *err)
{
	if (!agent_leads(r) && agent_lead(r) != NULL &&
	    lead_take_refusal(agent_lead(r))) {
		r->seized_ms = 0; /* a pause need not wait for its turn */
		return refuse(r, err);
	}
	return take_lead(r, lead_ask, follows, err);
}

int agent_seize_lead(struct agent_route *r, struct kv_err *err)
{
	return take_lead(r, lead_seize, false, err);
}

/* ---- what is under way ---- */

static struct agent_switch find_switch(const struct agent_route *r)
{
	return r->agent->p.hooks->find_switch(
	    r->agent, agent_base_name(r->agent, r->conf.name));
}

bool agent_is_switching(const struct agent_route *r)
{
	const struct agent_route *back = agent_way_back(r);
	const struct agent_route *running = back != NULL ? back : r;

	return sched_now(r->agent->p.sched) < running->asks_until_ms ||
	       find_switch(r).command != NULL;
}

/* ---- the bulletin ---- */

static void add_findings(struct bulletin *b, const struct route_status *st)
{
	if (st->source_primary != NULL) {
		(void)snprintf(b->source_primary, sizeof b->source_primary,
			       "%s", st->source_primary);
		(void)snprintf(b->source_tree, sizeof b->source_tree, "%s",
			       st->source_tree);
		b->source_abandoned_ms = st->source_abandoned_ms;
	}
	if (st->left_out > 0) {
		b->left_out = st->left_out;
		memcpy(b->left_out_text, st->left_out_text,
		       sizeof b->left_out_text);
	}
	b->lost_ms = st->lost_ms;
	b->target_may_lack = st->target_may_lack;
}

void agent_post_bulletin(struct agent_route *r, const struct route_status *st)
{
	struct bulletin b = {.stray = r->stray};
	struct agent_switch now;

	if (agent_role(r) != AGENT_LEADER) {
		return;
	}
	now = find_switch(r);
	if (now.is_announced) {
		(void)snprintf(b.command, sizeof b.command, "%s", now.command);
		b.command_since_ms = now.since_ms;
	}
	add_findings(&b, st);
	lead_post(agent_lead(r), &b);
}

struct agent_route *agent_find_running(struct agent *a, const char *name)
{
	struct agent_route *r = name == NULL ? NULL : agent_find(a, name);

	return r != NULL && agent_way_back(r) != NULL ? agent_way_back(r) : r;
}

void agent_announce(struct agent *a, const char *name)
{
	struct agent_route *r = agent_find_running(a, name);
	struct route_status st;

	if (r != NULL && agent_role(r) == AGENT_LEADER) {
		agent_status(r, &st);
		agent_post_bulletin(r, &st);
	}
}

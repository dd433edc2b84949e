/* take_lead.c: with `ha`, a command runs at the leader, so a standby takes the
 * lead first. That would abort a cutover at the present leader, which therefore
 * announces it in its bulletin (agent/journal/bulletin.h). Only a pause and a
 * failover take the lead in spite of that.
 */
#include "agent/process/agent_int.h"
#include "agent/process/ha/fitness.h"
#include "conf/suggest.h"
#include "store/base/text/shell_word.h"

/* Between two attempts to seize a lead. This also gives the agent that has just
 * taken it from us the time to finish its command. */
#define SEIZE_MS 500
/* How long a route may take to catch up after its lead was seized. */
#define CATCH_UP_MS 15000
/* A command that waits for a lead asks for it more often than this. */
#define ASKING_MS 1000

static int refuse(const struct agent_route *r, struct kv_err *err)
{
	const struct lead *lead = agent_lead(r);
	const char *name = agent_base_name(r->agent, r->conf.name);

	return kv_fail(err, KV_REFUSED,
		       "route %s is busy with the command '%s' at agent %s; "
		       "wait for it. A cutover can be canceled only there: "
		       "kvmirror ctl cancel %s%s",
		       name, lead_bulletin(lead)->command,
		       lead_status(lead).leader, ROUTE_WORD(name),
		       suggest_options());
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

/* Trouble that all agents have shows on the leader's card within one and a half
 * TTL, and a dead leader has lost its lock by then. */
int agent_check_fit(const struct agent_route *r, struct kv_err *err)
{
	uint64_t wall = sched_wall(r->agent->p.sched);
	struct fitness fit = agent_fitness(r);
	const char *leader;

	if (agent_leads(r) || r->seat == NULL || fit.trouble.status == KV_OK ||
	    wall < fit.since_ms + r->conf.ha_ttl_ms * 3 / 2) {
		return KV_OK;
	}
	leader = seat_working_leader(r->seat);
	if (leader == NULL) {
		return KV_OK;
	}
	return kv_fail(err, KV_REFUSED,
		       "route %s works at agent %s, but would not at this one; "
		       "run the command there. This agent's trouble: %.250s",
		       r->conf.name, leader, fit.trouble.text);
}

/* As the leader, this agent would apply its own settings to the target. */
static int check_settings(const struct agent_route *r, struct kv_err *err)
{
	if (!agent_fitness(r).has_other_filters || agent_leader(r)[0] == '\0') {
		return KV_OK;
	}
	return kv_fail(err, KV_REFUSED,
		       "route %s has other filters or policies at its leader, "
		       "agent %s; run the command there, or give all agents "
		       "the same settings. If that agent has stopped, repeat "
		       "the command after one ttl",
		       r->conf.name, agent_leader(r));
}

int agent_ask_for_lead_with_any_settings(struct agent_route *r, bool follows,
					 struct kv_err *err)
{
	if (!agent_leads(r) && agent_lead(r) != NULL &&
	    lead_take_refusal(agent_lead(r))) {
		r->seized_ms = 0; /* a pause need not wait for its turn */
		return refuse(r, err);
	}
	if (agent_check_fit(r, err) != KV_OK) {
		return err->status;
	}
	return take_lead(r, lead_ask, follows, err);
}

int agent_ask_for_lead(struct agent_route *r, bool follows, struct kv_err *err)
{
	if (check_settings(r, err) != KV_OK) {
		return err->status;
	}
	return agent_ask_for_lead_with_any_settings(r, follows, err);
}

int agent_seize_lead(struct agent_route *r, struct kv_err *err)
{
	return take_lead(r, lead_seize, false, err);
}

/* agent_command.c: passes commands to a route. If the route's stores cannot be
 * opened yet, the command is saved in the state file under the route's name,
 * where the route finds it later. With `ha`, only the leader takes commands. */
#include "agent/process/agent_int.h"
#include "agent/process/catch_up.h"

/* Between two attempts to seize a lead. This also gives the agent that has just
 * taken it from us the time to finish its command. */
#define SEIZE_MS 500
/* How long a route may take to catch up after its lead was seized. */
#define CATCH_UP_MS 15000

int agent_take_lead(struct agent_route *r, bool follows, struct kv_err *err)
{
	uint64_t now = sched_now(r->agent->p.sched);
	struct lead_status lead;
	struct route_status st;

	if (agent_role(r) == AGENT_ALONE) {
		return KV_OK;
	}
	if (agent_lead(r) == NULL) {
		return kv_fail(err, KV_NOT_REACHABLE,
			       "nothing was done: this agent cannot lead route "
			       "%s: %.400s",
			       r->conf.name, r->error.text);
	}
	lead = lead_status(agent_lead(r));
	if (lead.role <= LEAD_STANDBY && r->started &&
	    now - KV_MAX(r->seized_ms, r->added_ms) >= SEIZE_MS) {
		r->seized_ms = now;
		lead_seize(agent_lead(r));
	}
	if (lead.role != LEAD_LEADER) {
		return kv_fail(err, KV_CANNOT_LOCK,
			       "this agent cannot take the lead of route %s: "
			       "%.300s",
			       r->conf.name,
			       lead.error.status != KV_OK ? lead.error.text
			       : lead.role == LEAD_LOADING
				   ? "it is still loading the journal"
				   : "the target does not grant the lock");
	}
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

static void answer(struct agent_command *c)
{
	kv_free(c->name);
	c->name = NULL;
	c->done(c);
}

static void route_done_cb(struct route_command *order)
{
	struct agent_command *c =
	    kv_container_of(order, struct agent_command, order_of_route);

	c->err = order->err;
	answer(c);
}

static void save_work(struct agent_job *job, struct state *state)
{
	struct agent_command *c =
	    kv_container_of(job, struct agent_command, job);

	c->err.status = route_save_order(state, c->name, &c->order_of_route,
					 c->wall_ms, &c->orders, &c->err);
}

static void save_done(struct agent_job *job)
{
	struct agent_command *c =
	    kv_container_of(job, struct agent_command, job);
	struct agent_route *r = agent_find(c->agent, c->name);

	if (r != NULL && r->route != NULL && c->err.status == KV_OK) {
		/* It was opened meanwhile, and may have read its orders before
		 * this one was saved. */
		route_command(r->route, &c->order_of_route);
		return;
	}
	if (r != NULL && c->err.status == KV_OK) {
		r->orders = c->orders;
	}
	answer(c);
}

int agent_command(struct agent_route *r, struct agent_command *c,
		  struct kv_err *err)
{
	PRE(c->done != NULL);
	if (r->removed || r->agent->stopping) {
		return kv_fail(err, KV_CANCELED, "route %s is being closed",
			       r->conf.name);
	}
	kv_err_clear(err);
	if (r->agent->p.hooks->command(r, c, err) ||
	    agent_take_lead(r, false, err) != KV_OK) {
		return err->status;
	}
	c->agent = r->agent;
	c->name = kv_strdup(r->conf.name);
	kv_err_clear(&c->err);
	c->order_of_route = (struct route_command){
	    .order = c->order,
	    .until_ms = c->order == ROUTE_ORDER_PAUSE ? c->until_ms : 0,
	    .hold = c->hold,
	    .done = route_done_cb};
	if (r->route != NULL) {
		route_command(r->route, &c->order_of_route);
		return KV_OK;
	}
	c->wall_ms = sched_wall(r->agent->p.sched);
	c->job.work = save_work;
	c->job.done = save_done;
	if (!agent_state_job(r->agent, &c->job)) {
		kv_free(c->name);
		return kv_fail(err, KV_CANCELED, "the agent is shutting down");
	}
	return KV_OK;
}

bool agent_has_as_of(struct agent_route *r, uint64_t ago_ms, const char **why)
{
	uint64_t now = sched_now(r->agent->p.sched);
	uint64_t when = now - KV_MIN(now, ago_ms);

	*why = NULL;
	if (r->route == NULL) {
		return false;
	}
	return agent_leads(r) ? route_has_as_of(r->route, when)
			      : catch_up_has_as_of(r, when, why);
}

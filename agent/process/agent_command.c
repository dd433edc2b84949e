/* agent_command.c: passes commands to a route. If the route's stores cannot be
 * opened yet, the command is saved in the state file under the route's name,
 * where the route finds it later. With `ha`, only the leader takes commands,
 * but a pause is saved first: see agent_pause.c. */
#include "agent/process/agent_int.h"
#include "agent/process/ha/agent_pause.h"
#include "agent/process/ha/leader_progress.h"
#include "store/base/job.h"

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

static void save_work(struct worker_job *job)
{
	struct agent_command *c =
	    kv_container_of(job, struct agent_command, job);
	struct state *state = agent_state(c->agent);

	c->err.status = route_save_order(state, c->name, &c->order_of_route,
					 c->wall_ms, &c->orders, &c->err);
}

static void save_done(struct worker_job *job)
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
	struct kv_err bar = {0};

	PRE(c->done != NULL);
	if (r->removed || r->agent->stopping) {
		return kv_fail(err, KV_CANCELED, "route %s is being closed",
			       r->conf.name);
	}
	kv_err_clear(err);
	if (r->agent->p.hooks->command(r, c, err)) {
		return err->status;
	}
	if (c->order == ROUTE_ORDER_PAUSE && agent_role(r) != AGENT_ALONE) {
		return agent_pause(r, c, err);
	}
	if (c->order == ROUTE_ORDER_RESUME &&
	    agent_check_bar(r, &bar) != KV_OK) {
		return agent_resume_barred(r, c, &bar, err);
	}
	if (agent_ask_for_lead(r, false, err) != KV_OK) {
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
	if (agent_state_worker(r->agent) == NULL) {
		kv_free(c->name);
		return kv_fail(err, KV_CANCELED, "the agent is shutting down");
	}
	job_submit(r->agent->worker, &c->job, save_work, save_done);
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
			      : leader_progress_has_as_of(r, when, why);
}

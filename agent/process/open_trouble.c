/* open_trouble.c: lets `status` show why a route cannot be opened.
 *
 * Such a route has no number in the state yet, as its fingerprint needs both
 * stores. Its last error is saved under a number that follows from its name.
 * The same job reads the route's saved commands, since it may be paused.
 *
 * With `ha`, the same row says that the agent is a standby, or cannot reach the
 * lock. The route's own row is then the leader's.
 */
#include <stdio.h>

#include "agent/process/agent_int.h"
#include "state/summary.h"
#include "store/base/job.h"
#include "store/base/log.h"

struct trouble {
	struct worker_job job;
	struct agent *agent;
	char *name;
	struct state_orders orders;
	struct kv_err err;
	int64_t number;
	struct state_live live;
};

static void trouble_work(struct worker_job *job)
{
	struct trouble *t = kv_container_of(job, struct trouble, job);
	struct state *st = t->agent->state;

	if (state_live_save(st, t->number, &t->live, &t->err) != KV_OK) {
		LOG_DEBUG("status not saved", LOG_S("reason", t->err.text));
	} else {
		t->err.status =
		    state_orders_load(st, t->name, &t->orders, &t->err);
	}
}

static void trouble_done(struct worker_job *job)
{
	struct trouble *t = kv_container_of(job, struct trouble, job);
	struct agent_route *r = agent_find(t->agent, t->name);

	if (r != NULL && t->err.status == KV_OK) {
		r->orders = t->orders;
	}
	kv_free(t->name);
	kv_free(t);
}

void agent_save_trouble(const struct agent_route *r)
{
	struct trouble *t = kv_calloc(1, sizeof *t);
	struct route_status now;

	t->name = kv_strdup(r->conf.name);
	t->agent = r->agent;
	t->number = state_live_number(r->conf.name);
	agent_status(r, &now);
	/* Without a time, the row does not count. */
	if (agent_lead(r) == NULL || agent_role(r) == AGENT_STANDBY ||
	    lead_status(agent_lead(r)).error.status != KV_OK) {
		t->live.wall_ms = sched_wall(r->agent->p.sched);
	}
	(void)snprintf(t->live.phase, sizeof t->live.phase, "%s",
		       route_phase_name(now.phase));
	if (agent_lead(r) == NULL) {
		now.error = r->error;
	}
	(void)snprintf(t->live.error, sizeof t->live.error, "%s",
		       now.error.text);
	t->live.error_side = now.error.tags & STATE_SIDES;
	job_submit(r->agent->worker, &t->job, trouble_work, trouble_done);
}

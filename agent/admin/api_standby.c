/* api_standby.c: lets a standby report what the leader knows.
 *
 *   api_after_journals --> lead_read of each route that another agent leads
 *     --> for a status: lag_proof_renew
 *     --> on the worker: report_leader --> the handler
 */
#include "agent/admin/api.h"
#include "store/base/job.h"

/* Less than `kvmirror status` and the page wait for the agent. */
#define READ_MS 3000
/* How often it looks whether the lags are proven. */
#define TICK_MS 10

struct journal_read {
	struct lead_read q;
	struct refresh *of;
	char *name;
	struct report_view
	    view; /* `unread` is the result, if it came in time */
};

struct refresh {
	struct api_call call;
	void (*answer)(struct api_call *c);
	size_t n, pending;
	bool closed;   /* later results are ignored */
	bool answered; /* it is freed when no read is pending either */
	struct sched_timer timer, tick;
	size_t proven; /* so many reads await no proof any more */
	struct worker_job job;
	const struct agent *agent;
	uint64_t wall_ms;
	json_t *leaders;
	struct journal_read reads[];
};

static bool is_status(const struct refresh *f)
{
	return f->answer != api_list && f->answer != api_key;
}

static bool has_other_leader(const struct agent_route *r)
{
	return agent_lead(r) != NULL && agent_role(r) == AGENT_STANDBY;
}

/* NULL: the route is gone, or this agent leads it now. */
static struct agent_route *route_of(const struct journal_read *one)
{
	struct agent_route *r = agent_find(one->of->call.api->agent, one->name);

	return r != NULL && has_other_leader(r) ? r : NULL;
}

static void maybe_free(struct refresh *f)
{
	if (f->pending > 0 || !f->answered) {
		return;
	}
	for (size_t i = 0; i < f->n; i++) {
		kv_free(f->reads[i].name);
	}
	json_decref(f->leaders);
	kv_free(f->call.route);
	kv_free(f);
}

static void report_work(struct worker_job *job)
{
	struct refresh *f = kv_container_of(job, struct refresh, job);
	struct state *st = agent_state(f->agent);

	for (size_t i = 0; i < f->n; i++) {
		struct journal_read *r = &f->reads[i];

		(void)json_object_set_new_nocheck(
		    f->leaders, r->name,
		    report_leader(agent_registry(f->agent), st, r->name,
				  f->wall_ms, &r->view));
	}
}

static void report_done(struct worker_job *job)
{
	struct refresh *f = kv_container_of(job, struct refresh, job);
	struct api_call *c = &f->call;

	/* Unlike a status, a list cannot say that it may be out of date. */
	if (f->reads[0].view.unread.status != KV_OK && !is_status(f) &&
	    strcmp(f->reads[0].name, c->route) == 0) {
		api_error(c->q, 503, "%s", f->reads[0].view.unread.text);
	} else {
		c->api->process.leaders = f->leaders;
		api_answer(c, f->answer);
		c->api->process.leaders = NULL;
	}
	f->answered = true;
	maybe_free(f);
}

static void stop_waiting(struct sched_timer *timer)
{
	struct refresh *f = kv_container_of(timer, struct refresh, timer);
	struct agent *a = f->call.api->agent;

	sched_timer_stop(timer);
	sched_timer_stop(&f->tick);
	f->closed = true;
	f->wall_ms = sched_wall(agent_sched(a));
	for (size_t i = 0; i < f->n; i++) {
		struct report_view *view = &f->reads[i].view;
		const struct agent_route *r = route_of(&f->reads[i]);

		if (view->unread.status != KV_OK) {
			(void)kv_wrap(&view->unread,
				      "the journal cannot be read");
		}
		if (r != NULL) {
			report_fill_view(r, view);
		}
	}
	f->agent = a;
	if (agent_state_worker(a) == NULL) {
		report_done(&f->job);
		return;
	}
	job_submit(agent_state_worker(a), &f->job, report_work, report_done);
}

static void await_proofs(struct sched_timer *tick)
{
	struct refresh *f = kv_container_of(tick, struct refresh, tick);

	for (; f->proven < f->n; f->proven++) {
		const struct agent_route *r = route_of(&f->reads[f->proven]);

		if (is_status(f) && r != NULL && lag_proof_is_awaited(r)) {
			sched_timer_start(agent_sched(f->call.api->agent), tick,
					  TICK_MS);
			return;
		}
	}
	stop_waiting(&f->timer);
}

static void read_done(struct lead_read *q)
{
	struct journal_read *r = kv_container_of(q, struct journal_read, q);
	struct refresh *f = r->of;

	f->pending--;
	if (f->closed) {
		maybe_free(f);
		return;
	}
	r->view.unread = q->err;
	if (is_status(f) && q->err.status == KV_OK && route_of(r) != NULL) {
		lag_proof_renew(route_of(r));
	}
	if (f->pending == 0) {
		await_proofs(&f->tick);
	}
}

/* The next route of the request that another agent leads. For a route that was
 * cut over, that is its way back. */
static struct agent_route *next_standby(const struct api_call *c,
					struct agent_route *r)
{
	if (c->route != NULL) {
		r = r == NULL ? agent_find_running(c->api->agent, c->route)
			      : NULL;
		return r != NULL && has_other_leader(r) ? r : NULL;
	}
	do {
		r = agent_next(c->api->agent, r);
	} while (r != NULL && !has_other_leader(r));
	return r;
}

void api_after_journals(struct api_call *c, void (*answer)(struct api_call *c))
{
	struct agent_route *r = NULL;
	struct refresh *f;
	size_t n = 0;

	while ((r = next_standby(c, r)) != NULL) {
		n++;
	}
	if (n == 0) {
		api_answer(c, answer);
		return;
	}
	f = kv_calloc(1, sizeof *f + n * sizeof f->reads[0]);
	f->call = *c;
	c->route = NULL; /* ours from here on */
	f->answer = answer;
	f->leaders = json_object();
	while ((r = next_standby(&f->call, r)) != NULL) {
		struct journal_read *one = &f->reads[f->n++];

		*one = (struct journal_read){
		    .q.done = read_done,
		    .of = f,
		    .name = kv_strdup(agent_conf(r)->name),
		    .view.unread = lead_status(agent_lead(r)).error};
		if (one->view.unread.status == KV_OK) {
			(void)kv_fail(&one->view.unread, KV_TIMED_OUT,
				      "the target has not delivered it within "
				      "%d s",
				      READ_MS / 1000);
			f->pending++;
			lead_read(agent_lead(r), &one->q);
		}
	}
	f->timer.fire = stop_waiting;
	f->tick.fire = await_proofs;
	sched_timer_start(agent_sched(c->api->agent), &f->timer,
			  f->pending > 0 ? READ_MS : 0);
}

/* api_standby.c: lets a standby report what the leader knows.
 *
 *   api_after_journals --> lead_read of each route that another agent leads
 *     --> on the worker: report_leader --> the handler
 */
#include "agent/admin/api.h"

/* Less than `kvmirror status` and the page wait for the agent. */
#define READ_MS 3000

struct journal_read {
	struct lead_read q;
	struct refresh *of;
	char *name;
	struct kv_err err; /* the result, if it came in time */
};

struct refresh {
	struct api_call call;
	void (*answer)(struct api_call *c);
	size_t n, pending;
	bool closed;   /* later results are ignored */
	bool answered; /* it is freed when no read is pending either */
	struct sched_timer timer;
	struct agent_job job;
	uint64_t wall_ms;
	json_t *leaders;
	struct journal_read reads[];
};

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

static void report_work(struct agent_job *job, struct state *st)
{
	struct refresh *f = kv_container_of(job, struct refresh, job);

	for (size_t i = 0; i < f->n; i++) {
		struct journal_read *r = &f->reads[i];

		(void)json_object_set_new_nocheck(
		    f->leaders, r->name,
		    report_leader(st, r->name, f->wall_ms, &r->err));
	}
}

static void report_done(struct agent_job *job)
{
	struct refresh *f = kv_container_of(job, struct refresh, job);
	struct api_call *c = &f->call;

	/* Unlike a status, a list cannot say that it may be out of date. */
	if (f->reads[0].err.status != KV_OK &&
	    (f->answer == api_list || f->answer == api_key)) {
		api_error(c->q, 503, "%s", f->reads[0].err.text);
	} else {
		c->api->process.leaders = f->leaders;
		f->answer(c);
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
	f->closed = true;
	f->wall_ms = sched_wall(agent_sched(a));
	for (size_t i = 0; i < f->n; i++) {
		if (f->reads[i].err.status != KV_OK) {
			(void)kv_wrap(&f->reads[i].err,
				      "the journal cannot be read");
		}
	}
	f->job = (struct agent_job){.work = report_work, .done = report_done};
	if (!agent_state_job(a, &f->job)) {
		report_done(&f->job);
	}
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
	r->err = q->err;
	if (f->pending == 0) {
		stop_waiting(&f->timer);
	}
}

/* The next route of the request that this agent does not lead. */
static struct agent_route *next_standby(const struct api_call *c,
					struct agent_route *r)
{
	do {
		r = c->route == NULL ? agent_next(c->api->agent, r)
		    : r == NULL	     ? agent_find(c->api->agent, c->route)
				     : NULL;
	} while (r != NULL &&
		 (agent_lead(r) == NULL || agent_role(r) != AGENT_STANDBY));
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
		answer(c);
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
		    .err = lead_status(agent_lead(r)).error};
		if (one->err.status == KV_OK) {
			(void)kv_fail(&one->err, KV_TIMED_OUT,
				      "the target has not delivered it within "
				      "%d s",
				      READ_MS / 1000);
			f->pending++;
			lead_read(agent_lead(r), &one->q);
		}
	}
	f->timer.fire = stop_waiting;
	sched_timer_start(agent_sched(c->api->agent), &f->timer,
			  f->pending > 0 ? READ_MS : 0);
}

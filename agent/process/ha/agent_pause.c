/* agent_pause.c: the pause of a route with `ha`, for agent_command().
 *
 *   save --> look, look ... --> route_command --> the answer
 *              ^------ the lead was lost --'
 */
#include "agent/process/ha/agent_pause.h"

#include "agent/process/agent_int.h"
#include "conf/suggest.h"
#include "state/record/records.h"
#include "store/base/job.h"
#include "store/base/text/shell_word.h"

#define LOOK_MS 20
/* How long a pause waits for the lead: if the target fails, if it does not
 * answer, and if the journal is being loaded. The first counts from the error,
 * so that the pauses of many routes do not add up. */
#define FAILING_MS 1000
#define SILENT_MS 5000
#define LOADING_MS 20000

/* The pause as a route has it. A route that has lost the lead may take long to
 * close and to answer, so this can outlive its pause. */
struct passed {
	struct route_command order;
	struct pause *pause; /* NULL: nobody waits for the answer */
};

struct pause {
	struct agent *agent;
	struct agent_command *command;
	struct passed *passed; /* or NULL */
	struct worker_job job;
	struct sched_timer timer;
	struct state_orders orders; /* as saved */
	uint64_t began_ms, wall_ms;
	struct kv_err bar; /* see agent_resume_barred() */
	char name[];
};

static void answer(struct pause *p)
{
	struct agent_command *c = p->command;

	PRE(p->passed == NULL);
	sched_timer_stop(&p->timer);
	kv_free(p);
	c->done(c);
}

static uint64_t waited_ms(const struct pause *p)
{
	return sched_now(p->agent->p.sched) - p->began_ms;
}

static bool is_worth_waiting(const struct pause *p, const struct lead *lead)
{
	struct lead_status s = lead_status(lead);

	if (s.error.status != KV_OK &&
	    sched_wall(p->agent->p.sched) >= s.error_since_ms + FAILING_MS) {
		return false;
	}
	return waited_ms(p) < (s.role == LEAD_LOADING ? LOADING_MS : SILENT_MS);
}

/* A route of another name has another journal, which lacks the pause. */
static void check_other_names(const struct agent_route *r, struct kv_err *err)
{
	const char *twin = r->seat == NULL ? NULL : seat_twin(r->seat);

	if (twin != NULL) {
		(void)kv_fail(err, KV_TIMED_OUT,
			      "route %s is paused, but agent %s has it under "
			      "another name, and would write if it took over: "
			      "pause it there too, or stop that agent",
			      r->conf.name, twin);
	}
}

static void route_done_cb(struct route_command *order)
{
	struct passed *passed = kv_container_of(order, struct passed, order);
	struct pause *p = passed->pause;
	struct kv_err err = order->err;
	const struct agent_route *r;

	kv_free(passed);
	if (p == NULL) {
		return;
	}
	p->passed = NULL;
	r = agent_find(p->agent, p->name);
	/* If the lead was lost, the next look tries to get it back. */
	if (err.status == KV_OK || (r != NULL && agent_leads(r))) {
		if (err.status == KV_OK && r != NULL) {
			check_other_names(r, &err);
		}
		p->command->err = err;
		answer(p);
	}
}

static void pass_on(struct pause *p, struct agent_route *r)
{
	struct passed *passed = kv_calloc(1, sizeof *passed);

	passed->pause = p;
	passed->order.order = ROUTE_ORDER_PAUSE;
	passed->order.done = route_done_cb;
	if (p->command->until_ms != 0) {
		passed->order.until_ms = p->command->until_ms + waited_ms(p);
	}
	p->passed = passed;
	route_command(r->route, &passed->order);
}

static void fail_barred(const struct agent_route *r, const struct kv_err *bar,
			struct kv_err *err)
{
	(void)kv_fail(err, KV_TIMED_OUT,
		      "route %s is paused only at this agent, which may not "
		      "lead it: %.*s. Any leader goes on writing: pause it "
		      "there. This pause counts if this agent may lead later; "
		      "to end it, run here: kvmirror ctl resume %s%s",
		      r->conf.name, suggest_room(230, suggest_options()),
		      bar->text, ROUTE_WORD(r->conf.name), suggest_options());
}

/* Tries to get the pause to a route that leads. False: it is time to answer. */
static bool advance(struct pause *p, struct agent_route *r, struct kv_err *err)
{
	struct kv_err why = {0}, bar = {0};

	if (r == NULL || p->agent->stopping) {
		route_fail_unshared_pause(p->name, "the route is being closed",
					  err);
		return false;
	}
	if (p->agent->p.hooks->command(r, p->command, err)) {
		return false; /* it was cut over meanwhile */
	}
	if (agent_leads(r) && r->route != NULL) {
		pass_on(p, r);
		return true;
	}
	if (agent_seize_lead(r, &why) == KV_CANNOT_LOCK &&
	    is_worth_waiting(p, agent_lead(r))) {
		return true;
	}
	if (agent_check_bar(r, &bar) != KV_OK) {
		fail_barred(r, &bar, err);
	} else if (why.status != KV_OK) {
		route_fail_unshared_pause(
		    p->name, r->route == NULL ? r->error.text : why.text, err);
	}
	return false;
}

static void look(struct sched_timer *timer)
{
	struct pause *p = kv_container_of(timer, struct pause, timer);
	struct agent_route *r = agent_find(p->agent, p->name);

	if (p->passed != NULL && r != NULL && !agent_leads(r)) {
		p->passed->pause = NULL;
		p->passed = NULL;
	}
	if (p->passed != NULL || advance(p, r, &p->command->err)) {
		sched_timer_start(p->agent->p.sched, timer, LOOK_MS);
	} else {
		answer(p);
	}
}

static void save_work(struct worker_job *job)
{
	struct pause *p = kv_container_of(job, struct pause, job);
	struct state *st = agent_state(p->agent);
	struct kv_err *err = &p->command->err;
	struct route_command order = {.order = ROUTE_ORDER_PAUSE,
				      .until_ms = p->command->until_ms};
	struct state_stamp stamp;

	/* The stamp comes first: without a pause, it does no harm. */
	if (state_stamp_load(st, p->name, &stamp, err) != KV_OK) {
		return;
	}
	stamp.unshared_pause = true;
	if (state_stamp_save(st, p->name, &stamp, err) == KV_OK) {
		err->status = route_save_order(st, p->name, &order, p->wall_ms,
					       &p->orders, err);
	}
}

/* An agent that may not lead does not seize, so nothing else would make its
 * lead look at the file again. */
static void note_saved(const struct pause *p)
{
	struct agent_route *r = agent_find(p->agent, p->name);
	struct kv_err bar = {0};

	if (r == NULL) {
		return;
	}
	r->orders = p->orders;
	if (agent_lead(r) != NULL && agent_check_bar(r, &bar) != KV_OK) {
		lead_prefetch(agent_lead(r));
	}
}

/* The exit code is that of a pause which only this agent has, so the text must
 * leave no doubt. */
static void fail_unsaved(const char *name, struct kv_err *err)
{
	if (err->status != KV_BAD_ARGUMENT) {
		(void)kv_wrap(err,
			      "route %s is NOT paused by this command: run it "
			      "at another agent, or stop all agents. This one "
			      "cannot save the pause",
			      name);
	}
}

static void save_done(struct worker_job *job)
{
	struct pause *p = kv_container_of(job, struct pause, job);

	if (p->command->err.status != KV_OK) {
		fail_unsaved(p->name, &p->command->err);
		answer(p);
		return;
	}
	note_saved(p);
	look(&p->timer);
}

static struct pause *new_pause(struct agent_route *r, struct agent_command *c)
{
	size_t n = strlen(r->conf.name) + 1;
	struct pause *p = kv_calloc(1, sizeof *p + n);

	kv_err_clear(&c->err);
	memcpy(p->name, r->conf.name, n);
	p->agent = r->agent;
	p->command = c;
	p->timer.fire = look;
	p->began_ms = sched_now(r->agent->p.sched);
	p->wall_ms = sched_wall(r->agent->p.sched);
	return p;
}

static int submit(struct pause *p, job_fn work, job_fn done, struct kv_err *err)
{
	struct worker *worker = agent_state_worker(p->agent);

	if (worker == NULL) {
		kv_free(p);
		return kv_fail(err, KV_CANCELED, "the agent is shutting down");
	}
	job_submit(worker, &p->job, work, done);
	return KV_OK;
}

int agent_pause(struct agent_route *r, struct agent_command *c,
		struct kv_err *err)
{
	struct pause *p = new_pause(r, c);

	PRE(c->order == ROUTE_ORDER_PAUSE);
	return submit(p, save_work, save_done, err);
}

/* ---- a resume at an agent that may not lead ---- */

static bool has_own_pause(const struct state_stamp *stamp,
			  const struct state_orders *o)
{
	return o->paused_ms != 0 &&
	       (stamp->journal == 0 || stamp->unshared_pause);
}

static void withdraw_work(struct worker_job *job)
{
	struct pause *p = kv_container_of(job, struct pause, job);
	struct state *st = agent_state(p->agent);
	struct kv_err *err = &p->command->err;
	struct route_command order = {.order = ROUTE_ORDER_RESUME};
	struct state_stamp stamp;

	if (state_stamp_load(st, p->name, &stamp, err) != KV_OK ||
	    state_orders_load(st, p->name, &p->orders, err) != KV_OK) {
		return;
	}
	if (!has_own_pause(&stamp, &p->orders)) {
		return;
	}
	/* The next read brings back a pause that the journal has as well. */
	stamp.exact = false;
	if (state_stamp_save(st, p->name, &stamp, err) != KV_OK ||
	    route_save_order(st, p->name, &order, p->wall_ms, &p->orders,
			     err) != KV_OK) {
		return;
	}
	stamp.unshared_pause = false;
	err->status = state_stamp_save(st, p->name, &stamp, err);
}

static void withdraw_done(struct worker_job *job)
{
	struct pause *p = kv_container_of(job, struct pause, job);
	struct kv_err *err = &p->command->err;

	if (err->status == KV_OK) {
		note_saved(p);
		(void)kv_fail(err, p->bar.status,
			      "this agent has no pause of its own left, but "
			      "cannot resume route %s at the others: %.200s",
			      p->name, p->bar.text);
	}
	answer(p);
}

int agent_resume_barred(struct agent_route *r, struct agent_command *c,
			const struct kv_err *bar, struct kv_err *err)
{
	struct pause *p = new_pause(r, c);

	PRE(c->order == ROUTE_ORDER_RESUME && bar->status != KV_OK);
	p->bar = *bar;
	return submit(p, withdraw_work, withdraw_done, err);
}

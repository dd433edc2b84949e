/* agent.c: opens and closes what all routes use: the loop, the worker, the
 * state file. agent_routes.c opens and closes the routes.
 *
 *   agent_open --> state file --> agent_run
 *   agent_stop --> agent_remove for each route
 *              --> after the last one: worker_close --> state_close
 */
#include "agent/process/agent_int.h"
#include "state/summary.h"

#include <signal.h>
#include <unistd.h>

/* So many routes reconcile at once. With values of 1 MB each needs about 50
 * MiB. */
#define RECONCILES_MAX 4

/* ---- the end of the agent ---- */

static void worker_closed_cb(void *ctx)
{
	struct agent *a = ctx;

	a->worker = NULL;
	if (a->state == NULL) {
		return; /* it could not be opened */
	}
	a->state_err.status = state_check_place(a->state, &a->state_err);
	state_close(a->state);
	a->state = NULL;
}

void agent_maybe_finish(struct agent *a)
{
	if (!a->stopping || a->worker_closing || !list_empty(&a->routes) ||
	    !list_empty(&a->closing)) {
		return;
	}
	a->worker_closing = true;
	state_watch_stop(&a->state_watch);
	turns_clear(&a->turns);
	if (a->worker != NULL) {
		worker_close(a->worker, worker_closed_cb, a);
	} else {
		worker_closed_cb(a);
	}
}

/* ---- stop and signals ---- */

static void stop_run(struct sched_task *task)
{
	struct agent *a = kv_container_of(task, struct agent, stop_task);
	struct list *elem;

	a->p.hooks->stop(a);
	sched_timer_stop(&a->share_timer);
	sched_timer_stop(&a->sample_timer);
	while ((elem = list_first(&a->passes)) != NULL ||
	       (elem = list_first(&a->routes)) != NULL) {
		agent_remove(kv_container_of(elem, struct agent_route, link),
			     NULL, NULL);
	}
	agent_maybe_finish(a);
}

void agent_stop(struct agent *a)
{
	if (a->stopping) {
		return;
	}
	a->stopping = true;
	a->stop_task.run = stop_run;
	if (a->p.stopping != NULL) {
		a->p.stopping(a->p.ctx);
	}
	sched_post(a->loop.sched, &a->stop_task);
}

static void log_all(struct agent *a)
{
	struct agent_route *r = NULL;

	while ((r = agent_next(a, r)) != NULL) {
		agent_log_status(r);
	}
}

static void signal_cb(void *ctx, int signum)
{
	struct agent *a = ctx;

	if (signum == SIGUSR1) {
		log_all(a);
	} else if (signum == SIGHUP) {
		if (!a->stopping && a->p.reload_asked != NULL) {
			a->p.reload_asked(a, a->p.ctx);
		}
	} else if (a->signum == 0) {
		LOG_INFO("stopping", LOG_S("signal", strsignal(signum)));
		a->signum = signum;
		agent_stop(a);
	} else {
		/* A second signal: the user does not want to wait. The next
		 * start settles what was not saved. */
		_exit(128 + signum);
	}
}

/* ---- open, run, close ---- */

/* Removes the status that an earlier agent has saved. If that one was killed,
 * `kvmirror status` would show its last phase until this one saves its own. A
 * failure is only logged: a full disk must not keep the agent from starting. */
static void clear_saved_status(struct agent *a)
{
	struct kv_err err = {0};

	if (state_live_forget(a->state, &err) != KV_OK) {
		LOG_DEBUG("status not saved", LOG_S("reason", err.text));
	}
}

/* Tells all routes that the state file is lost, or back. Without it they must
 * not write, as the ledger would not know of it. */
static void state_changed_cb(struct state_watch *w, const struct kv_err *err)
{
	struct agent *a = kv_container_of(w, struct agent, state_watch);
	struct agent_route *r = NULL;

	if (w->is_lost) {
		LOG_ERROR("state file lost", LOG_S("reason", err->text));
	} else {
		LOG_INFO("state file is available again");
	}
	while ((r = agent_next(a, r)) != NULL) {
		if (r->route != NULL && r->started) {
			route_state_changed(r->route, err);
		}
	}
}

/* The job that opens the state file. An old file is brought up to date first,
 * which may take long. */
struct open_job {
	struct worker_job job;
	struct agent *agent;
	int status;
	struct kv_err err;
	struct usage_disk disk;
	bool done;
};

static void open_work(struct worker_job *job)
{
	struct open_job *o = kv_container_of(job, struct open_job, job);
	struct agent *a = o->agent;

	o->status =
	    state_open(a->p.state_path, a->p.state_flags, &a->state, &o->err);
	if (o->status == KV_OK) {
		o->status = agent_load_cuts(a, &o->err);
	}
	if (o->status == KV_OK) {
		o->status = agent_load_journaled(a, &o->err);
	}
	if (o->status == KV_OK && !a->p.idle) {
		clear_saved_status(a);
		if (a->usage.path != NULL) {
			usage_read_disk(a->usage.path, &o->disk);
		}
	}
}

static void open_done(struct worker_job *job)
{
	kv_container_of(job, struct open_job, job)->done = true;
}

/* Opens the state file on the worker, and runs the loop until it is open. */
static int open_state(struct agent *a, struct kv_err *err)
{
	struct open_job o = {.agent = a,
			     .job = {.work = open_work, .done = open_done}};

	worker_submit(a->worker, &o.job);
	while (!o.done) {
		(void)uv_run(&a->loop.uv, UV_RUN_ONCE);
	}
	a->usage.disk = o.disk;
	if (o.status != KV_OK) {
		*err = o.err;
	}
	return o.status;
}

int agent_open(const struct agent_params *p, struct agent **out,
	       struct kv_err *err)
{
	static const int signums[] = {SIGTERM, SIGINT, SIGUSR1, SIGHUP};
	struct agent *a = kv_calloc(1, sizeof(*a));
	int status;

	*out = NULL;
	a->p = *p;
	list_init(&a->routes);
	list_init(&a->closing);
	list_init(&a->passes);
	list_init(&a->cuts);
	list_init(&a->cutovers);
	status = loop_open(&a->loop, err);
	if (status != KV_OK) {
		kv_free(a);
		return status;
	}
	usage_init(&a->usage,
		   (p->state_flags & STATE_MEMORY) != 0 ? NULL : p->state_path,
		   a->loop.sched);
	turns_init(&a->turns, a->loop.sched, RECONCILES_MAX);
	a->worker = worker_open(a->loop.sched, "state");
	if (a->worker == NULL) {
		status = kv_fail(err, KV_NO_MEMORY,
				 "cannot start a thread for the state");
	}
	if (status == KV_OK && p->listen != NULL) {
		status = p->listen(a, p->ctx, err);
	}
	if (status == KV_OK) {
		status = open_state(a, err);
	}
	if (status == KV_OK) {
		a->state_watch =
		    (struct state_watch){.sched = a->loop.sched,
					 .state = a->state,
					 .changed = state_changed_cb};
		state_watch_start(&a->state_watch);
		status = loop_signals(&a->loop, signums,
				      KV_COUNT(signums) - !p->reload, signal_cb,
				      a, err);
	}
	if (status != KV_OK) {
		agent_close(a);
		return status;
	}
	if (p->follow && !a->stopping) {
		a->sample_timer.fire = agent_sample_all;
		agent_sample_all(&a->sample_timer);
	}
	*out = a;
	return KV_OK;
}

struct sched *agent_sched(struct agent *a)
{
	return a->loop.sched;
}

int agent_note_route(struct agent *a, const char *name, struct kv_err *err)
{
	struct state_fingerprint fp = {
	    .name = name, .stores = "", .filters = ""};
	enum state_match match;
	int64_t route;

	PRE((a->p.state_flags & STATE_MEMORY) != 0);
	return state_route_open(a->state, &fp, &route, &match, err);
}

void agent_run(struct agent *a)
{
	loop_run(&a->loop);
}

int agent_signal(const struct agent *a)
{
	return a->signum;
}

bool agent_state_lost(const struct agent *a, struct kv_err *err)
{
	if (a->state_err.status == KV_OK) {
		return false;
	}
	*err = a->state_err;
	return true;
}

void agent_close(struct agent *a)
{
	agent_stop(a);
	loop_run(&a->loop);
	if (a->p.unlisten != NULL) {
		a->p.unlisten(a->p.ctx);
	}
	loop_close(&a->loop);
	POST(a->state == NULL && a->worker == NULL);
	a->p.hooks->closed(a);
	agent_clear_cuts(a);
	key_table_clear(&a->journaled);
	kv_free(a);
}

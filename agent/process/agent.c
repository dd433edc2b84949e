/* agent.c: opens and closes what all routes use: the worker and the state file.
 * agent_routes.c opens and closes the routes.
 *
 *   agent_open --> worker --> agent_load --> state file
 *   agent_stop --> agent_remove for each route
 *              --> after the last one: worker_close --> state_close
 */
#include "agent/process/agent_int.h"
#include "agent/process/cuts/clashes.h"
#include "agent/process/ha/lag_proof.h"
#include "state/summary.h"

#include <signal.h>

#include "agent/context/text/topic.h"
#include "store/base/job.h"

/* So many routes reconcile at once. With values of 1 MB each needs about 50
 * MiB. */
#define RECONCILES_MAX 4
/* The same for each other kind of scan. */
#define SCANS_MAX 4
/* The same where a tree's size is known, and a large one counts as several. */
#define SMALL_SCANS_MAX 64
/* A failover's count reads only one store, and writes no ledger. */
#define COUNTS_MAX 10
/* History checks that read values at once. Each may read eight of 1 MB. */
#define CHECK_PERMITS_MAX 16

/* ---- the end of the agent ---- */

static void worker_closed_cb(void *ctx)
{
	struct agent *a = ctx;

	PRE(a->stopping && a->worker_closing);
	a->worker = NULL;
	deleted_log_free(a->saves.log);
	a->saves.log = NULL;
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
	if (!team_is_empty(a->team)) {
		return;
	}
	a->worker_closing = true;
	state_watch_stop(&a->state_watch);
	turns_clear(&a->turns);
	turns_clear(&a->proofs);
	verify_turns_clear(&a->verifies);
	raisers_clear(&a->raisers);
	turns_clear(&a->previews);
	turns_clear(&a->rejoins);
	turns_clear(&a->comparisons);
	turns_clear(&a->counts);
	turns_clear(&a->forecasts);
	turns_clear(&a->old_stores);
	worker_close(a->worker, worker_closed_cb, a);
}

/* ---- stop and signals ---- */

static void stop_run(struct sched_task *task)
{
	struct agent *a = kv_container_of(task, struct agent, stop_task);
	struct list *elem;

	PRE(a->stopping);
	a->p.hooks->stop(a);
	sched_timer_stop(&a->share_timer);
	sched_timer_stop(&a->sample_timer);
	agent_prune_stop(a);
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
	sched_post(a->p.sched, &a->stop_task);
}

static void log_all(void *ctx)
{
	struct agent *a = ctx;
	struct agent_route *r = NULL;

	while ((r = agent_next(a, r)) != NULL) {
		agent_log_status(r);
	}
}

void agent_take_signal(struct agent *a, int signum)
{
	if (signum == SIGUSR1) {
		topic_log_on_request(log_all, a);
	} else if (signum == SIGHUP) {
		if (!a->stopping && a->p.reload_asked != NULL) {
			a->p.reload_asked(a, a->p.ctx);
		}
	} else if (a->signum == 0) {
		LOG_STEP("stopping", LOG_S("signal", strsignal(signum)));
		a->signum = signum;
		agent_stop(a);
	}
}

/* ---- open and free ---- */

/* Removes the status that an earlier agent has saved. If that one was killed,
 * `kvmirror status` would show its last phase until this one saves its own. A
 * failure is only logged: a full disk must not keep the agent from starting. */
static void clear_saved_status(struct agent *a)
{
	struct kv_err err = {0};

	if (state_live_forget(a->state, a->p.only_route, &err) != KV_OK) {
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
		topic_say("The state file is available again.");
	}
	while ((r = agent_next(a, r)) != NULL) {
		if (r->route != NULL && r->started) {
			route_state_changed(r->route, err);
		}
	}
}

static void load_work(struct worker_job *job)
{
	struct agent_load *load = kv_container_of(job, struct agent_load, job);
	struct agent *a = load->agent;
	struct kv_err *err = &load->err;
	int status =
	    state_open(a->p.state_path, a->p.state_flags, &a->state, err);

	if (status == KV_OK) {
		status = agent_load_cuts(a, err);
	}
	if (status == KV_OK) {
		status = agent_load_journaled(a, err);
	}
	if (status == KV_OK && !a->p.idle) {
		clear_saved_status(a);
		if (a->usage.path != NULL) {
			usage_read_disk(a->usage.path, &a->first_disk);
		}
	}
	err->status = status;
}

static void load_done(struct worker_job *job)
{
	struct agent_load *load = kv_container_of(job, struct agent_load, job);
	struct agent *a = load->agent;

	ERGO(load->err.status == KV_OK, a->state != NULL);
	a->usage.disk = a->first_disk;
	if (load->err.status == KV_OK && !a->stopping) {
		a->state_watch =
		    (struct state_watch){.sched = a->p.sched,
					 .state = a->state,
					 .changed = state_changed_cb};
		state_watch_start(&a->state_watch);
		if (a->p.follow) {
			a->sample_timer.fire = agent_sample_all;
			agent_sample_all(&a->sample_timer);
		}
	}
	load->done(load);
}

void agent_load(struct agent *a, struct agent_load *load)
{
	PRE(a->state == NULL && !a->stopping);
	kv_err_clear(&load->err);
	load->agent = a;
	job_submit(a->worker, &load->job, load_work, load_done);
}

static bool saves_to_default_folder(const struct agent_params *p)
{
	const char *other = p->saves_beside;

	if (p->state_path == NULL || other == NULL) {
		return p->state_path == NULL;
	}
	return slice_starts(
	    slice_str(p->state_path),
	    slice_of(other, (size_t)(strrchr(other, '/') - other) + 1));
}

int agent_open(const struct agent_params *p, struct agent **out,
	       struct kv_err *err)
{
	struct worker *worker = worker_open(p->sched, "state");
	bool has_file = (p->state_flags & STATE_MEMORY) == 0;
	struct agent *a;

	*out = NULL;
	if (worker == NULL) {
		return kv_fail(err, KV_NO_MEMORY,
			       "cannot start a thread for the state");
	}
	a = kv_calloc(1, sizeof *a);
	a->p = *p;
	a->worker = worker;
	if (!p->dry_run) {
		a->saves = (struct replaced_place){
		    .registry = p->registry,
		    .state =
			p->state_path != NULL ? p->state_path : p->saves_beside,
		    .is_in_default_folder = saves_to_default_folder(p)};
	}
	if (a->saves.state != NULL) {
		a->saves.log = deleted_log_new(a->saves.state);
	}
	list_init(&a->routes);
	list_init(&a->closing);
	list_init(&a->passes);
	list_init(&a->cuts);
	list_init(&a->mark_polls);
	list_init(&a->mark_dirs);
	list_init(&a->cutovers);
	list_init(&a->refills);
	list_init(&a->finishes);
	list_init(&a->fitness_logins);
	usage_init(&a->usage, has_file ? p->state_path : NULL, p->sched);
	turns_init(&a->turns, p->sched, RECONCILES_MAX);
	turns_init(&a->proofs, p->sched, LAG_PROOFS_MAX);
	verify_turns_init(&a->verifies, p->sched, SCANS_MAX);
	turns_init(&a->previews, p->sched, SCANS_MAX);
	turns_init(&a->rejoins, p->sched, SCANS_MAX);
	turns_init(&a->comparisons, p->sched, SMALL_SCANS_MAX);
	turns_init(&a->counts, p->sched, COUNTS_MAX);
	turns_init(&a->forecasts, p->sched, SMALL_SCANS_MAX);
	turns_init(&a->old_stores, p->sched, SCANS_MAX);
	permits_init(&a->permits, p->sched, PERMITS_MAX);
	permits_init(&a->check_permits, p->sched, CHECK_PERMITS_MAX);
	*out = a;
	return KV_OK;
}

struct sched *agent_sched(struct agent *a)
{
	return a->p.sched;
}

const struct store_registry *agent_registry(const struct agent *a)
{
	return a->p.registry;
}

const char *agent_saves_beside(const struct agent *a)
{
	return a->saves.state;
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

void agent_free(struct agent *a)
{
	PRE(a->stopping && a->state == NULL && a->worker == NULL);
	a->p.hooks->closed(a);
	agent_clear_cuts(a);
	clashes_free(a->clashes);
	team_free(a->team);
	key_table_clear(&a->journaled);
	key_table_clear(&a->snapshot_days);
	kv_free(a);
}

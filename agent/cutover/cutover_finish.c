/* cutover_finish.c: `cutover --finish`, which ends the way back. It is the last
 * chance to notice a client that still writes to the old store, because the
 * ledger that shows such writes is dropped with ROUTE-back.
 *
 *   agent_finish_cutover: check --> scan the old store
 *   step: check again --> the keeper writes the mark --> `done`
 */
#include <inttypes.h>
#include <stdio.h>

#include "agent/cutover/cutover_keys.h"
#include "agent/cutover/old_store.h"
#include "agent/process/agent_int.h"
#include "store/base/log.h"
#include "store/base/scope.h"
#include "store/base/shell_word.h"

struct finishing {
	struct cutover_finish *request;
	struct agent *agent;
	const struct agent_cut *cut;
	enum { FINISH_LOOK, FINISH_SWITCH } stage;
	struct sched_task step;
	/* Never canceled: both requests are answered when the agent stops. */
	struct scope scope;
	struct scope_work waiting;
	struct old_store_look look;
	struct primary_ask ask;
};

/* ---- what may be in the way ---- */

static int check_direction(struct agent *a, const char *name,
			   struct kv_err *err)
{
	const struct agent_cut *cut = agent_find_cut(a, name);
	const struct cutover_status *st = cutover_status(a, name);

	if (cut == NULL || cut->row.back) {
		return kv_fail(err, KV_KEY_MODIFIED,
			       "route %s was not cut over: there is nothing to "
			       "finish",
			       name);
	}
	if (st != NULL && st->end == CUTOVER_RUNS) {
		return kv_fail(err, KV_KEY_MODIFIED,
			       "route %s is being switched back; cancel that "
			       "first: kvmirror ctl cancel %s",
			       name, ROUTE_WORD(name));
	}
	return KV_OK;
}

static int check_old_store(const struct cutover_finish *f, struct kv_err *err)
{
	char keys[KV_ERR_TEXT_MAX];
	uint64_t n = f->old.changed.n;

	if (f->old.unchecked[0] != '\0') {
		return kv_fail(
		    err, KV_KEY_MODIFIED,
		    "not finished: the old store could not be checked "
		    "for writes by other clients (%.250s). Try again "
		    "when it answers, or give it up with "
		    "--accept-differences",
		    f->old.unchecked);
	}
	if (n > 0) {
		return kv_fail(
		    err, KV_KEY_MODIFIED,
		    "not finished: other clients have changed %" PRIu64
		    " key%s at the old store since the cutover (%s%.200s), and "
		    "the new store lacks these changes. Move those clients, "
		    "copy what you need, and finish with --accept-differences",
		    n, n == 1 ? "" : "s", n > 3 ? "such as " : "",
		    cutover_name_keys(&f->old.changed, keys, sizeof keys));
	}
	return KV_OK;
}

/* Why there is no way back that could check the old store. */
static const char *why_unchecked(const struct agent_route *r,
				 const struct state_cut *row)
{
	if (row->finished_ms != 0) {
		return "the cutover was already finished";
	}
	if (row->waiting) {
		return "it has not rejoined since the failover";
	}
	if (r->conf.ha_ttl_ms != 0) {
		return "this agent cannot lead the reverse route";
	}
	return "the reverse route cannot be opened";
}

/* ---- the stages ---- */

static void looked_cb(struct old_store_look *look)
{
	(void)scope_end(
	    &kv_container_of(look, struct finishing, look)->waiting);
}

/* False: there is no way back to ask. */
static bool begin_look(struct finishing *x, struct agent_route *r)
{
	struct old_store_status *old = &x->request->old;

	x->stage = FINISH_LOOK;
	x->look = (struct old_store_look){.result = old, .done = looked_cb};
	if (!old_store_look(r, &x->look)) {
		(void)snprintf(old->unchecked, sizeof old->unchecked, "%s",
			       why_unchecked(r, &x->cut->row));
		return false;
	}
	scope_begin(&x->scope, &x->waiting, NULL, NULL);
	return true;
}

static void switched_cb(struct primary_ask *q)
{
	(void)scope_end(&kv_container_of(q, struct finishing, ask)->waiting);
}

/* Has the keeper write the mark, unless something is in the way. */
static int begin_switch(struct finishing *x, struct kv_err *err)
{
	const struct state_cut *row = &x->cut->row;
	int status = check_direction(x->agent, x->cut->name, err);

	if (status == KV_OK && !x->request->accept &&
	    state_cut_runs_back(row)) {
		status = check_old_store(x->request, err);
	}
	if (status != KV_OK) {
		return status;
	}
	x->stage = FINISH_SWITCH;
	x->ask = (struct primary_ask){.what = PRIMARY_SWITCH,
				      .side = MARK_TARGET,
				      .mark = {.way = MARK_FINISHED,
					       .time_ms = row->cut_ms,
					       .index = row->source_index},
				      .command = "cutover --finish",
				      .done = switched_cb};
	status = primary_ask(x->agent, x->cut->name, &x->ask, err);
	if (status == KV_OK) {
		scope_begin(&x->scope, &x->waiting, NULL, NULL);
	}
	return status;
}

static void end(struct finishing *x)
{
	struct cutover_finish *f = x->request;
	struct cutover_keys changed = f->old.changed; /* `done` may free f */

	PRE(scope_is_empty(&x->scope) && !sched_posted(&x->step));
	if (f->err.status == KV_OK) {
		LOG_INFO("cutover finished, the reverse route is removed",
			 LOG_S("route", x->cut->name),
			 LOG_U("changed_at_old_store", f->old.changed.n),
			 LOG_S("unchecked", f->old.unchecked));
	}
	kv_free(x);
	f->done(f);
	cutover_clear_keys(&changed);
}

static void step(struct sched_task *task)
{
	struct finishing *x = kv_container_of(task, struct finishing, step);
	struct kv_err *err = &x->request->err;

	if (x->stage == FINISH_SWITCH) {
		*err = x->ask.err;
		end(x);
	} else if (begin_switch(x, err) != KV_OK) {
		end(x);
	}
}

int agent_finish_cutover(struct agent_route *r, struct cutover_finish *f,
			 struct kv_err *err)
{
	struct agent_route *back = agent_way_back(r);
	struct finishing *x;
	int status = check_direction(r->agent, r->conf.name, err);

	if (status != KV_OK) {
		return status;
	}
	if (back != NULL && f->waited_ms < CUTOVER_LEAD_MS &&
	    agent_take_lead(back, false, err) == KV_CANNOT_LOCK) {
		return KV_CANNOT_LOCK;
	}
	kv_err_clear(err);
	x = kv_calloc(1, sizeof *x);
	x->request = f;
	x->agent = r->agent;
	x->cut = agent_find_cut(r->agent, r->conf.name);
	x->step.run = step;
	scope_init(&x->scope, agent_sched(r->agent), &x->step);
	status = begin_look(x, r) ? KV_OK : begin_switch(x, err);
	if (status != KV_OK) {
		kv_free(x);
	}
	return status;
}

/* cutover_finish.c: `cutover --finish`, which ends the way back. It is the last
 * chance to notice a client that still writes to the old store, because the
 * ledger that shows such writes is dropped with ROUTE-back. */
#include <inttypes.h>
#include <stdio.h>

#include "agent/cutover/cutover_int.h"
#include "agent/cutover/old_store.h"
#include "store/base/log.h"
#include "store/base/shell_word.h"

static void end(struct cutover_finish *f)
{
	struct cutover_keys changed = f->old.changed; /* `done` may free f */

	f->done(f);
	cutover_clear_keys(&changed);
}

static void finished_cb(struct primary_ask *q)
{
	struct cutover_finish *f =
	    kv_container_of(q, struct cutover_finish, ask);

	f->err = q->err;
	if (q->err.status == KV_OK) {
		LOG_INFO("cutover finished, the reverse route is removed",
			 LOG_S("route", f->name),
			 LOG_U("changed_at_old_store", f->old.changed.n),
			 LOG_S("unchecked", f->old.unchecked));
	}
	end(f);
}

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
			       name, SHELL_WORD(name));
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

/* Has the keeper write the mark, unless something is in the way. */
static int finish(struct cutover_finish *f, struct kv_err *err)
{
	const struct state_cut *row =
	    &agent_find_record(f->agent, f->name)->row;
	int status = check_direction(f->agent, f->name, err);

	if (status == KV_OK && !f->accept && state_cut_runs_back(row)) {
		status = check_old_store(f, err);
	}
	if (status != KV_OK) {
		return status;
	}
	f->ask = (struct primary_ask){.what = PRIMARY_SWITCH,
				      .side = MARK_TARGET,
				      .mark = {.way = MARK_FINISHED,
					       .time_ms = row->cut_ms,
					       .index = row->source_index},
				      .command = "cutover --finish",
				      .done = finished_cb};
	return primary_ask(f->agent, f->name, &f->ask, err);
}

static void looked_cb(struct cutover_finish *f)
{
	if (finish(f, &f->err) != KV_OK) {
		end(f);
	}
}

int agent_finish_cutover(struct agent_route *r, struct cutover_finish *f,
			 struct kv_err *err)
{
	const struct agent_cut *cut = agent_find_cut(r->agent, r->conf.name);
	int status = check_direction(r->agent, r->conf.name, err);

	if (status != KV_OK) {
		return status;
	}
	if (agent_way_back(r) != NULL && f->waited_ms < CUTOVER_LEAD_MS &&
	    agent_take_lead(agent_way_back(r), false, err) == KV_CANNOT_LOCK) {
		return KV_CANNOT_LOCK;
	}
	kv_err_clear(err);
	f->agent = r->agent;
	f->name = cut->name;
	f->looked = looked_cb;
	if (old_store_look(r, f)) {
		return KV_OK;
	}
	(void)snprintf(
	    f->old.unchecked, sizeof f->old.unchecked, "%s",
	    cut->row.finished_ms != 0 ? "the cutover was already finished"
	    : cut->row.waiting	      ? "it has not rejoined since the failover"
	    : r->conf.ha_ttl_ms != 0
		? "this agent cannot lead the reverse route"
		: "the reverse route cannot be opened");
	return finish(f, err);
}

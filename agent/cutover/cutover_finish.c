/* cutover_finish.c: `cutover --finish`, which ends the way back. It is the last
 * chance to notice a client that still writes to the old store, because the
 * ledger that shows such writes is dropped with ROUTE-back. And the old store
 * must not be given up while it may have the only copy.
 *
 *   read the marks --> scan the old store --> count the primary's keys
 *                  --> the keeper writes the mark --> `done`
 */
#include <inttypes.h>
#include <stdio.h>

#include "agent/context/text/topic.h"
#include "agent/cutover/cutover_advice.h"
#include "agent/cutover/cutover_int.h"
#include "agent/cutover/key_count.h"
#include "agent/cutover/old_store.h"
#include "conf/suggest.h"
#include "store/base/log.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/shown.h"

enum finish_stage {
	FINISH_MARKS,
	FINISH_OLD_STORE,
	FINISH_PRIMARY,
	FINISH_SWITCH,
	FINISH_OVER
};

struct finishing {
	struct list link; /* in agent.finishes */
	struct cutover_finish *request;
	struct agent *agent;
	const struct agent_cut *cut;
	uint64_t began_ms; /* wall clock */
	char *options;	   /* for the commands that it suggests to its client */
	enum finish_stage stage;
	struct sched_task step;
	/* Canceled when the agent stops. The keeper and the old store's watch
	 * then answer by themselves. */
	struct scope scope;
	struct scope_work waiting;
	struct old_store_look look;
	uint64_t enough; /* see enough_keys */
	struct key_count count;
	struct keeper_ask ask;
};

/* ---- what may be in the way ---- */

static int check_direction(struct agent *a, const char *name,
			   struct kv_err *err)
{
	const struct agent_cut *cut = agent_find_cut(a, name);
	const struct cutover_status *st = cutover_status(a, name);

	if (agent_check_frozen(a, name, err) != KV_OK) {
		return err->status;
	}
	if (agent_is_way_back(a, name)) {
		return cutover_refuse_way_back(a, name, "cutover", "--finish",
					       err);
	}
	if (cut == NULL || cut->row.back) {
		return cutover_refuse(a, name,
				      "was not cut over, or has switched back, "
				      "so there is nothing to finish",
				      err);
	}
	if (st != NULL && st->end == CUTOVER_RUNS) {
		return kv_fail(err, KV_REFUSED,
			       "route %s is busy with the command '%s'; wait "
			       "for it, or run kvmirror ctl cancel %s%s",
			       name, cutover_kind_name(st->order.kind),
			       ROUTE_WORD(name), suggest_options());
	}
	return KV_OK;
}

/* The status of ROUTE-back; all zeros if there is none. */
static struct route_status way_back_status(const struct finishing *x)
{
	const struct agent_route *back = agent_find(x->agent, x->cut->back);
	struct route_status st = {0};

	if (back != NULL && state_cut_runs_back(&x->cut->row)) {
		agent_status(back, &st);
	}
	return st;
}

static int refuse_silent_primary(const struct finishing *x,
				 const struct kv_err *why, struct kv_err *err)
{
	return kv_fail(
	    err, KV_REFUSED,
	    "not finished: the primary cannot be read (%.*s), so the old "
	    "store may have the only copy. Try again when it answers; if it is "
	    "dead, run kvmirror failover %s --back%s%s",
	    suggest_room(230, x->options), why->text, ROUTE_WORD(x->cut->name),
	    state_cut_runs_back(&x->cut->row) ? "" : " --force", x->options);
}

/* No release can end the hold while the old store is dead. */
static int check_hold(const struct finishing *x, struct kv_err *err)
{
	const struct cutover_finish *f = x->request;
	bool gives_up_dead_store = f->accept && f->old.unchecked[0] != '\0';

	if (way_back_status(x).held == NULL || gives_up_dead_store) {
		return KV_OK;
	}
	return kv_fail(err, KV_REFUSED,
		       "not finished: route %s is HELD, so the old store may "
		       "have the only copy of some keys; `kvmirror status%s` "
		       "shows why, and how to release it. If the primary has "
		       "lost its data, run kvmirror failover %s --back%s",
		       x->cut->back, x->options, ROUTE_WORD(x->cut->name),
		       x->options);
}

/* So many keys show that the primary was not wiped. ROUTE-back may not have
 * noticed that yet. */
static uint64_t enough_keys(const struct finishing *x)
{
	struct route_status back = way_back_status(x);
	uint64_t by_clients = KV_MIN(back.foreign, x->request->old.changed.n);
	/* Without its old ledger, the way back takes copies for foreign keys.
	 */
	uint64_t half = (back.keys + back.foreign - by_clients + 1) / 2;

	/* Until it has compared both stores, it may know of no key at all. */
	return back.seeded ? half : KV_MAX(half, (uint64_t)1);
}

static int check_primary(const struct finishing *x, struct kv_err *err)
{
	uint64_t n = x->count.keys;

	if (x->count.err.status != KV_OK) {
		return refuse_silent_primary(x, &x->count.err, err);
	}
	if (n >= x->enough || x->request->accept) {
		return KV_OK;
	}
	return kv_fail(
	    err, KV_REFUSED,
	    "not finished: the primary has %" PRIu64
	    " %s, and seems to have been wiped, so the old store may have the "
	    "only copy. To make it primary again, run kvmirror failover %s "
	    "--back --force%s. To finish anyway, add --accept-differences",
	    n, plural(n, "key", "keys"), ROUTE_WORD(x->cut->name), x->options);
}

static int check_old_store(const struct cutover_finish *f, struct kv_err *err)
{
	char keys[KV_ERR_TEXT_MAX];
	uint64_t n = f->old.changed.n;

	if (f->old.unchecked[0] != '\0') {
		return kv_fail(
		    err, KV_REFUSED,
		    "not finished: the old store could not be checked "
		    "for writes by other clients (%.250s). Try again "
		    "when it answers, or give it up with "
		    "--accept-differences",
		    f->old.unchecked);
	}
	if (n > 0) {
		return kv_fail(
		    err, KV_REFUSED,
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

static void answered_cb(struct keeper_ask *q)
{
	(void)scope_end(&kv_container_of(q, struct finishing, ask)->waiting);
}

static void ask_keeper(struct finishing *x)
{
	x->ask.side = MARK_TARGET;
	x->ask.done = answered_cb;
	if (keeper_ask(x->agent, x->cut->name, &x->ask, &x->ask.err) == KV_OK) {
		scope_begin(&x->scope, &x->waiting, NULL, NULL);
	}
}

/* The keeper follows a switch that this agent has missed. */
static void begin_marks(struct finishing *x, struct agent_route *r KV_UNUSED)
{
	x->ask = (struct keeper_ask){.what = PRIMARY_LOOK};
	ask_keeper(x);
}

static int check_marks(const struct finishing *x, struct kv_err *err)
{
	if (x->ask.err.status == KV_REFUSED) {
		*err = x->ask.err; /* the keeper's refusal says what to do */
		return err->status;
	}
	if (x->ask.err.status != KV_OK) {
		return refuse_silent_primary(x, &x->ask.err, err);
	}
	return KV_OK;
}

static void looked_cb(struct old_store_look *look)
{
	(void)scope_end(
	    &kv_container_of(look, struct finishing, look)->waiting);
}

static void begin_old_store(struct finishing *x, struct agent_route *r)
{
	struct old_store_status *old = &x->request->old;

	x->look = (struct old_store_look){.result = old, .done = looked_cb};
	if (old_store_look(r, &x->look)) {
		scope_begin(&x->scope, &x->waiting, NULL, NULL);
	} else {
		(void)snprintf(old->unchecked, sizeof old->unchecked, "%s",
			       why_unchecked(r, &x->cut->row));
	}
}

/* This comes last, as the scan of the old store may take long. */
static void begin_primary(struct finishing *x, struct agent_route *r)
{
	x->enough = enough_keys(x);
	key_count_begin(&x->count, r, x->enough, &x->scope);
}

static int check_stores(const struct finishing *x, struct kv_err *err)
{
	if (check_hold(x, err) != KV_OK || check_primary(x, err) != KV_OK) {
		return err->status;
	}
	if (x->request->accept || !state_cut_runs_back(&x->cut->row)) {
		return KV_OK;
	}
	return check_old_store(x->request, err);
}

/* The mark moves no writers. So it has the lowest generation that replaces the
 * present one, and does not outrank a switch back that cannot be read now. */
static void begin_switch(struct finishing *x, struct agent_route *r KV_UNUSED)
{
	const struct state_cut *row = &x->cut->row;

	x->ask = (struct keeper_ask){.what = PRIMARY_SWITCH,
				     .mark = {.way = MARK_FINISHED,
					      .generation = row->generation + 1,
					      .time_ms = row->cut_ms,
					      .index = row->source_index},
				     .command = "cutover --finish"};
	ask_keeper(x);
}

static int check_switch(const struct finishing *x, struct kv_err *err)
{
	*err = x->ask.err;
	if (err->status != KV_OK && x->ask.unsure) {
		err->status = KV_UNKNOWN_OUTCOME;
	}
	return err->status;
}

static const struct {
	void (*begin)(struct finishing *x, struct agent_route *r);
	int (*check)(const struct finishing *x,
		     struct kv_err *err); /* or NULL */
} stages[] = {
    [FINISH_MARKS] = {begin_marks, check_marks},
    [FINISH_OLD_STORE] = {begin_old_store, NULL},
    [FINISH_PRIMARY] = {begin_primary, check_stores},
    [FINISH_SWITCH] = {begin_switch, check_switch},
};

/* ---- the step ---- */

/* The work of the stage has ended. Until the switch, anything may have happened
 * to the route meanwhile. */
static int check_stage(const struct finishing *x, struct kv_err *err)
{
	const char *name = x->cut->name;

	if (x->stage != FINISH_SWITCH) {
		if (x->scope.canceled) {
			return kv_fail(err, KV_CANCELED,
				       "the agent is shutting down");
		}
		if (agent_find(x->agent, name) == NULL) {
			return kv_fail(err, KV_REFUSED,
				       "route %s no longer exists", name);
		}
		if (check_direction(x->agent, name, err) != KV_OK) {
			return err->status;
		}
	}
	return stages[x->stage].check == NULL ? KV_OK
					      : stages[x->stage].check(x, err);
}

static void end(struct finishing *x)
{
	struct cutover_finish *f = x->request;
	struct cutover_keys changed = f->old.changed; /* `done` may free f */

	PRE(scope_is_empty(&x->scope));
	if (f->err.status == KV_OK && !f->dry_run) {
		LOG_INFO("cutover finished, the reverse route is removed",
			 LOG_S("route", x->cut->name),
			 LOG_U("changed_at_old_store", f->old.changed.n),
			 LOG_S("unchecked", f->old.unchecked));
		topic_say("%s: the cutover is finished.", x->cut->name);
	}
	sched_unpost(&x->step);
	list_remove(&x->link);
	agent_announce(x->agent, x->cut->name);
	kv_free(x->options);
	kv_free(x);
	f->done(f);
	cutover_clear_keys(&changed);
}

static void step(struct sched_task *task)
{
	struct finishing *x = kv_container_of(task, struct finishing, step);
	enum finish_stage stop =
	    x->request->dry_run ? FINISH_SWITCH : FINISH_OVER;

	while (scope_is_empty(&x->scope)) {
		if (check_stage(x, &x->request->err) != KV_OK ||
		    x->stage + 1 == stop) {
			end(x);
			return;
		}
		x->stage++;
		stages[x->stage].begin(x, agent_find(x->agent, x->cut->name));
	}
}

void finish_stop_all(struct agent *a)
{
	for (struct list *l = a->finishes.next; l != &a->finishes;
	     l = l->next) {
		scope_cancel(
		    &kv_container_of(l, struct finishing, link)->scope);
	}
}

struct agent_switch finish_find(struct agent *a, const char *name)
{
	struct agent_switch found = {0};

	for (struct list *l = a->finishes.next;
	     l != &a->finishes && !found.is_announced; l = l->next) {
		const struct finishing *x =
		    kv_container_of(l, struct finishing, link);

		if (strcmp(x->cut->name, name) == 0) {
			found = (struct agent_switch){.command = "finish",
						      .since_ms = x->began_ms,
						      .is_announced =
							  !x->request->dry_run};
		}
	}
	return found;
}

int agent_finish_cutover(struct agent_route *r, struct cutover_finish *f,
			 struct kv_err *err)
{
	struct agent_route *back = agent_way_back(r);
	struct agent *a = r->agent;
	struct finishing *x;
	int status = check_direction(a, r->conf.name, err);

	if (status != KV_OK) {
		return status;
	}
	if (a->stopping) {
		return kv_fail(err, KV_CANCELED, "the agent is shutting down");
	}
	if (back != NULL && f->waited_ms < CUTOVER_LEAD_MS) {
		status = agent_ask_for_lead(back, false, err);
	}
	if (status == KV_CANNOT_LOCK || status == KV_REFUSED) {
		return status;
	}
	kv_err_clear(err);
	x = kv_calloc(1, sizeof *x);
	list_init(&x->link);
	list_push_back(&a->finishes, &x->link);
	x->request = f;
	x->options = kv_strdup(suggest_switch_options());
	x->agent = a;
	x->cut = agent_find_cut(a, r->conf.name);
	x->began_ms = sched_wall(agent_sched(a));
	x->step.run = step;
	scope_init(&x->scope, agent_sched(a), &x->step);
	agent_announce(a, r->conf.name);
	stages[FINISH_MARKS].begin(x, r);
	POST(!scope_is_empty(&x->scope));
	return KV_OK;
}

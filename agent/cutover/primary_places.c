/* primary_places.c: carries out a switch whose mark is written.
 *
 *   SAVE    The state file records the switch, and which ledger is obsolete.
 *   PLACES  ROUTE and ROUTE-back are closed, reopened as the record says, and
 *           started. Then the obsolete ledger is dropped.
 */
#include "agent/cutover/primary_int.h"
#include "store/base/log.h"
#include "store/base/point.h"

static struct keeper *keeper_of(struct agent_job *job)
{
	return kv_container_of(job, struct keeper, job);
}

/* If another process has locked the state file, the job is skipped. */
static void run_job(struct keeper *k,
		    void (*work)(struct agent_job *job, struct state *st),
		    void (*done)(struct agent_job *job))
{
	kv_err_clear(&k->err);
	k->job.work = work;
	k->job.done = done;
	if ((k->agent->p.state_flags & STATE_READ) != 0) {
		done(&k->job);
	} else if (!agent_state_job(k->agent, &k->job)) {
		keeper_end(k, &k->err);
	}
}

/* Sets k->next to the record after the switch; see keeper_take. */
static void plan(struct keeper *k, enum mark_side side, const struct mark *mark)
{
	const struct state_cut *was = &k->cut->row;
	struct state_cut *next = &k->next;
	uint64_t wall = sched_wall(agent_sched(k->agent));

	*next = (struct state_cut){.name = k->cut->name, .discard = ""};
	if (mark != NULL) {
		next->generation = mark->generation;
		next->back = side == MARK_SOURCE;
		next->waiting = mark->way == MARK_WAITING;
		next->cut_ms = next->back && !next->waiting
				   ? 0
				   : KV_MAX(mark->time_ms, (uint64_t)1);
		next->finished_ms =
		    !next->back && mark->way == MARK_FINISHED ? wall : 0;
		next->source_index = mark->index;
		next->stores = k->stores;
	}
	/* A failover drops the deletes that wait, with the whole ledger. */
	if (state_cut_runs_back(was) && !state_cut_runs_back(next)) {
		next->discard = k->cut->back;
	} else if (was->cut_ms == 0 && next->waiting) {
		next->discard = k->cut->name;
	}
}

/* Saves the order to reconcile, if k->next needs one. */
static void save_order(struct keeper *k, struct state *st)
{
	const char *runs = k->next.cut_ms == 0 ? k->cut->name : k->cut->back;
	struct route_command order = {.order = ROUTE_ORDER_RECONCILE};
	struct state_orders orders;

	if (k->reconcile_ms != 0) {
		k->err.status = route_save_order(
		    st, runs, &order, k->reconcile_ms, &orders, &k->err);
	}
}

static void prepare_work(struct agent_job *job, struct state *st)
{
	struct keeper *k = keeper_of(job);

	POINT("cutover.switch");
	save_order(k, st);
	if (k->err.status == KV_OK) {
		k->err.status =
		    state_cut_discard(st, k->cut->name, "", NULL, &k->err);
	}
}

void keeper_prepare(struct keeper *k, void (*done)(struct agent_job *job))
{
	struct primary_ask *q = k->ask;

	k->reconcile_ms = 0;
	if (q->what == PRIMARY_PLEDGE) {
		/* Another keeper will save the record. */
		plan(k, q->side, &q->mark);
		q->record = k->next;
		q->record.stores = NULL; /* freed when this round ends */
		k->reconcile_ms = q->reconciles && k->conf.ha_ttl_ms == 0
				      ? q->mark.time_ms
				      : 0;
	}
	if (q->decided) { /* its PLEDGE has done this */
		kv_err_clear(&k->err);
		done(&k->job);
	} else {
		run_job(k, prepare_work, done);
	}
}

/* ---- PLACES ---- */

static void drop_work(struct agent_job *job, struct state *st)
{
	struct keeper *k = keeper_of(job);

	if (k->next.discard[0] != '\0' &&
	    (state_cut_discard(st, k->cut->name, "", k->next.discard,
			       &k->err) != KV_OK ||
	     state_cut_sweep(st, &k->err) != KV_OK)) {
		LOG_DEBUG("a ledger will be removed at the next start",
			  LOG_S("route", k->next.discard),
			  LOG_S("reason", k->err.text));
	}
}

void keeper_drop_back(struct keeper *k, void (*done)(struct agent_job *job))
{
	k->next.discard = k->cut->back;
	run_job(k, drop_work, done);
}

static void drop_done(struct agent_job *job)
{
	keeper_end(keeper_of(job), &(struct kv_err){0});
}

static void closed_cb(void *ctx)
{
	struct keeper *k = ctx;
	const char *names[] = {k->cut->name, k->cut->back};

	if (--k->closing > 0) {
		return;
	}
	for (size_t i = 0; !k->agent->stopping && i < KV_COUNT(names); i++) {
		struct agent_route *r = agent_find(k->agent, names[i]);

		if (r != NULL) {
			agent_start(r);
		}
	}
	run_job(k, drop_work, drop_done);
}

static void close_route(struct keeper *k, struct agent_route *r)
{
	if (r != NULL) {
		k->closing++;
		agent_remove(r, closed_cb, k);
	}
}

/* `conf` may be empty. NULL: it is, or the route cannot be opened. */
static struct agent_route *add_route(struct keeper *k, struct conf_route *conf)
{
	struct agent_route *r = NULL;
	struct kv_err err = {0};

	if (conf->name != NULL &&
	    agent_add(k->agent, conf, &r, &err) != KV_OK) {
		LOG_ERROR("route cannot be opened; restart the agent",
			  LOG_S("route", k->cut->name),
			  LOG_S("reason", err.text));
	}
	return r;
}

static void change_places(struct keeper *k)
{
	struct agent *a = k->agent;
	struct agent_cut *cut = k->cut;
	/* A reload may have taken the route out of the file meanwhile. */
	struct agent_route *r = agent_find(a, cut->name);
	bool ran_back = state_cut_runs_back(&cut->row);
	bool runs_back = state_cut_runs_back(&k->next);
	/* A route that runs on is reopened too, so that it reads its orders. */
	bool moves = r != NULL &&
		     (!r->cut || k->next.cut_ms == 0 || ran_back != runs_back);
	/* With `ha`: --forget, the only switch that makes no new ledger. */
	bool is_stale = k->conf.ha_ttl_ms != 0 && cut->row.cut_ms != 0 &&
			k->next.cut_ms == 0 && k->next.source_index == 0;
	struct conf_route confs[2] = {{0}, {0}};
	unsigned rank = r == NULL ? 0 : r->rank;

	if (moves) {
		conf_route_copy(&r->conf, &confs[0]);
	}
	if (moves && runs_back) {
		conf_route_reverse(&r->conf, &confs[1]);
	}
	if (k->next.cut_ms == 0 && cut->row.cut_ms != 0) {
		confs[0].cut = CONF_CUT_NO;
	}
	kv_free((char *)cut->row.stores);
	cut->row = k->next;
	cut->row.discard = "";
	cut->row.with = NULL;
	cut->row.stores =
	    k->next.stores == NULL ? NULL : kv_strdup(k->next.stores);
	cut->forgotten = false;
	agent_update_records(a);
	k->closing = 1;
	if (moves) {
		close_route(k, r);
		close_route(k, ran_back ? agent_find(a, cut->back) : NULL);
	}
	r = add_route(k, &confs[0]);
	if (r != NULL) {
		agent_rank(r, rank);
		r->reconciles = is_stale;
	}
	(void)add_route(k, &confs[1]);
	closed_cb(k);
}

/* ---- SAVE ---- */

static void save_work(struct agent_job *job, struct state *st)
{
	struct keeper *k = keeper_of(job);

	save_order(k, st);
	if (k->err.status == KV_OK) {
		k->err.status = state_cut_save(st, &k->next, NULL, &k->err);
	}
	POINT("cutover.switched");
}

static void save_done(struct agent_job *job)
{
	struct keeper *k = keeper_of(job);

	if (k->agent->stopping || (k->err.status != KV_OK && !k->marked)) {
		keeper_end(k, &k->err);
		return;
	}
	if (k->err.status != KV_OK) {
		LOG_WARN("the switch is recorded only in the primary mark",
			 LOG_S("route", k->cut->name),
			 LOG_S("reason", k->err.text));
	}
	change_places(k);
}

void keeper_take(struct keeper *k, enum mark_side side, const struct mark *mark)
{
	const struct primary_ask *q = k->ask;
	bool runs;

	plan(k, side, mark);
	k->next.with = q == NULL ? NULL : q->with;
	k->marked = k->marked || (q != NULL && q->decided);
	k->undecided = false;
	/* After a switch that was made elsewhere, or is forgotten, the ledger
	 * of the route that runs may be of any age. With `ha`, the journal has
	 * the ledger and its orders; but see change_places. */
	runs = k->next.cut_ms == 0 || state_cut_runs_back(&k->next);
	k->reconcile_ms =
	    runs && k->conf.ha_ttl_ms == 0 && (q == NULL || q->reconciles)
		? sched_wall(agent_sched(k->agent))
		: 0;
	run_job(k, save_work, save_done);
}

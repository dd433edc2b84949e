/* keeper_places.c: what a switch does to the state file and to the routes.
 *
 *   PREPARE  Before the switch: the ledger that the cutover has made is kept.
 *   SAVE     The state file records the switch, and which ledger is obsolete.
 *   CLOSE    ROUTE and ROUTE-back are closed, and reopened as the cut row says.
 *   START    They are started. Then the obsolete ledger is dropped.
 */
#include "agent/cutover/keeper/keeper_int.h"
#include "agent/route/identity/fingerprint.h"
#include "agent/rules/switch/doubt.h"
#include "state/commit.h"
#include "state/record/records.h"
#include "store/base/log.h"
#include "store/base/point.h"

static void job_done(void *ctx)
{
	(void)ctx; /* its result is in k->err */
}

/* If another process has locked the state file, the job is skipped. */
static void run_job(struct keeper *k, void (*work)(void *k))
{
	PRE(!k->agent->worker_closing);
	kv_err_clear(&k->err);
	if ((k->agent->p.state_flags & STATE_READ) == 0) {
		scope_submit(&k->scope, &k->job, k->agent->worker, work,
			     job_done, k);
	}
}

/* ---- the cut row after the switch ---- */

static struct state_cut cut_row_of(const struct keeper *k, enum mark_side side,
				   const struct mark *mark)
{
	struct state_cut cut_row = {.name = k->cut->name, .discard = ""};

	if (mark == NULL) {
		return cut_row;
	}
	PRE(mark->way != MARK_PENDING);
	cut_row.generation = mark->generation;
	cut_row.stores = k->stores.fingerprint;
	if (mark->way == MARK_FORGOTTEN) {
		POST(state_cut_is_forgotten(&cut_row));
		return cut_row;
	}
	cut_row.back = side == MARK_SOURCE;
	cut_row.waiting = mark->way == MARK_WAITING;
	cut_row.source_index = mark->index;
	if (!cut_row.back || cut_row.waiting) {
		cut_row.cut_ms = KV_MAX(mark->time_ms, (uint64_t)1);
	}
	if (!cut_row.back && mark->way == MARK_FINISHED) {
		cut_row.finished_ms = sched_wall(agent_sched(k->agent));
	}
	return cut_row;
}

static void plan_cut_row(struct keeper *k, enum mark_side side,
			 const struct mark *mark)
{
	const struct state_cut *was = &k->cut->row;
	struct state_cut *next = &k->next.cut_row;

	*next = cut_row_of(k, side, mark);
	/* ROUTE keeps its ledger, because any failover may be a drill. After
	 * --forget, only the ledger shows what the source has deleted or lost.
	 */
	if (state_cut_runs_back(was) && !state_cut_runs_back(next)) {
		next->discard = k->cut->back;
	}
}

static bool has_brought_pause(const struct keeper *k)
{
	const struct agent_route *r =
	    agent_find_running(k->agent, k->cut->name);

	return r != NULL && agent_lead(r) != NULL &&
	       lead_has_brought_pause(agent_lead(r));
}

/* Has this state run --forget, or did it know the switch that the new one ends?
 * A new agent also finds marks and notices, but they may be of any age. */
static bool witnesses_choice(const struct keeper *k)
{
	const struct state_cut *was = &k->cut->row;

	if (k->ask != NULL) {
		return k->ask->what == PRIMARY_FORGET;
	}
	if (state_cut_runs_back(was) && state_cut_runs_back(&k->next.cut_row)) {
		return false;
	}
	return was->cut_ms != 0;
}

void keeper_plan_switch(struct keeper *k, enum mark_side side,
			const struct mark *mark)
{
	const struct keeper_ask *q = k->ask;
	struct keeper_switch *next = &k->next;
	bool runs;

	plan_cut_row(k, side, mark);
	next->former = NULL;
	if (q != NULL) {
		next->cut_row.with = q->with;
		next->marked = next->marked || q->decided;
	}
	k->group.undecided = false;
	k->has_switched = k->has_switched || q != NULL;
	k->again = true; /* the other store needs its notice */
	/* After a switch that was made elsewhere, or is forgotten, the ledger
	 * of the route that runs may be of any age. With `ha`, the journal has
	 * the ledger and its orders; but see is_forgotten_with_ha. */
	runs = next->cut_row.cut_ms == 0 || state_cut_runs_back(&next->cut_row);
	next->reconcile_ms = 0;
	if (runs && !keeper_has_ha(k) && (q == NULL || q->reconciles)) {
		next->reconcile_ms = sched_wall(agent_sched(k->agent));
	}
	next->accepts_first_copy =
	    runs && !keeper_has_ha(k) && witnesses_choice(k);
	/* Whoever has paused this agent has not asked for this switch. */
	next->moves_pause = q == NULL && mark != NULL;
	next->brought_pause = has_brought_pause(k);
}

/* ---- the cut row after a change of the configuration ---- */

/* Does the cut row stay with the route, although a store was replaced? */
static bool keeps_primary(const struct keeper *k)
{
	const struct state_cut *row = &k->cut->row;

	if (row->finished_ms != 0 || state_cut_is_forgotten(row)) {
		return false;
	}
	return fingerprint_same_side(slice_str(row->stores),
				     slice_str(k->stores.fingerprint),
				     row->back ? "source" : "target");
}

/* Are the stores that have a new address those of the cut row? Only the ledger
 * of a way back can show that. */
static enum sameness proof_of_stores(const struct keeper *k)
{
	const struct agent_route *back = agent_find(k->agent, k->cut->back);

	if (!k->stores.at.marks.cut_row_needs_proof) {
		return SAMENESS_NEW;
	}
	if (back == NULL || back->at.marks.proof == SAMENESS_UNCHANGED) {
		return SAMENESS_UNKNOWN;
	}
	return back->at.marks.proof;
}

bool keeper_has_new_stores(const struct keeper *k)
{
	const char *saved = k->cut->row.stores, *now = k->stores.fingerprint;

	return saved != NULL && now != NULL && strcmp(saved, now) != 0 &&
	       proof_of_stores(k) != SAMENESS_UNKNOWN;
}

static void log_end_of_way_back(const struct keeper *k)
{
	const char *reason =
	    keeps_primary(k)
		? "`source` or `escape` has changed, which needs a rejoin"
		: "the new target is not the primary; keep applications away "
		  "from it";

	LOG_WARN("the reverse route stops", LOG_S("route", k->cut->name),
		 LOG_S("reason", reason));
}

bool keeper_plan_new_stores(struct keeper *k)
{
	const struct state_cut *row = &k->cut->row;
	const char *stores = k->stores.fingerprint;
	struct keeper_switch *next = &k->next;

	if (!keeper_has_new_stores(k)) {
		return false;
	}
	*next = (struct keeper_switch){.cut_row = *row, .marked = true};
	next->cut_row.stores = stores;
	k->again = true;
	if (fingerprint_same(slice_str(row->stores), slice_str(stores))) {
		return true; /* members of a cluster come and go */
	}
	if (proof_of_stores(k) == SAMENESS_SAME) {
		return true;
	}
	if (keeps_primary(k)) {
		next->cut_row.waiting = row->cut_ms != 0;
	} else {
		next->former = agent_copy_to_former(k->agent, k->cut);
		next->cut_row = cut_row_of(k, MARK_SOURCE, NULL);
		next->cut_row.with = &next->former->row;
	}
	if (state_cut_runs_back(row)) {
		next->cut_row.discard = k->cut->back;
		log_end_of_way_back(k);
	}
	return true;
}

/* ---- orders that go with a switch ---- */

/* The route that runs by this cut row, at once or after a rejoin. */
static const char *route_to_run(const struct keeper *k,
				const struct state_cut *cut_row)
{
	return cut_row->cut_ms == 0 || cut_row->back ? k->cut->name
						     : k->cut->back;
}

/* With `ha`, a pause that was in the journal has been ended or overruled by
 * whoever switched. An agent may get the lead, and so write its pause to the
 * journal, after the switch and before it has read the mark. */
static bool has_switch_missed_pause(const struct keeper *k,
				    const struct state_stamp *stamp)
{
	return !keeper_has_ha(k) || stamp->unshared_pause ||
	       k->next.brought_pause;
}

static int add_pause(struct keeper *k, const char *name,
		     const struct state_orders *pause)
{
	struct state *st = k->agent->state;
	struct state_orders o;
	struct state_stamp stamp;

	if (state_orders_load(st, name, &o, &k->err) != KV_OK ||
	    state_stamp_load(st, name, &stamp, &k->err) != KV_OK) {
		return k->err.status;
	}
	o.paused_ms = pause->paused_ms;
	o.until_ms = pause->until_ms;
	o.serial = KV_MAX(pause->serial, o.serial + 1);
	stamp.unshared_pause = true;
	if (state_stamp_save(st, name, &stamp, &k->err) != KV_OK) {
		return k->err.status;
	}
	return state_orders_save(st, name, &o, &k->err);
}

static int move_pause(struct keeper *k)
{
	struct state *st = k->agent->state;
	const char *from = route_to_run(k, &k->cut->row);
	const char *to = route_to_run(k, &k->next.cut_row);
	struct state_orders old;
	struct state_stamp stamp;

	if (!k->next.moves_pause || from == to) {
		return KV_OK;
	}
	if (state_orders_load(st, from, &old, &k->err) != KV_OK ||
	    old.paused_ms == 0 ||
	    state_stamp_load(st, from, &stamp, &k->err) != KV_OK) {
		return k->err.status;
	}
	if (has_switch_missed_pause(k, &stamp) &&
	    add_pause(k, to, &old) != KV_OK) {
		return k->err.status;
	}
	old.paused_ms = old.until_ms = 0;
	/* If that journal is ever used again, it decides about the pause. */
	stamp.exact = stamp.unshared_pause = false;
	if (state_stamp_save(st, from, &stamp, &k->err) != KV_OK) {
		return k->err.status;
	}
	return state_orders_save(st, from, &old, &k->err);
}

/* Saves the order to reconcile, if the switch needs one. */
static int save_order(struct keeper *k)
{
	const char *runs =
	    k->next.cut_row.cut_ms == 0 ? k->cut->name : k->cut->back;
	struct route_command order = {.order = ROUTE_ORDER_RECONCILE};
	struct state_orders orders;

	if (k->next.reconcile_ms == 0) {
		return KV_OK;
	}
	return route_save_order(k->agent->state, runs, &order,
				k->next.reconcile_ms, &orders, &k->err);
}

/* ---- PREPARE ---- */

static void prepare_work(void *ctx)
{
	struct keeper *k = ctx;

	POINT("cutover.switch");
	k->err.status = save_order(k);
	if (k->err.status == KV_OK) {
		k->err.status = state_cut_discard(k->agent->state, k->cut->name,
						  "", NULL, &k->err);
	}
}

/* Another keeper will save the cut row of a pledge. */
static void plan_pledge(struct keeper *k, struct keeper_ask *q)
{
	plan_cut_row(k, q->side, &q->mark);
	q->cut_row = k->next.cut_row;
	q->cut_row.stores = NULL; /* freed when this round ends */
	if (q->reconciles && !keeper_has_ha(k)) {
		k->next.reconcile_ms = q->mark.time_ms;
	}
}

void keeper_begin_prepare(struct keeper *k)
{
	struct keeper_ask *q = k->ask;

	PRE(q != NULL && k->err.status == KV_OK);
	k->next.reconcile_ms = 0;
	if (q->what == PRIMARY_PLEDGE) {
		plan_pledge(k, q);
	}
	if (!q->decided) { /* else its PLEDGE has done this */
		run_job(k, prepare_work);
	}
}

/* ---- SAVE ---- */

/* Gives the route that runs afterwards a row in the state. */
static int add_state_row(struct keeper *k, const char *name, int64_t *route)
{
	const struct keeper_stores *s = &k->stores;
	enum mark_side from = MARK_SOURCE;
	struct state_fingerprint fp = {.name = name};
	struct conf_route conf;
	enum state_match match;
	char *stores, *filters;
	int status;

	if (state_cut_runs_back(&k->next.cut_row)) {
		from = MARK_TARGET;
		conf_route_reverse(&s->conf, &conf);
	} else {
		conf_route_copy(&s->conf, &conf);
	}
	route_fingerprint(&conf, s->named[from], s->named[mark_other(from)],
			  &stores, &filters);
	fp.stores = stores;
	fp.filters = filters;
	status = state_route_open(k->agent->state, &fp, route, &match, &k->err);
	kv_free(stores);
	kv_free(filters);
	conf_route_clear(&conf);
	return status;
}

/* A person has chosen the primary, so a route without a ledger need not ask
 * again. This is saved, because the route may start in another process. */
static int accept_first_copy(struct keeper *k)
{
	bool is_strict = k->stores.conf.rollback == CONF_ROLLBACK_STRICT;
	const char *name = route_to_run(k, &k->next.cut_row);
	struct state *st = k->agent->state;
	struct state_checkpoint cp;
	struct state_commit c = {.checkpoint = &cp};
	int status = state_route_find(st, name, &c.route, &k->err);

	if (status == KV_OK && c.route == 0 && is_strict) {
		status = add_state_row(k, name, &c.route);
	}
	if (status != KV_OK || c.route == 0) {
		return status;
	}
	status = state_checkpoint_load(st, c.route, &cp, &k->err);
	/* A source that is known to be replaced still holds the route. */
	if (status != KV_OK || state_has_run(&cp) ||
	    cp.source.history == HISTORY_REPLACED) {
		return status;
	}
	if (!is_strict && !doubt_is_of_first_copy(&cp)) {
		return KV_OK;
	}
	doubt_accept_first_copy(&cp.doubt);
	return state_commit(st, &c, &k->err);
}

static void save_work(void *ctx)
{
	struct keeper *k = ctx;

	k->err.status = save_order(k);
	if (k->err.status == KV_OK) {
		k->err.status = move_pause(k);
	}
	if (k->err.status == KV_OK && k->next.accepts_first_copy) {
		k->err.status = accept_first_copy(k);
	}
	if (k->err.status == KV_OK) {
		k->err.status = state_cut_save(k->agent->state,
					       &k->next.cut_row, NULL, &k->err);
	}
	POINT("cutover.switched");
}

void keeper_begin_save(struct keeper *k)
{
	run_job(k, save_work);
}

/* ---- CLOSE ---- */

static void closed_cb(void *closing)
{
	(void)scope_end(closing);
}

static void close_route(struct keeper *k, struct agent_route *r,
			struct scope_work *closing)
{
	if (r != NULL) {
		scope_begin(&k->scope, closing, NULL, NULL);
		agent_remove(r, closed_cb, closing);
	}
}

/* --forget is the only switch with `ha` that makes no new ledger. */
static bool is_forgotten_with_ha(const struct keeper *k, bool was_cut)
{
	const struct state_cut *now = &k->cut->row;

	return keeper_has_ha(k) && was_cut && now->cut_ms == 0 &&
	       now->source_index == 0;
}

/* Replaces ROUTE and ROUTE-back by the routes that the new cut row asks for. */
static void reopen_routes(struct keeper *k, struct agent_route *r, bool was_cut,
			  bool ran_back)
{
	const struct agent_cut *cut = k->cut;
	bool runs_back = state_cut_runs_back(&cut->row);
	struct conf_route forward = {0}, back = {0};
	unsigned rank = r->rank;

	conf_route_copy(&r->conf, &forward);
	if (was_cut && cut->row.cut_ms == 0 && k->next.former == NULL) {
		forward.cut = CONF_CUT_NO;
	}
	if (runs_back) {
		conf_route_reverse(&r->conf, &back);
	}
	close_route(k, r, &k->next.closing[0]);
	if (ran_back) {
		close_route(k, agent_find(k->agent, cut->back),
			    &k->next.closing[1]);
	}
	r = agent_add_anyway(r, &forward);
	agent_rank(r, rank);
	r->reconciles = is_forgotten_with_ha(k, was_cut);
	if (runs_back) {
		(void)agent_add_anyway(r, &back);
	}
}

void keeper_begin_close(struct keeper *k)
{
	const struct state_cut *row = &k->cut->row;
	struct agent_route *r = agent_find(k->agent, k->cut->name);
	bool was_cut = row->cut_ms != 0;
	bool ran_back = state_cut_runs_back(row);

	agent_replace_cut_row(k->agent, k->cut, &k->next.cut_row);
	if (r == NULL) {
		return; /* a reload has taken it out of the file */
	}
	/* A route that runs on is reopened too, so that it reads its orders. */
	if (!r->cut || row->cut_ms == 0 ||
	    ran_back != state_cut_runs_back(row)) {
		reopen_routes(k, r, was_cut, ran_back);
	}
}

/* ---- START and DROP_BACK ---- */

static void drop_work(void *ctx)
{
	struct keeper *k = ctx;
	struct state *st = k->agent->state;
	const char *ledger = k->next.cut_row.discard;

	if (ledger[0] == '\0') {
		return;
	}
	if (state_cut_discard(st, k->cut->name, "", ledger, &k->err) != KV_OK ||
	    state_cut_sweep(st, &k->err) != KV_OK) {
		LOG_DEBUG("a ledger will be removed at the next start",
			  LOG_S("route", ledger), LOG_S("reason", k->err.text));
	}
}

void keeper_begin_start(struct keeper *k)
{
	const char *names[] = {k->cut->name, k->cut->back};

	for (size_t i = 0; i < KV_COUNT(names) && !k->agent->stopping; i++) {
		struct agent_route *r = agent_find(k->agent, names[i]);

		if (r != NULL) {
			agent_start(r);
		}
	}
	run_job(k, drop_work);
}

void keeper_begin_drop_back(struct keeper *k)
{
	k->next.cut_row.discard = k->cut->back;
	run_job(k, drop_work);
}

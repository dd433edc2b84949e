/* cutover_switch.c: the ledger of the route that takes over, and the moment in
 * which it does.
 *
 *   LOOK     a row `cut` names the ledger to be made: after a crash the next
 *            start drops it
 *   SWITCH   the same row says that ROUTE is cut; with `back`, that it is not
 *      |---> from here on a start runs the other route
 *      `---> the route that ran is closed, then the other one starts
 */
#include <stdio.h>

#include "agent/process/cutover_int.h"
#include "store/base/log.h"
#include "store/base/point.h"

/* ---- jobs ---- */

static void job_work(struct agent_job *job, struct state *st)
{
	struct cutover *c = kv_container_of(job, struct cutover, job);

	kv_err_clear(&c->err);
	c->job_work(c, st);
}

static void job_done(struct agent_job *job)
{
	struct cutover *c = kv_container_of(job, struct cutover, job);

	c->job_busy = false;
	if (!c->stopped && !c->agent->stopping) {
		c->job_done(c);
	}
}

static void run_job(struct cutover *c,
		    void (*work)(struct cutover *c, struct state *st),
		    void (*done)(struct cutover *c))
{
	c->job.work = job_work;
	c->job.done = job_done;
	c->job_work = work;
	c->job_done = done;
	c->job_busy = agent_state_job(c->agent, &c->job);
}

/* The row of ROUTE as it is saved now. */
static struct state_cut row_of(const struct cutover *c)
{
	const struct agent_cut *cut = agent_find_cut(c->agent, c->name);
	struct state_cut row = {.name = c->name, .discard = ""};

	if (cut != NULL) {
		row.cut_ms = cut->cut_ms;
		row.finished_ms = cut->finished_ms;
		row.source_index = cut->source_index;
	}
	return row;
}

/* ---- the ledger that is made ---- */

static void prepare_work(struct cutover *c, struct state *st)
{
	c->row.discard = c->st.to;
	c->err.status = state_cut_save(st, &c->row, c->st.to, &c->err);
	if (c->err.status == KV_OK) {
		c->err.status = state_cut_sweep(st, &c->err);
	}
}

static void prepare_done(struct cutover *c)
{
	if (c->ending != CUTOVER_RUNS) {
		cutover_step_later(c);
	} else if (c->err.status != KV_OK) {
		cutover_abort(c, CUTOVER_FAILED, "%s", c->err.text);
	} else {
		cutover_begin_step(c, CUTOVER_FREEZE);
	}
}

void cutover_prepare(struct cutover *c)
{
	c->prepared = true;
	c->row = row_of(c);
	run_job(c, prepare_work, prepare_done);
}

static void discard_work(struct cutover *c, struct state *st)
{
	c->err.status = state_cut_save(st, &c->row, c->st.to, &c->err);
	if (c->err.status == KV_OK) {
		c->err.status = state_cut_sweep(st, &c->err);
	}
}

void cutover_discard(struct cutover *c, void (*done)(struct cutover *c))
{
	c->prepared = false;
	c->row = row_of(c);
	run_job(c, discard_work, done);
}

/* ---- differences ----
 *
 * The pass has found keys that are not the same at both sides. The ledger of
 * the route that runs tells which of them may be.
 */

#define PAGE 1000

/* A page of such keys, as the source names them. */
struct unequal {
	struct slice keys[PAGE];
	const char *kinds[PAGE]; /* "missing", "extra" or "changed" */
	size_t n;
};

/* May the key differ? `row`: the ledger's of the route that runs. */
static int may_differ(struct cutover *c, struct state *st, struct slice key,
		      const char *kind, const struct state_row *row, bool *may)
{
	bool extra = strcmp(kind, "extra") == 0;
	bool left = row->kind == STATE_ROW_LEFT;
	bool quarantined = false;
	int status = KV_OK;

	/* The route never wrote it, was told never to delete it, or has left
	 * it alone since an earlier cutover. But ROUTE's target may not lack a
	 * key: the applications would miss it there. */
	*may = (left && (c->st.order.back || strcmp(kind, "missing") != 0)) ||
	       (extra && row->kind != STATE_ROW_OWNED);
	if (!*may && c->st.order.accept) {
		status = state_quarantine_has(st, c->live_number, key,
					      &quarantined, &c->err);
		*may = quarantined || left || row->kind == STATE_ROW_YIELDED ||
		       row->kind == STATE_ROW_STALE;
	}
	return status;
}

static int judge_page(struct cutover *c, struct state *st,
		      const struct unequal *u, struct arena *arena)
{
	struct slice *keys = arena_alloc(arena, (u->n + 1) * sizeof *keys);
	struct state_row *rows = arena_alloc(arena, (u->n + 1) * sizeof *rows);
	int status = keys == NULL || rows == NULL ? KV_NO_MEMORY : KV_OK;

	for (size_t i = 0; status == KV_OK && i < u->n; i++) {
		if (mapping_to_target(c->mapping, u->keys[i], arena, &keys[i],
				      NULL) != KV_OK) {
			keys[i] = u->keys[i]; /* it has no row in any case */
		}
	}
	if (status == KV_OK) {
		status = state_ledger_get(st, c->live_number, keys, u->n, rows,
					  &c->err);
	}
	for (size_t i = 0; status == KV_OK && i < u->n; i++) {
		bool may;

		status =
		    may_differ(c, st, u->keys[i], u->kinds[i], &rows[i], &may);
		if (status == KV_OK && !may) {
			cutover_add_key(&c->judged, u->keys[i], u->kinds[i]);
		}
	}
	return status;
}

/* Reads the next page of foreign keys; *after moves on, and is empty at the
 * end. */
static int read_foreign(struct cutover *c, struct state *st,
			struct slice *after, struct arena *arena,
			struct unequal *u)
{
	struct slice *keys;
	size_t n;
	int status = state_foreign_page(st, c->next_number, *after, PAGE, arena,
					&keys, &n, &c->err);

	u->n = 0;
	for (size_t i = 0; status == KV_OK && i < n; i++) {
		u->keys[u->n] = keys[i];
		u->kinds[u->n++] = "missing";
	}
	*after = status == KV_OK && n == PAGE ? keys[n - 1] : slice_str("");
	return status;
}

/* The same for the ledger's rows of keys that are left alone. */
static int read_left(struct cutover *c, struct state *st, struct slice *after,
		     struct arena *arena, struct unequal *u)
{
	struct state_row *rows;
	size_t n;
	int status = state_ledger_page(st, c->next_number, *after, PAGE, arena,
				       &rows, &n, &c->err);

	u->n = 0;
	for (size_t i = 0; status == KV_OK && i < n; i++) {
		if (rows[i].kind == STATE_ROW_LEFT) {
			u->keys[u->n] = rows[i].key;
			u->kinds[u->n++] =
			    rows[i].version_a == 0 && rows[i].version_b == 0
				? "extra"
				: "changed";
		}
	}
	*after = status == KV_OK && n == PAGE ? rows[n - 1].key : slice_str("");
	return status;
}

static int judge_all(struct cutover *c, struct state *st,
		     int (*read)(struct cutover *c, struct state *st,
				 struct slice *after, struct arena *arena,
				 struct unequal *u))
{
	struct unequal *u = kv_malloc(sizeof *u);
	struct slice after = slice_str("");
	struct arena pages[2];
	size_t at = 0;
	int status = u == NULL ? KV_NO_MEMORY : KV_OK;

	arena_init(&pages[0]);
	arena_init(&pages[1]);
	while (status == KV_OK) {
		arena_reset(&pages[at]); /* `after` is in the other one */
		status = read(c, st, &after, &pages[at], u);
		if (status == KV_OK) {
			status = judge_page(c, st, u, &pages[at]);
		}
		if (after.n == 0) {
			break;
		}
		at = 1 - at;
	}
	arena_free(&pages[0]);
	arena_free(&pages[1]);
	kv_free(u);
	return status;
}

static void judge_work(struct cutover *c, struct state *st)
{
	int status = KV_OK;

	if (c->adopt->missing > 0) {
		status = judge_all(c, st, read_foreign);
	}
	if (status == KV_OK && c->adopt->left + c->adopt->changed > 0) {
		status = judge_all(c, st, read_left);
	}
	if (status != KV_OK && c->err.status == KV_OK) {
		(void)kv_fail(&c->err, status, "no memory to compare ledgers");
	}
}

static void judge_done(struct cutover *c)
{
	cutover_clear_keys(&c->st.different);
	c->st.different = c->judged;
	c->judged = (struct cutover_keys){0};
	if (c->ending == CUTOVER_RUNS) {
		c->when_judged(c);
	} else {
		cutover_step_later(c);
	}
}

void cutover_judge(struct cutover *c, void (*done)(struct cutover *c))
{
	const struct route_env *env = route_env_of(c->live->route);

	c->live_number = env->route;
	c->mapping = env->mapping;
	c->when_judged = done;
	run_job(c, judge_work, judge_done);
}

/* ---- a ledger that is not needed any more ---- */

/* Closes a route, then drops its ledger, or starts another route. */
struct change {
	struct agent *agent;
	struct agent_job job;
	struct state_cut row; /* of `name`, as it is to be saved */
	char *name;
	char *ledger; /* to be dropped; NULL: none */
	char *start;  /* the route to start; NULL: none */
	struct kv_err err;
};

static void free_change(struct change *x)
{
	kv_free(x->name);
	kv_free(x->ledger);
	kv_free(x->start);
	kv_free(x);
}

static void drop_work(struct agent_job *job, struct state *st)
{
	struct change *x = kv_container_of(job, struct change, job);

	if (state_cut_save(st, &x->row, x->ledger, &x->err) != KV_OK ||
	    state_cut_sweep(st, &x->err) != KV_OK) {
		LOG_DEBUG("a ledger will be removed at the next start",
			  LOG_S("route", x->ledger),
			  LOG_S("reason", x->err.text));
	}
}

static void drop_done(struct agent_job *job)
{
	free_change(kv_container_of(job, struct change, job));
}

static void closed_cb(void *ctx)
{
	struct change *x = ctx;
	struct agent_route *r = x->start == NULL || x->agent->stopping
				    ? NULL
				    : agent_find(x->agent, x->start);

	if (r != NULL && !r->started) {
		agent_start(r);
	}
	x->job.work = drop_work;
	x->job.done = drop_done;
	if (x->ledger == NULL || !agent_state_job(x->agent, &x->job)) {
		free_change(x);
	}
}

/* NULL: no memory. Each text may be NULL. */
static struct change *new_change(struct agent *a, const char *name,
				 const char *ledger, const char *start)
{
	struct change *x = kv_calloc(1, sizeof *x);

	if (x == NULL) {
		return NULL;
	}
	x->agent = a;
	x->name = kv_strdup(name);
	x->ledger = ledger == NULL ? NULL : kv_strdup(ledger);
	x->start = start == NULL ? NULL : kv_strdup(start);
	if (x->name == NULL || (ledger != NULL && x->ledger == NULL) ||
	    (start != NULL && x->start == NULL)) {
		free_change(x);
		return NULL;
	}
	x->row = (struct state_cut){.name = x->name, .discard = ""};
	return x;
}

/* ---- the switch ---- */

static void switch_work(struct cutover *c, struct state *st)
{
	POINT("cutover.switch");
	/* Until the switch is saved, the order is for a route that does not
	 * run. If the cutover is aborted, it is dropped with the ledger. */
	if (c->orders.reconcile_ms != 0) {
		c->err.status =
		    state_orders_save(st, c->st.to, &c->orders, &c->err);
	}
	if (c->err.status == KV_OK) {
		c->err.status = state_cut_save(st, &c->row, NULL, &c->err);
	}
	POINT("cutover.switched");
}

void cutover_free_plan(struct cutover_plan *p)
{
	if (p->cut != NULL) {
		agent_drop_cut(p->cut);
	}
	if (p->change != NULL) {
		free_change(p->change);
	}
	conf_route_clear(&p->confs[0]);
	conf_route_clear(&p->confs[1]);
	*p = (struct cutover_plan){0};
}

/* Gets all the memory that the switch needs before it is saved. */
static int make_plan(struct cutover *c, struct kv_err *err)
{
	struct cutover_plan *p = &c->plan;
	const struct agent_route *r = agent_find(c->agent, c->name);
	bool back = c->st.order.back;
	int status = KV_OK;

	*p = (struct cutover_plan){0};
	if (r == NULL) {
		return kv_fail(err, KV_CANCELED, "route %s no longer exists",
			       c->name);
	}
	p->rank = r->rank;
	p->change =
	    new_change(c->agent, c->name, back ? c->back : NULL, c->st.to);
	p->cut = back ? NULL : agent_new_cut(c->name);
	if (p->change == NULL || (!back && p->cut == NULL)) {
		status = kv_fail(err, KV_NO_MEMORY, "no memory for a cutover");
	}
	if (status == KV_OK) {
		status = conf_route_copy(&r->conf, &p->confs[0], err);
		c->st.still_cut = p->confs[0].cut == CONF_CUT_YES;
		p->confs[0].cut = CONF_CUT_NO;
	}
	if (status == KV_OK && !back) {
		status = agent_note_stores(p->cut, r, err);
	}
	if (status == KV_OK && !back) {
		status = conf_route_reverse(&r->conf, &p->confs[1], err);
	}
	if (status != KV_OK) {
		cutover_free_plan(p);
	}
	return status;
}

/* Adds a route that the agent runs, or shows, from now on. */
static void add_route(struct cutover *c, struct conf_route *conf, bool start)
{
	struct agent_route *r;
	struct kv_err err = {0};

	if (agent_add(c->agent, conf, &r, &err) != KV_OK) {
		LOG_ERROR("route cannot be opened; restart the agent",
			  LOG_S("route", start ? c->name : c->st.to),
			  LOG_S("reason", err.text));
	} else if (start) {
		agent_start(r);
	}
}

/* The switch is saved: carries it out. */
static void change_places(struct cutover *c)
{
	struct cutover_plan *p = &c->plan;
	struct agent *a = c->agent;
	struct agent_route *old = agent_find(a, c->st.from);
	struct agent_route *shown =
	    c->st.order.back ? agent_find(a, c->name) : NULL;
	struct agent_route *r;
	void *change = p->change;
	/* A reload may have taken the route out of the file meanwhile. */
	bool in_file = agent_find(a, c->name) != NULL;

	cutover_stop_hearing(c);
	c->live = NULL;
	p->change = NULL;
	if (p->cut != NULL) {
		p->cut->cut_ms = c->row.cut_ms;
		p->cut->source_index = c->row.source_index;
		list_push_back(&a->cuts, &p->cut->link);
		p->cut = NULL;
	} else {
		agent_drop_cut(agent_find_cut(a, c->name));
	}
	if (shown != NULL) {
		agent_remove(shown, NULL, NULL);
	}
	if (old != NULL) {
		agent_remove(old, closed_cb, change);
	}
	/* Of the first route the place is kept that the file gives it. */
	if (in_file) {
		add_route(c, &p->confs[0], !c->st.order.back);
	}
	r = agent_find(a, c->name);
	if (r != NULL) {
		agent_rank(r, p->rank);
	}
	if (in_file && p->confs[1].name != NULL) {
		add_route(c, &p->confs[1], false);
	}
	if (old == NULL) {
		closed_cb(change);
	}
	cutover_free_plan(p);
}

static void switch_done(struct cutover *c)
{
	uint64_t now = sched_now(c->agent->loop.sched);

	if (c->err.status != KV_OK) {
		cutover_free_plan(&c->plan);
		c->ending = CUTOVER_RUNS;
		cutover_abort(c, CUTOVER_FAILED, "%s", c->err.text);
		return;
	}
	c->prepared = false;
	c->st.stood_ms = now - c->heard_ms;
	c->st.took_ms[CUTOVER_SWITCH] = now - c->step_ms;
	change_places(c);
	LOG_INFO("cut over", LOG_S("route", c->st.from), LOG_S("to", c->st.to),
		 LOG_U("index", c->st.index), LOG_U("keys", c->st.equal),
		 LOG_U("writers_stood_ms", c->st.stood_ms));
	cutover_end(c);
}

void cutover_switch(struct cutover *c)
{
	struct kv_err err = {0};

	if (make_plan(c, &err) != KV_OK) {
		cutover_abort(c, CUTOVER_FAILED, "%s", err.text);
		return;
	}
	c->row = row_of(c);
	if (c->st.order.back) {
		/* The ledger of the route that ran is dropped when it has
		 * ended. */
		c->row.cut_ms = 0;
		c->row.discard = c->back;
		if (c->adopt->later > 0) {
			LOG_INFO("the source was changed after the cutover; "
				 "the route will copy these changes",
				 LOG_S("route", c->name),
				 LOG_U("keys", c->adopt->later));
			c->orders.reconcile_ms =
			    sched_wall(c->agent->loop.sched);
		}
	} else {
		c->row.cut_ms = sched_wall(c->agent->loop.sched);
		c->row.source_index = c->st.index;
	}
	c->ending = CUTOVER_DONE; /* nothing can abort it any more */
	run_job(c, switch_work, switch_done);
}

/* ---- the end of the way back ---- */

static void finish_work(struct agent_job *job, struct state *st)
{
	struct cutover_finish *f =
	    kv_container_of(job, struct cutover_finish, job);

	f->err.status = state_cut_save(st, &f->row, NULL, &f->err);
}

static void finish_done(struct agent_job *job)
{
	struct cutover_finish *f =
	    kv_container_of(job, struct cutover_finish, job);
	struct agent_cut *cut = agent_find_cut(f->agent, f->name);
	struct agent_route *r = agent_find(f->agent, f->back);

	if (f->err.status == KV_OK && cut != NULL && cut->finished_ms == 0 &&
	    !f->agent->stopping) {
		struct change *x = new_change(f->agent, f->name, f->back, NULL);

		cut->finished_ms = f->row.finished_ms;
		if (x != NULL) {
			x->row.cut_ms = f->row.cut_ms;
			x->row.finished_ms = f->row.finished_ms;
			x->row.source_index = f->row.source_index;
		}
		if (r != NULL) {
			agent_remove(r, x == NULL ? NULL : closed_cb, x);
		} else if (x != NULL) {
			closed_cb(x);
		}
		LOG_INFO("cutover finished, the reverse route is removed",
			 LOG_S("route", f->name));
	}
	kv_free(f->name);
	kv_free(f->back);
	f->done(f);
}

int agent_finish_cutover(struct agent_route *r, struct cutover_finish *f,
			 struct kv_err *err)
{
	struct agent *a = r->agent;
	const struct agent_cut *cut = agent_find_cut(a, r->conf.name);
	const struct cutover_status *st = cutover_status(a, r->conf.name);

	if (cut == NULL) {
		return kv_fail(err, KV_KEY_MODIFIED,
			       "route %s was not cut over: there is nothing to "
			       "finish",
			       r->conf.name);
	}
	if (st != NULL && st->end == CUTOVER_RUNS) {
		return kv_fail(err, KV_KEY_MODIFIED,
			       "route %s is being switched back; cancel that "
			       "first: kvmirror ctl cancel %s",
			       r->conf.name, cut->back);
	}
	f->agent = a;
	f->name = kv_strdup(cut->name);
	f->back = kv_strdup(cut->back);
	f->row = (struct state_cut){
	    .name = f->name,
	    .discard = cut->finished_ms == 0 ? f->back : "",
	    .cut_ms = cut->cut_ms,
	    .source_index = cut->source_index,
	    .finished_ms = cut->finished_ms != 0 ? cut->finished_ms
						 : sched_wall(a->loop.sched)};
	f->job.work = finish_work;
	f->job.done = finish_done;
	if (f->name == NULL || f->back == NULL ||
	    !agent_state_job(a, &f->job)) {
		kv_free(f->name);
		kv_free(f->back);
		return kv_fail(err, KV_NO_MEMORY,
			       "out of memory, or the agent is shutting down");
	}
	return KV_OK;
}

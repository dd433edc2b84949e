/* cutover_switch.c: the ledger of the route that takes over, and the moment in
 * which it does.
 *
 *   LOOK     a row `cut` names the ledger to be made: after a crash the next
 *            start drops it
 *   SWITCH   the keeper (primary.h) keeps that ledger, and switches
 */
#include "agent/process/cutover_int.h"
#include "store/base/log.h"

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

void cutover_job(struct cutover *c,
		 void (*work)(struct cutover *c, struct state *st),
		 void (*done)(struct cutover *c))
{
	c->job.work = job_work;
	c->job.done = job_done;
	c->job_work = work;
	c->job_done = done;
	c->job_busy = agent_state_job(c->agent, &c->job);
}

/* ---- the ledger that is made ---- */

static void prepare_work(struct cutover *c, struct state *st)
{
	c->err.status =
	    state_cut_discard(st, c->name, c->st.to, c->st.to, &c->err);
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
		cutover_begin_step(c, c->after_prepare);
	}
}

void cutover_prepare(struct cutover *c, enum cutover_step next)
{
	c->prepared = true;
	c->after_prepare = next;
	cutover_job(c, prepare_work, prepare_done);
}

static void discard_work(struct cutover *c, struct state *st)
{
	c->err.status = state_cut_discard(st, c->name, "", c->st.to, &c->err);
	if (c->err.status == KV_OK) {
		c->err.status = state_cut_sweep(st, &c->err);
	}
}

void cutover_discard(struct cutover *c, void (*done)(struct cutover *c))
{
	const struct agent_route *next = agent_find(c->agent, c->st.to);

	c->prepared = false;
	if (next != NULL && !next->cut) {
		/* A switch made elsewhere has started it. */
		kv_err_clear(&c->err);
		done(c);
	} else {
		cutover_job(c, discard_work, done);
	}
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
	cutover_job(c, judge_work, judge_done);
}

/* ---- the keeper ---- */

/* The keeper has answered. True: the cutover goes on. */
static bool is_answered(struct cutover *c, const struct primary_ask *q)
{
	c->asking = false;
	memcpy(c->st.unmarked, q->unmarked, sizeof c->st.unmarked);
	if (q->err.status != KV_OK) {
		c->ending = CUTOVER_RUNS;
		cutover_abort(c,
			      q->err.status == KV_KEY_MODIFIED ? CUTOVER_ABORTED
							       : CUTOVER_FAILED,
			      "%s", q->err.text);
	}
	return q->err.status == KV_OK && !c->stopped;
}

static void send_ask(struct cutover *c)
{
	c->ask.side = cutover_side(c);
	c->asking = true;
	if (primary_ask(c->agent, c->name, &c->ask, &c->ask.err) != KV_OK) {
		c->ask.done(&c->ask);
	}
}

static void looked_cb(struct primary_ask *q)
{
	struct cutover *c = kv_container_of(q, struct cutover, ask);

	if (is_answered(c, q)) {
		c->asked = true;
		c->st.old_answers = q->old_answers;
		cutover_step_later(c);
	}
}

void cutover_ask(struct cutover *c)
{
	c->ask = (struct primary_ask){.what = PRIMARY_LOOK, .done = looked_cb};
	send_ask(c);
}

static void switched_cb(struct primary_ask *q)
{
	struct cutover *c = kv_container_of(q, struct cutover, ask);

	if (!is_answered(c, q)) {
		return;
	}
	c->prepared = false;
	c->st.took_ms[CUTOVER_SWITCH] = cutover_now(c) - c->step_ms;
	if (c->st.order.kind == CUTOVER_PLANNED) {
		c->st.stood_ms = cutover_now(c) - c->heard_ms;
		LOG_INFO("cut over", LOG_S("route", c->st.from),
			 LOG_S("to", c->st.to), LOG_U("index", c->st.index),
			 LOG_U("keys", c->st.equal),
			 LOG_U("writers_stood_ms", c->st.stood_ms));
	} else {
		LOG_INFO("switched", LOG_S("route", c->name),
			 LOG_S("by", q->command));
	}
	cutover_succeed(c, CUTOVER_DONE);
}

void cutover_switch_to(struct cutover *c, const struct mark *mark)
{
	const struct agent_route *r = agent_find(c->agent, c->name);

	c->ask = (struct primary_ask){
	    .what = mark == NULL ? PRIMARY_FORGET : PRIMARY_SWITCH,
	    .mark = mark == NULL ? (struct mark){0} : *mark,
	    .command = cutover_kind_name(c->st.order.kind),
	    .reconciles = mark == NULL || c->adopt->later > 0,
	    .done = switched_cb};
	if (c->adopt->later > 0) {
		LOG_INFO("the source was changed after the cutover; the route "
			 "will copy these changes",
			 LOG_S("route", c->name),
			 LOG_U("keys", c->adopt->later));
	}
	c->st.still_cut = r != NULL && r->conf.cut == CONF_CUT_YES;
	c->ending = CUTOVER_DONE;
	send_ask(c);
}

/* ---- the end of the way back ---- */

static void finished_cb(struct primary_ask *q)
{
	struct cutover_finish *f =
	    kv_container_of(q, struct cutover_finish, ask);

	f->err = q->err;
	if (q->err.status == KV_OK) {
		LOG_INFO("cutover finished, the reverse route is removed",
			 LOG_S("route", f->name));
	}
	f->done(f);
}

int agent_finish_cutover(struct agent_route *r, struct cutover_finish *f,
			 struct kv_err *err)
{
	struct agent *a = r->agent;
	const struct agent_cut *cut = agent_find_cut(a, r->conf.name);
	const struct cutover_status *st = cutover_status(a, r->conf.name);

	if (cut == NULL || cut->row.back) {
		return kv_fail(err, KV_KEY_MODIFIED,
			       "route %s was not cut over: there is nothing to "
			       "finish",
			       r->conf.name);
	}
	if (st != NULL && st->end == CUTOVER_RUNS) {
		return kv_fail(err, KV_KEY_MODIFIED,
			       "route %s is being switched back; cancel that "
			       "first: kvmirror ctl cancel %s",
			       r->conf.name, r->conf.name);
	}
	f->name = cut->name;
	f->ask = (struct primary_ask){.what = PRIMARY_SWITCH,
				      .side = MARK_TARGET,
				      .mark = {.way = MARK_FINISHED,
					       .time_ms = cut->row.cut_ms,
					       .index = cut->row.source_index},
				      .command = "cutover --finish",
				      .done = finished_cb};
	return primary_ask(a, cut->name, &f->ask, err);
}

/* cutover_ledger.c: the ledger that a pass makes for the route that takes over.
 * Until the keeper (keeper.h) switches, a row `cut` names it as half made, so
 * that the next start drops it after a crash. */
#include "agent/cutover/cutover_int.h"
#include "store/base/log.h"

/* ---- jobs ---- */

static void job_done(void *ctx)
{
	(void)ctx; /* its result is in c->job_err */
}

static void submit(struct cutover *c, void (*work)(void *c),
		   void (*done)(void *c))
{
	PRE(!c->agent->stopping);
	kv_err_clear(&c->job_err);
	scope_submit(&c->scope, &c->job, c->agent->worker, work, done, c);
}

void cutover_begin_job(struct cutover *c, void (*work)(void *c))
{
	submit(c, work, job_done);
}

enum cutover_result cutover_check_job(struct cutover *c)
{
	if (c->job_err.status != KV_OK) {
		return cutover_abort(c, CUTOVER_FAILED, "%s", c->job_err.text);
	}
	return CUTOVER_PROCEED;
}

/* ---- the ledger ---- */

/* Drops `ledger`, and names `half_made` in the route's row. */
static void discard(struct cutover *c, const char *half_made,
		    const char *ledger)
{
	struct state *st = c->agent->state;
	struct kv_err *err = &c->job_err;

	err->status = state_cut_discard(st, c->name, half_made, ledger, err);
	if (err->status == KV_OK) {
		err->status = state_cut_sweep(st, err);
	}
}

static void prepare_work(void *ctx)
{
	struct cutover *c = ctx;

	discard(c, c->ledger.prepared, c->ledger.prepared);
}

static void prepare(struct cutover *c, const char *name)
{
	PRE(c->ledger.prepared == NULL);
	c->ledger.prepared = name;
	cutover_begin_job(c, prepare_work);
}

void cutover_prepare_ledger(struct cutover *c)
{
	prepare(c, c->st.to);
}

void cutover_prepare_preview(struct cutover *c)
{
	prepare(c, c->ledger.preview);
}

static void drop_work(void *ctx)
{
	struct cutover *c = ctx;

	discard(c, "", c->ledger.dropped);
}

static void drop_done(void *ctx)
{
	struct cutover *c = ctx;

	/* While the cutover runs, the stage's check reports the error. */
	if (c->ending != CUTOVER_RUNS && c->job_err.status != KV_OK) {
		LOG_WARN("the ledger of an aborted cutover is not removed "
			 "until the next start",
			 LOG_S("route", c->name),
			 LOG_S("reason", c->job_err.text));
	}
}

void cutover_drop_ledger(struct cutover *c)
{
	const struct agent_route *next;

	PRE(c->ledger.prepared != NULL);
	next = agent_find(c->agent, c->ledger.prepared);
	c->ledger.dropped = c->ledger.prepared;
	c->ledger.prepared = NULL;
	kv_err_clear(&c->job_err);
	/* A switch made elsewhere may have started that route. */
	if (next == NULL || next->cut) {
		submit(c, drop_work, drop_done);
	}
}

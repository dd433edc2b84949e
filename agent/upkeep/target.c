/* target.c: checks that the target of a following route still has what the
 * route wrote. */
#include "agent/upkeep/target.h"

#include "agent/write/history.h"

/* With the time that a check takes, a loss is noticed within a minute. */
#define ASK_MS 50000
#define RETRY_MS 5000
#define SOURCE_SILENT_MS 60000

/* In trouble, and in other stages, the history is checked anyway. */
static bool may_ask(const struct target_watch *t)
{
	return upkeep_may_work(t->u) && !t->u->trouble;
}

static bool is_asking(const struct target_watch *t)
{
	return scope_is_pending(&t->asking) || t->quick.is_running;
}

/* ---- the verdict ---- */

static void quick_check_done(void *ctx)
{
	struct target_watch *t = ctx;

	if (!may_ask(t)) {
		return;
	}
	if (t->quick.err.status != KV_OK) {
		upkeep_want(t->u)->error = t->quick.err;
		return;
	}
	if (t->quick.verdict == QUICK_WENT_BACK) {
		history_note_sign(t->u->env, ENV_SIGN_BACK);
	} else if (t->quick.verdict == QUICK_DIFFERS) {
		verifier_doubt_target(t->verifier);
	}
	t->answered_ms = t->asked_ms;
	t->due_ms = t->asked_ms + ASK_MS;
	upkeep_want(t->u)->take_sign = true;
}

/* ---- asking ---- */

static void start_quick_check(struct target_watch *t)
{
	struct route_env *env = t->u->env;

	t->quick = (struct quick_check){.env = env,
					.scope = t->u->run,
					.epoch = &env->history.target_epoch,
					.last = &t->last,
					.done = quick_check_done,
					.ctx = t};
	if (env->state == NULL) {
		quick_check_done(t); /* there is no ledger to compare with */
	} else {
		quick_check_start(&t->quick);
	}
}

static void take_index(struct target_watch *t, const struct store_scan *req)
{
	if (req->err.status != KV_OK) {
		upkeep_want(t->u)->error = req->err;
	} else if (req->page->origin.epoch != t->u->env->history.target_epoch ||
		   req->page->origin.index < t->index) {
		upkeep_want(t->u)->check_history = true;
	} else {
		start_quick_check(t);
	}
}

static void asked_cb(struct store_scan *req)
{
	struct target_watch *t = req->data;

	(void)scope_end(&t->asking);
	blame_store(&req->err, COUNT_TARGET);
	if (may_ask(t)) {
		take_index(t, req);
	}
	store_page_free(req->page);
}

static void ask_index(struct target_watch *t)
{
	struct upkeep *u = t->u;

	t->index = u->env->pos.cp.target_index;
	t->asked_ms = sched_now(u->env->sched);
	upkeep_ask_index(u, &t->asking, u->env->target, &t->scan, asked_cb, t);
}

/* A check stays due until it has a verdict. */
static void tick(void *ctx)
{
	struct target_watch *t = ctx;
	struct upkeep *u = t->u;
	uint64_t now = sched_now(u->env->sched);

	if (now < t->due_ms) {
		scope_timer_start(u->run, &t->timer, t->due_ms - now, tick, t);
		return;
	}
	scope_timer_start(u->run, &t->timer, RETRY_MS, tick, t);
	if (may_ask(t) && !is_asking(t)) {
		ask_index(t);
	}
}

static void check_source(void *ctx)
{
	struct target_watch *t = ctx;
	struct upkeep *u = t->u;

	scope_timer_start(u->run, &t->source_timer, SOURCE_SILENT_MS,
			  check_source, t);
	if (may_ask(t) && follow_is_idle(u->stream) &&
	    lag_ms(t->lag) > SOURCE_SILENT_MS) {
		upkeep_want(u)->check_history = true;
	}
}

void target_watch_follow(struct target_watch *t)
{
	scope_timer_start(t->u->run, &t->source_timer, SOURCE_SILENT_MS,
			  check_source, t);
	tick(t);
}

bool target_watch_has_checked(struct target_watch *t, uint64_t when_ms)
{
	if (t->answered_ms > when_ms) {
		return t->u->env->history.target_sign == ENV_SIGN_NONE;
	}
	if (may_ask(t) && !is_asking(t)) {
		ask_index(t);
	}
	return false;
}

void target_watch_clear(struct target_watch *t)
{
	arena_free(&t->last.arena);
}

/* target.c: checks that the target of a following route still has what the
 * route wrote. */
#include "agent/upkeep/target.h"

#include "agent/write/history.h"

/* With the time that a check takes, a loss is noticed within a minute. */
#define ASK_MS 50000
#define RETRY_MS 5000
#define SOON_MS 1000
#define SOURCE_SILENT_MS 60000

/* A client that keeps writing the same keys as the route must not keep it
 * comparing. A possible loss leads to so many full comparisons an hour. */
#define DOUBTS_MAX 3
#define DOUBTS_MS ((uint64_t)3600 * 1000)

/* In trouble, and in other stages, the history is checked anyway. */
static bool may_ask(const struct target_watch *t)
{
	return upkeep_may_work(t->u) && !t->u->trouble;
}

static bool is_asking(const struct target_watch *t)
{
	return scope_is_pending(&t->asking) || t->sample.is_running;
}

/* ---- the verdict ---- */

static bool may_doubt(struct target_watch *t)
{
	uint64_t now = sched_now(t->u->env->sched);
	bool is_awaited = t->wanted_ms >= t->answered_ms;

	if (t->doubts == 0 || now - t->doubts_since_ms >= DOUBTS_MS) {
		t->doubts = 0;
		t->doubts_since_ms = now;
	}
	return is_awaited || t->doubts < DOUBTS_MAX;
}

static void take_verdict(struct target_watch *t)
{
	struct route_env *env = t->u->env;

	t->is_postponed = t->sample.verdict == DAMAGE_POSSIBLE && !may_doubt(t);
	switch (t->sample.verdict) {
	case DAMAGE_WENT_BACK:
		history_note_sign(env, ENV_SIGN_BACK);
		break;
	case DAMAGE_EMPTIED:
		history_note_sign(env, ENV_SIGN_EMPTIED);
		break;
	case DAMAGE_POSSIBLE:
		if (!t->is_postponed) {
			t->doubts++;
			history_note_sign(env, ENV_SIGN_DOUBT);
		}
		break;
	case DAMAGE_NONE:
	default:
		recent_writes_checked(&env->history.recent, t->writes,
				      t->sample.checked_to);
		break;
	}
}

static void sample_done(void *ctx)
{
	struct target_watch *t = ctx;
	struct recent_writes *w = &t->u->env->history.recent;

	if (!may_ask(t)) {
		return;
	}
	if (t->sample.err.status != KV_OK) {
		upkeep_want(t->u)->error = t->sample.err;
		return;
	}
	take_verdict(t);
	if (!t->is_postponed && t->sample.n_met == w->n_met) {
		w->n_met = 0; /* the verdict has counted them all */
	}
	t->answered_ms = t->asked_ms;
	t->due_ms = t->asked_ms + ASK_MS;
	upkeep_want(t->u)->take_sign = true;
}

/* ---- asking ---- */

static void take_sample(struct target_watch *t)
{
	struct route_env *env = t->u->env;

	t->writes = env->history.recent.writes;
	t->sample = (struct target_sample){.env = env,
					   .scope = t->u->run,
					   .epoch = &env->history.target_epoch,
					   .done = sample_done,
					   .ctx = t};
	if (env->state == NULL) {
		sample_done(t); /* there is no ledger to compare with */
	} else {
		target_sample_start(&t->sample);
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
		take_sample(t);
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
	t->is_postponed = false;
	scope_timer_start(t->u->run, &t->source_timer, SOURCE_SILENT_MS,
			  check_source, t);
	tick(t);
}

void target_watch_hurry(struct target_watch *t)
{
	t->due_ms = KV_MIN(t->due_ms, sched_now(t->u->env->sched) + SOON_MS);
	tick(t);
}

bool target_watch_has_checked(struct target_watch *t, uint64_t when_ms)
{
	if (t->answered_ms > when_ms) {
		return t->u->env->history.target_sign < ENV_SIGN_DOUBT;
	}
	t->wanted_ms = KV_MAX(t->wanted_ms, when_ms);
	if (may_ask(t) && !is_asking(t)) {
		ask_index(t);
	}
	return false;
}

/* target.c: see target.h. */
#include "agent/upkeep/target.h"

#define ASK_MS 60000

/* In trouble, and in other stages, the history is checked anyway. */
static bool may_ask(const struct target_watch *t)
{
	return upkeep_may_work(t->u) && !t->u->trouble;
}

static void asked_cb(struct store_scan *req)
{
	struct target_watch *t = req->data;

	(void)scope_end(&t->asking);
	count_blame(&req->err, COUNT_TARGET);
	if (req->err.status == KV_OK) {
		t->answered_ms = t->asked_ms;
	}
	if (may_ask(t) && req->err.status != KV_OK) {
		upkeep_want(t->u)->error = req->err;
	} else if (may_ask(t) && (req->page->origin.epoch !=
				      t->u->env->history.target_epoch ||
				  req->page->origin.index < t->index)) {
		upkeep_want(t->u)->check_history = true;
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

static void ask(void *ctx)
{
	struct target_watch *t = ctx;
	struct upkeep *u = t->u;

	target_watch_follow(t);
	if (!may_ask(t) || scope_is_pending(&t->asking)) {
		return;
	}
	if (follow_is_idle(u->stream) && lag_ms(t->lag) > ASK_MS) {
		upkeep_want(u)->check_history = true;
		return;
	}
	ask_index(t);
}

void target_watch_follow(struct target_watch *t)
{
	scope_timer_start(t->u->run, &t->timer, ASK_MS, ask, t);
}

bool target_watch_has_checked(struct target_watch *t, uint64_t when_ms)
{
	if (!may_ask(t) || t->answered_ms > when_ms) {
		return true;
	}
	if (!scope_is_pending(&t->asking)) {
		ask_index(t);
	}
	return false;
}

/* live.c: saves the status of a running route in the state file, where
 * `kvmirror status` reads it. */
#include "agent/upkeep/status/live.h"

#include "store/base/log.h"

#define SOON_MS 500
#define LARGE_LAG_MS 10000

static void save_work(void *ctx)
{
	struct live *l = ctx;
	struct state *st = l->u->env->state;
	struct kv_err err = {0};

	if (state_live_save(st, l->route, &l->status, &err) != KV_OK ||
	    state_details(st, l->route, &l->counted, &err) != KV_OK) {
		/* `status` then shows older values. If the state cannot be
		 * written at all, the next batch reports it. */
		LOG_DEBUG("status not saved", LOG_S("reason", err.text));
	}
}

static void save_done(void *ctx)
{
	struct live *l = ctx;

	l->details = l->counted;
}

static void due(void *ctx)
{
	upkeep_want(((struct live *)ctx)->u)->save_status = true;
}

void live_save(struct live *l, const struct state_live *status)
{
	struct upkeep *u = l->u;

	if (u->env->state == NULL || u->dry_run) {
		return;
	}
	/* The route may take long to close. By then, its row can belong to a
	 * route that a switch has started. */
	if (journal_is_lost(u->env->journal)) {
		return;
	}
	live_note_lag(l, status->lag_ms);
	if (scope_job_is_pending(&l->job)) {
		live_save_soon(l);
	} else if (u->env->route != 0) {
		l->route = u->env->route;
		l->status = *status;
		scope_submit(u->life, &l->job, u->env->worker, save_work,
			     save_done, l);
	}
}

void live_save_soon(struct live *l)
{
	if (!scope_timer_running(&l->timer)) {
		scope_timer_start(l->u->life, &l->timer, SOON_MS, due, l);
	}
}

void live_note_lag(struct live *l, uint64_t lag_ms)
{
	if (l->u->env->follows && lag_ms >= LARGE_LAG_MS &&
	    !scope_timer_running(&l->lag_timer)) {
		scope_timer_start(l->u->life, &l->lag_timer, LARGE_LAG_MS, due,
				  l);
	}
}

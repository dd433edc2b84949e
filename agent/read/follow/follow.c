/* follow.c: follows the source's changes and brings them to the target in
 * order. This file starts and ends a follow, and reports whether anything is
 * under way. The watch is in follow_pull.c, the lane in follow_lane.c.
 *
 * Every event ends in follow_step(), which starts whatever can be started. */
#include "agent/read/follow/follow_int.h"

static void drop_batches(struct follow *f)
{
	struct list *elem;

	while ((elem = list_pop_front(&f->sealed)) != NULL) {
		batch_free(kv_container_of(elem, struct batch, link));
	}
	f->n_sealed = 0;
	batch_free(f->open);
	f->open = NULL;
	store_batch_free(f->pulled);
	f->pulled = NULL;
	received_clear(&f->received);
	f->in_transaction = false;
	f->transaction_is_split = false;
}

static void maybe_end_abort(struct follow *f)
{
	if (!follow_lanes_idle(f) || f->put.busy || f->pulling) {
		return;
	}
	drop_batches(f);
	backlog_put_clear(&f->put);
	follow_return_permit(f);
	f->aborting = false;
	f->mode = FOLLOW_OFF;
	f->put_failed = false;
	f->aborted(f);
}

void follow_step(struct follow *f)
{
	if (f->aborting) {
		maybe_end_abort(f);
		return;
	}
	follow_maybe_relist(f);
	follow_deliver(f);
	follow_maybe_write(f);
	follow_maybe_pull(f);
	follow_update_permit(f);
}

static void task_run(struct sched_task *task)
{
	follow_step(kv_container_of(task, struct follow, task));
}

void follow_init(struct follow *f, struct route_env *env, void *ctx)
{
	memset(f, 0, sizeof *f);
	f->env = env;
	f->ctx = ctx;
	f->task.run = task_run;
	env->watch.task = &f->task;
	list_init(&f->sealed);
	backlog_put_init(&f->put, env, follow_on_backlog_put, f);
	follow_lanes_init(f);
}

void follow_clear(struct follow *f)
{
	PRE(f->watch == NULL && !f->pulling && follow_lanes_idle(f));
	drop_batches(f);
	permit_leave(&f->permit);
	sched_unpost(&f->task);
	backlog_put_clear(&f->put);
	follow_lanes_clear(f);
}

void follow_flush(struct follow *f)
{
	f->in_transaction = false;
	sched_post(f->env->sched, &f->task);
}

void follow_go_live(struct follow *f)
{
	PRE(f->mode == FOLLOW_DRAIN);
	f->mode = FOLLOW_LIVE;
	f->paused = false;
	f->moved_to = KV_MAX(f->moved_to, f->position);
	sched_post(f->env->sched, &f->task);
}

/* Has the lane taken over everything that was pulled? */
static bool lane_has_all(const struct follow *f)
{
	if (!list_empty(&f->sealed)) {
		return false;
	}
	if (f->pulled != NULL && !follow_pull_waits(f)) {
		return false;
	}
	return !f->put.busy && (f->open == NULL || f->open->n == 0);
}

bool follow_is_idle(const struct follow *f)
{
	return follow_lanes_idle(f) && lane_has_all(f);
}

bool follow_only_waits(const struct follow *f)
{
	if (f->n_busy > 0) {
		return apply_is_held(f->lane[0]);
	}
	return apply_only_waits(&f->park) && lane_has_all(f);
}

bool follow_is_idle_but_for_parked(const struct follow *f)
{
	return f->n_busy == 0 && lane_has_all(f) && !f->more;
}

void follow_retry(struct follow *f)
{
	if (f->put_failed) {
		f->put_failed = false;
		if (f->put.n > 0) {
			backlog_put_send(&f->put);
		}
	}
	apply_retry(&f->park);
	for (size_t i = 0; i < f->n_busy; i++) {
		apply_retry(f->lane[i]);
	}
	sched_post(f->env->sched, &f->task);
}

void follow_abort(struct follow *f)
{
	PRE(!f->aborting);
	f->aborting = true;
	follow_close(f);
	sched_timer_stop(&f->gap_timer);
	if (!apply_is_idle(&f->park)) {
		apply_abort(&f->park);
	}
	for (size_t i = 0; i < f->n_busy; i++) {
		apply_abort(f->lane[i]);
	}
	sched_post(f->env->sched, &f->task);
}

/* If nothing is under way: how far the watch has come, even silently. Else 0.
 */
static uint64_t idle_at(const struct follow *f)
{
	if (!follow_is_idle(f) || f->more) {
		return 0;
	}
	if (f->watch == NULL) {
		return f->position;
	}
	return KV_MAX(f->position, store_watch_reached(f->watch));
}

uint64_t follow_passed(const struct follow *f)
{
	return KV_MAX(f->env->pos.reached, idle_at(f));
}

uint64_t follow_reached(const struct follow *f)
{
	uint64_t applied = KV_MAX(f->env->pos.cp.index, f->env->pos.saved);
	uint64_t watched = idle_at(f);

	/* The watch's silence says nothing about keys that it does not know. */
	if (unreported_is_due(&f->env->unreported, watched)) {
		return applied;
	}
	return KV_MAX(applied, watched);
}

/* The first batch in the lanes with changes that are not at the target. */
static const struct batch *oldest_unwritten(const struct follow *f)
{
	for (size_t i = 0; i < f->n_busy; i++) {
		const struct apply *a = f->lane[i];

		if ((a->progress != APPLY_SAVING || a->stopped) &&
		    a->batch->n > 0) {
			return a->batch;
		}
	}
	return NULL;
}

uint64_t follow_oldest_ms(const struct follow *f)
{
	const struct batch *writing = oldest_unwritten(f);
	uint64_t oldest = 0;

	if (writing != NULL) {
		oldest = writing->born_ms;
	} else if (f->n_sealed > 0) {
		const struct list *first = f->sealed.next;

		oldest = kv_container_of(first, struct batch, link)->born_ms;
	} else if (f->open != NULL && f->open->n > 0) {
		oldest = f->open->born_ms;
	} else if (f->mode == FOLLOW_LIVE && f->pulled != NULL) {
		oldest = f->pulled_ms;
	}
	if (f->park.batch != NULL) {
		oldest = oldest == 0 ? f->park.batch->born_ms
				     : KV_MIN(oldest, f->park.batch->born_ms);
	}
	return oldest;
}

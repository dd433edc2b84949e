/* state_watch.c: notices when the state file is removed or replaced while
 * the agent runs, even if no route saves anything. */
#include "agent/process/state_watch.h"

#define CHECK_MS 1000

static void check_fire(struct sched_timer *timer)
{
	struct state_watch *w =
	    kv_container_of(timer, struct state_watch, timer);
	struct kv_err err = {0};
	bool lost = state_check_place(w->state, &err) != KV_OK;

	sched_timer_start(w->sched, timer, CHECK_MS);
	if (lost != w->is_lost) {
		w->is_lost = lost;
		w->changed(w, &err);
	}
}

void state_watch_start(struct state_watch *w)
{
	w->timer.fire = check_fire;
	sched_timer_start(w->sched, &w->timer, CHECK_MS);
}

void state_watch_stop(struct state_watch *w)
{
	sched_timer_stop(&w->timer);
}

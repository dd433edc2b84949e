/* route_marks.c: a route checks once a minute whether its target has become
 * primary, and stops when a check says so; see agent/write/marks.h. The other
 * checks are part of history_check.c and of apply.c. */
#include "agent/route/route_int.h"

#define MARKS_MS 60000

static void checked_cb(struct marks_check *c)
{
	struct route *r = kv_container_of(c, struct route, marks.check);

	r->marks.busy = false;
	if (r->restarting) {
		route_maybe_restart(r);
	} else if (c->err.status != KV_OK) {
		route_trouble(r, &c->err);
	}
}

static void timer_fire(struct sched_timer *t)
{
	struct route *r = kv_container_of(t, struct route, marks.timer);

	sched_timer_start(r->env.sched, t, MARKS_MS);
	/* In the other stages nothing is written before the next check. */
	if (r->stage < STAGE_RECOVER || r->stage > STAGE_FOLLOW ||
	    r->restarting || r->closing || r->marks.busy) {
		return;
	}
	r->marks.check =
	    (struct marks_check){.marks = r->env.marks, .cb = checked_cb};
	r->marks.busy = marks_check_start(&r->marks.check);
	if (!r->marks.busy) {
		route_trouble(r, &r->marks.check.err);
	}
}

void route_marks_start(struct route *r)
{
	if (r->env.marks != NULL) {
		r->marks.timer.fire = timer_fire;
		sched_timer_start(r->env.sched, &r->marks.timer, MARKS_MS);
	}
}

bool route_maybe_cut(struct route *r, const struct kv_err *err)
{
	if (r->env.marks == NULL || !r->env.marks->cut ||
	    err->status != KV_BAD_ARGUMENT) {
		return false;
	}
	if (r->closing) {
		route_end_drain(r);
	} else if (r->p.follow) {
		route_restart_later(r, err, "the target was primary");
	} else {
		r->error = *err;
		route_done(r, err->status);
	}
	return true;
}

/* stall.c: ends a one-shot when nothing has moved for a time. */
#include "agent/upkeep/stall.h"

#include <inttypes.h>

#include "store/internal/source.h"

/* The number of checks within timeout_ms. */
#define STALL_CHECKS 4

static uint64_t steps_of(const struct stall *s)
{
	const struct restore *restore = s->restore;

	return counters_progress(s->counters) + s->backup->req.read +
	       restore->req.read + restore->counters.steps +
	       restore->counters.read;
}

static uint64_t progress_of(const struct stall *s)
{
	const struct route_env *env = s->u->env;

	return env->counts.scanned + env->counts.written + env->pos.cp.index +
	       s->u->stream->position + steps_of(s) +
	       store_answers(env->source) + store_answers(env->target);
}

static void check(void *ctx)
{
	struct stall *s = ctx;
	struct upkeep *u = s->u;
	uint64_t now = sched_now(u->env->sched);
	uint64_t work_done = progress_of(s);

	/* The time does not count while the route waits for its turn, for the
	 * other direction, for its limits, for memory, or because of an error.
	 */
	if (work_done != s->work_done || u->trouble || u->run->canceled ||
	    u->mode == UPKEEP_WAITS || u->env->pace.throttled.waiting > 0 ||
	    u->stream->permit.state == PERMIT_AWAITED) {
		s->work_done = work_done;
		s->since_ms = now;
	}
	s->since_ms = KV_MAX(s->since_ms, store_progress_ms(u->env->source));
	s->since_ms = KV_MAX(s->since_ms, store_progress_ms(u->env->target));
	if (now - s->since_ms < s->timeout_ms) {
		scope_timer_start(u->life, &s->timer,
				  s->timeout_ms / STALL_CHECKS + 1, check, s);
		return;
	}
	upkeep_want(u)->gives_up = true;
	(void)kv_fail(&u->wants.error, KV_TIMED_OUT,
		      "nothing was read, written or confirmed for %" PRIu64
		      " s: source %s, target %s",
		      s->timeout_ms / 1000, store_uri(u->env->source)->shown,
		      store_uri(u->env->target)->shown);
}

void stall_start(struct stall *s)
{
	if (!s->u->env->follows && s->timeout_ms > 0) {
		s->since_ms = sched_now(s->u->env->sched);
		check(s);
	}
}

void stall_stop(struct stall *s)
{
	scope_timer_stop(&s->timer);
}

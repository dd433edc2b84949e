/* fake_contest.c: a client that wins every race for one key. */
#include <stdio.h>

#include "fake_impl.h"

static void rewrite(struct fake_world *w)
{
	char value[32];

	if (w->contest.rewrite != NULL) {
		w->contest.rewrite(w, w->contest.key);
		return;
	}
	(void)snprintf(value, sizeof value, "beat%llu",
		       (unsigned long long)w->index);
	fake_begin(w);
	fake_put(w, w->contest.key, slice_str(value), FAKE_FOREIGN);
	fake_end(w);
}

static void beat(struct sim_event *e)
{
	struct fake_world *w =
	    kv_container_of(e, struct fake_world, contest.event);

	rewrite(w);
	sim_event_start(w->sched, e, false, w->contest.period_ms);
}

void fake_contest_begin(struct fake_world *w, struct slice key,
			uint64_t period_ms)
{
	PRE(w->contest.key.n == 0 && key.n > 0);
	w->contest.key = region_dup(w->region, key);
	w->contest.period_ms = period_ms;
	w->contest.event.fire = beat;
	w->contest.event.what = "contest";
	sim_event_start(w->sched, &w->contest.event, false, period_ms);
	FAKE_TRACE(w, "%s: a client keeps rewriting %.*s", w->name, (int)key.n,
		   (const char *)key.p);
}

void fake_contest_end(struct fake_world *w)
{
	if (w->contest.key.n > 0) {
		w->contest.key = slice_of(NULL, 0);
		sim_event_stop(&w->contest.event);
		FAKE_TRACE(w, "%s: that client stops", w->name);
	}
}

void fake_contest_race(struct fake_world *w, const struct store_op *ops,
		       size_t n)
{
	for (size_t i = 0; w->contest.key.n > 0 && i < n; i++) {
		if (slice_eq(ops[i].key, w->contest.key)) {
			rewrite(w);
		}
	}
}

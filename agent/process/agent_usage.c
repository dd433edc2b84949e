/* agent_usage.c: what the agent's process and its stores use, for metrics. */
#include "agent/process/agent_int.h"
#include "agent/process/loop.h"

static const char *const side_names[] = {[AGENT_SOURCE] = "source",
					 [AGENT_TARGET] = "target"};

static struct store_measure *measure_of(struct agent *a, const struct store *st,
					enum agent_side side)
{
	return usage_store(&a->usage, store_backend(st), side_names[side]);
}

void agent_measure(struct agent_route *r)
{
	struct agent *a = r->agent;

	store_set_measure(r->source, measure_of(a, r->source, AGENT_SOURCE));
	store_set_measure(r->target, measure_of(a, r->target, AGENT_TARGET));
}

void agent_note_backends(struct agent_route *r)
{
	const char *const uris[] = {[AGENT_SOURCE] = r->conf.source,
				    [AGENT_TARGET] = r->conf.target};
	struct store *named;

	for (size_t side = 0; side < KV_COUNT(uris); side++) {
		if (store_name(r->agent->p.registry, uris[side], &named,
			       NULL) == KV_OK) {
			(void)measure_of(r->agent, named,
					 (enum agent_side)side);
			store_forget(named);
		}
	}
}

const struct usage *agent_usage(struct agent *a)
{
	usage_refresh(&a->usage, a->p.sched,
		      a->worker_closing ? NULL : a->worker);
	return &a->usage;
}

uint64_t agent_busy_us(struct agent *a)
{
	return loop_busy_us(a->p.sched);
}

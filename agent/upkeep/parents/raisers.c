/* raisers.c: the budget and the pace for raising counters. */
#include "agent/upkeep/parents/raisers.h"

#include <inttypes.h>

#define RENEW_MS ((uint64_t)24 * 3600 * 1000)
/* A step is a create and a delete. */
#define STEP_WRITES 2
#define STEP_LOG_BYTES 125

struct ensemble {
	struct ensemble *next;
	struct uri *uri; /* of the first store that was seen there */
	struct store_raiser raiser;
	uint64_t renewed_ms;
};

static bool share_server(const struct uri *a, const struct uri *b)
{
	for (size_t i = 0; i < a->n_endpoints; i++) {
		for (size_t k = 0; k < b->n_endpoints; k++) {
			if (strcmp(a->endpoints[i], b->endpoints[k]) == 0) {
				return true;
			}
		}
	}
	return false;
}

static struct store_raiser *raiser_of(struct raisers *all, struct store *target)
{
	const struct uri *uri = store_uri(target);
	uint64_t now = sched_now(store_sched(target));
	struct ensemble *e = all->first;

	while (e != NULL && !share_server(e->uri, uri)) {
		e = e->next;
	}
	if (e == NULL) {
		e = kv_calloc(1, sizeof *e);
		(void)!uri_parse(uri->text, &e->uri, NULL);
		list_init(&e->raiser.line);
		e->next = all->first;
		all->first = e;
	} else if (now - e->renewed_ms < RENEW_MS) {
		return &e->raiser;
	}
	e->raiser.steps_left = STORE_STEP_BUDGET;
	e->renewed_ms = now;
	return &e->raiser;
}

/* Keys come first, so this takes only the writes that they leave. */
static size_t allow(struct store_raising *limits, size_t steps)
{
	struct raising *r = kv_container_of(limits, struct raising, limits);
	struct budget *writes = r->keys;
	size_t taken, allowed;

	if (r->conf != NULL && (writes == NULL || writes->rate == 0)) {
		writes = &r->own;
		budget_set(writes, r->conf->max_writes);
	}
	taken = budget_take_spare(writes, steps * STEP_WRITES);
	allowed = (taken + STEP_WRITES - 1) / STEP_WRITES;
	budget_correct(writes, taken, allowed * STEP_WRITES);
	return allowed;
}

struct store_raising *raising_for_steps(struct raising *r, struct raisers *all,
					struct store *target,
					struct budget *keys)
{
	r->limits = (struct store_raising){.raiser = raiser_of(all, target),
					   .allow = allow};
	r->conf = NULL;
	r->keys = keys;
	return &r->limits;
}

struct store_raising *raising_for_gaps(struct raising *r, struct raisers *all,
				       const struct conf_route *conf,
				       struct store *target,
				       struct budget *keys)
{
	raising_for_steps(r, all, target, keys)->limit =
	    conf->counters == CONF_COUNTERS_ALL ? STORE_RAISE_ALL
						: STORE_RAISE_WITHIN_BUDGET;
	r->conf = conf;
	if (r->own.sched == NULL) {
		budget_init(&r->own, store_sched(target), NULL,
			    conf->max_writes);
	}
	return &r->limits;
}

void raising_pretend(struct raising *r)
{
	r->trial.steps_left = r->limits.raiser->steps_left;
	list_init(&r->trial.line);
	r->limits.raiser = &r->trial;
	r->limits.allow = NULL;
}

char *raising_explain(uint64_t steps, const char *refused)
{
	if (refused != NULL) {
		return kv_asprintf(
		    "the target refuses to raise its counter of sequential "
		    "names (%s); let kvmirror create "
		    "and delete children there, or accept repeated numbers "
		    "with `counters: drop`",
		    refused);
	}
	return kv_asprintf(
	    "raising its counter of sequential names takes %" PRIu64
	    " steps and writes about %" PRIu64
	    " MB to the server's log, which the budget for all counters does "
	    "not allow; allow it with `counters: all`, or accept repeated "
	    "numbers with `counters: drop`",
	    steps, (steps * STEP_LOG_BYTES + 999999) / 1000000);
}

void raisers_clear(struct raisers *all)
{
	while (all->first != NULL) {
		struct ensemble *e = all->first;

		PRE(list_empty(&e->raiser.line));
		all->first = e->next;
		uri_free(e->uri);
		kv_free(e);
	}
}

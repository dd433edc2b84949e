/* process.c: starts, reloads and ends the routes, as agent/process does. */
#include "agent/write/shared.h"
#include "gather.h"

#include "store/internal/holder.h"

#define DRAIN_MS 5000
#define CLOSE_MS 60000

static bool open_stores(struct gather *g, const struct gather_route *r)
{
	struct harness *h = &g->harness;
	struct harness_route *ends = &h->routes[r->number];
	unsigned flags = g->plan.leases ? STORE_LEASES : 0;
	char uri[32];

	/* The target reports this as the sender of a write. */
	g->sched.client = (unsigned)r->number;
	(void)snprintf(uri, sizeof uri, "fake://%s:1", r->name);
	return harness_open_store(h, uri, flags, &ends->source) &&
	       harness_open_store(h, "fake://target:1", flags, &ends->target);
}

static bool open_route(struct gather *g, struct gather_route *r)
{
	struct route_params p = {.conf = &r->conf,
				 .follow = true,
				 .batch_ops = BATCH_KEYS,
				 .window = 2};

	r->conf.n_exclude = 0;
	for (size_t k = 0; k < KEYS; k++) {
		if (r->keys[k].is_excluded) {
			(void)snprintf(r->patterns[k], sizeof r->patterns[k],
				       "%s", key_names[k]);
			r->exclude[r->conf.n_exclude++] = r->patterns[k];
		}
	}
	return harness_open_route(&g->harness, r->number, p);
}

static struct route_sharing sharing_of(struct gather *g,
				       const struct gather_route *r)
{
	struct route_sharing s = {.route = route_of(g, r),
				  .others = kv_calloc(g->n, sizeof *s.others),
				  .n = g->n - 1,
				  .n_before = r->rank};

	for (size_t i = 0; i < g->n; i++) {
		const struct gather_route *other = &g->routes[i];
		size_t at =
		    other->rank > r->rank ? other->rank - 1 : other->rank;

		if (other != r) {
			s.others[at].env = route_env_of(route_of(g, other));
			s.others[at].name = other->name;
		}
	}
	return s;
}

void process_share(struct gather *g)
{
	struct route_sharing all[ROUTES];

	for (size_t i = 0; i < g->n; i++) {
		all[g->routes[i].rank] = sharing_of(g, &g->routes[i]);
	}
	route_share(all, g->n);
}

void process_start(struct gather *g)
{
	trace("agent: starts");
	if (!harness_start(&g->harness)) {
		return;
	}
	for (size_t i = 0; i < g->n; i++) {
		if (!open_stores(g, &g->routes[i]) ||
		    !open_route(g, &g->routes[i])) {
			return;
		}
	}
	process_share(g);
	for (size_t i = 0; i < g->n; i++) {
		route_start(route_of(g, &g->routes[i]));
	}
}

void process_step(struct gather *g)
{
	if (!sim_sched_step(&g->sched)) {
		g->sched.now_ms += 1000;
	}
	if (g->has_new_commit) {
		model_read_state(g);
	}
}

void process_run_for(struct gather *g, uint64_t ms)
{
	uint64_t until = g->sched.now_ms + ms;

	while (g->sched.now_ms < until && !run_failed()) {
		process_step(g);
	}
}

void process_crash(struct gather *g)
{
	trace("agent: crashes");
	g->counts->crashes++;
	open_writes_note_crash(g);
	harness_crash(&g->harness);
	for (size_t i = 0; i < g->n; i++) {
		g->routes[i].awaits_answer = false;
	}
}

void process_stop(struct gather *g)
{
	uint64_t until = g->sched.now_ms + CLOSE_MS;

	trace("agent: stops");
	harness_close(&g->harness, DRAIN_MS);
	while (!harness_has_closed(&g->harness)) {
		if (g->sched.now_ms > until) {
			run_fail("the agent does not close");
			return;
		}
		process_step(g);
	}
	harness_exit(&g->harness);
}

void process_close_route(struct gather *g, struct gather_route *r)
{
	uint64_t until = g->sched.now_ms + CLOSE_MS;
	struct store *target = g->harness.routes[r->number].target;

	harness_close_route(&g->harness, r->number, DRAIN_MS);
	while (route_of(g, r) != NULL) {
		if (g->sched.now_ms > until) {
			run_fail("route %s does not close", r->name);
			return;
		}
		process_step(g);
	}
	/* The agent would close the store, which stops renewing its session. */
	if (target->lease != NULL) {
		store_hold_lost(target->lease,
				&(struct kv_err){.status = KV_CANCELED});
	}
}

void process_reopen_route(struct gather *g, struct gather_route *r)
{
	if (!run_failed() && open_route(g, r)) {
		process_share(g);
		route_start(route_of(g, r));
	}
}

/* plan.c: draws a seed's stores, routes and kinds of events. */
#include "gather.h"

const char *const key_names[KEYS] = {"/a", "/a/b", "/c", "/d", "/d/e", "/f"};

static void draw_world(struct gather *g, const struct seeds_run *run, size_t i)
{
	static const char *const names[ROUTES + 1] = {"red", "green", "blue",
						      "target"};
	bool is_source = i < ROUTES;
	struct fake_world *w = is_source ? &g->routes[i].source : &g->target;
	struct store_caps *c = &w->kind.caps;

	fake_world_init(w, names[i], &g->sched, run->region);
	sim_rand_init(&w->rand, run->number, 10 + i);
	/* Real servers do not give out the same IDs of leases. */
	w->leases_after = is_source ? 1000000 * (uint64_t)(i + 1) : 0;
	w->counts = &g->fake_counts;
	w->trace = trace_is_on() ? trace_world : NULL;
	w->applied = check_applied;
	w->unanswered = open_writes_note_lost;
	w->expired = model_note_expired;
	w->ctx = g;
	w->kind.at = one_in(g, 2);
	w->kind.czxid = !is_source && one_in(g, 2);
	w->kind.watch_buffers = true;
	w->kind.latency = (unsigned)sim_range(&g->rand, 1, 20);
	c->atomic = one_in(g, 2);
	c->told_deletes = !is_source || one_in(g, 2);
	c->resumable = c->told_deletes;
	c->sorted_keys = true;
	c->max_ops = 8;
	c->max_bytes = 4096;
	c->max_value = 64;
	c->max_key = 48;
	c->write_timeout_ms = one_in(g, 3) ? 1000 : 200;
	c->scan_page = 3;
	c->leases = g->plan.leases;
	c->named_leases = c->leases && run->number % 4 == 1;
	g->sched.worlds[i] = w;
}

static void draw_route(struct gather *g, size_t i, bool has_fuse)
{
	static const struct conf_max_delete off = {CONF_FUSE_PERCENT, 100};
	static const struct conf_max_delete fuses[] = {{CONF_FUSE_DEFAULT, 0},
						       {CONF_FUSE_COUNT, 0},
						       {CONF_FUSE_COUNT, 1},
						       {CONF_FUSE_PERCENT, 50}};
	struct gather_route *r = &g->routes[i];

	(void)snprintf(r->name, sizeof r->name, "%s", r->source.name);
	r->number = i;
	r->rank = i;
	r->conf = (struct conf_route){.name = r->name,
				      .conflict = g->plan.conflict,
				      .exclude = r->exclude,
				      .max_delete = off};
	if (has_fuse) {
		r->conf.max_delete =
		    fuses[sim_below(&g->rand, KV_COUNT(fuses))];
	}
	trace("route %s: its source's deletes are %s", r->name,
	      r->source.kind.caps.told_deletes ? "reported" : "inferred");
}

static void draw_events(struct gather *g)
{
	static const enum conf_conflict policies[] = {
	    CONF_SOURCE_WINS, CONF_TARGET_WINS, CONF_STOP};
	struct gather_plan *p = &g->plan;

	p->moves = one_in(g, 3);
	p->faults = one_in(g, 2);
	p->pauses = one_in(g, 2);
	p->reorders = one_in(g, 3);
	p->outages = one_in(g, 3);
	p->conflict = policies[sim_below(&g->rand, KV_COUNT(policies))];
	/* Both cause conflicts, and the operator resolves none. */
	if (p->conflict != CONF_STOP) {
		p->filters = one_in(g, 3);
		p->clients = one_in(g, 3);
	}
	trace("conflict: %s%s", conf_conflict_name(p->conflict),
	      p->faults ? ", faults" : "");
}

void plan_draw(struct gather *g, const struct seeds_run *run)
{
	bool has_fuse;

	sim_rand_init(&g->rand, run->number, 1);
	sim_sched_init(&g->sched, run->number);
	trace_set_clock(&g->sched);
	g->n = (size_t)sim_range(&g->rand, 2, ROUTES);
	has_fuse = !one_in(g, 3);
	g->plan.leases = run->number % 2 == 1;
	draw_events(g);
	for (size_t i = 0; i <= ROUTES; i++) {
		draw_world(g, run, i);
	}
	for (size_t i = 0; i < g->n; i++) {
		draw_route(g, i, has_fuse);
		g->routes[i].conf.verify_every_ms =
		    rounds_every_ms(run->number);
	}
	if (packed_is_chosen(run->number)) {
		packed_draw(&g->target, 4, 14);
		g->target.kind.latency /= 2; /* a lull must clear the backlog */
		g->plan.bursts = true;
	}
	fake_begin(&g->target);
	fake_put(&g->target, slice_str(FOREIGN_KEY), slice_str("x"),
		 FAKE_FOREIGN);
	fake_end(&g->target);
}

void plan_start_faults(struct gather *g)
{
	static const struct fake_faults faults = {
	    .cut = 5, .unreachable = 5, .lost_write = 20, .timed_out = 5};

	for (size_t i = 0; g->plan.faults && i <= ROUTES; i++) {
		if (one_in(g, 2)) {
			g->sched.worlds[i]->faults = faults;
		}
	}
	if (g->plan.faults && one_in(g, 3)) {
		g->target.faults.lost_write = 300;
	}
}

void plan_end_faults(struct gather *g)
{
	for (size_t i = 0; i <= ROUTES; i++) {
		g->sched.worlds[i]->faults = (struct fake_faults){0};
	}
}

static int refuse_all(struct fake_world *w KV_UNUSED,
		      enum fake_access access KV_UNUSED,
		      struct slice key KV_UNUSED)
{
	return KV_NOT_REACHABLE;
}

static int deny_all(struct fake_world *w KV_UNUSED,
		    enum fake_access access KV_UNUSED,
		    struct slice key KV_UNUSED)
{
	return KV_DENIED;
}

void plan_maybe_cut_off(struct gather *g)
{
	if (g->plan.outages && one_in(g, 800)) {
		struct gather_route *r = any_route(g);

		trace("the source of %s goes down", r->name);
		g->counts->outages++;
		r->is_cut_off = true;
		r->source.screen = one_in(g, 2) ? refuse_all : deny_all;
	}
}

void plan_end_outages(struct gather *g)
{
	for (size_t i = 0; i < g->n; i++) {
		g->routes[i].is_cut_off = false;
		g->routes[i].source.screen = NULL;
	}
}

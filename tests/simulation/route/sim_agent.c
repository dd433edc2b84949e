/* sim_agent.c: the agent under test: started, crashed, closed; and its state
 * file, which alone outlives it. */
#include "agent/route/route_int.h"
#include "sim.h"

/* Call this whenever the harness has changed. */
static void show_harness(struct sim *sim)
{
	const struct harness *h = &sim->harness;

	if (h->life == LIFE_DOWN) {
		sim->agent = (struct sim_agent){0};
		sim->writes_forbidden = false;
	}
	sim->agent.life = h->life;
	sim->agent.route = h->routes[0].route;
	sim->state = h->state;
}

static void route_closed(void *ctx)
{
	struct sim *sim = ctx;

	show_harness(sim);
	beside_end(&sim->beside);
}

void sim_agent_init(struct sim *sim)
{
	harness_init(&sim->harness, &sim->sched, sim->mem);
	sim->harness.routes_closed = route_closed;
	sim->harness.ctx = sim;
}

/* Kept for a power cut later on. */
void sim_agent_remember_state(struct sim *sim)
{
	/* A copy from before the agent has met a new era could not tell it from
	 * the old one. */
	if (sim->state == NULL || sim->era_dirty) {
		return;
	}
	state_copy_take(&sim->old_state, sim->state);
	sim->old_state_stamp = sim->target.n_txs;
	trace("agent: an older copy of the state is kept");
}

/* ---- start --------------------------------------------------------------- */

static void changed(struct route *r, void *ctx KV_UNUSED)
{
	struct route_status st;

	route_status(r, &st);
	trace("agent: phase %s%s%s%s%s", route_phase_name(st.phase),
	      st.held == NULL ? "" : ", held: ", st.held == NULL ? "" : st.held,
	      st.error.status == KV_OK ? "" : ", error: ",
	      st.error.status == KV_OK ? "" : st.error.text);
}

static void plan_item(struct route *r, const struct route_plan *p, void *ctx)
{
	(void)r;
	(void)p;
	(void)ctx;
}

static bool open_stores(struct sim *sim)
{
	struct harness *h = &sim->harness;
	unsigned both = (sim->plan.attrs ? STORE_ATTRS : 0) |
			(sim->plan.leases ? STORE_LEASES : 0);
	unsigned source = both | (sim->plan.skip ? STORE_LEASES : 0);

	return harness_open_store(h, sim->source_uri, source,
				  &h->routes[0].source) &&
	       harness_open_store(h, sim->target_uri, both | STORE_CREATE,
				  &h->routes[0].target);
}

static void tune(const struct sim *sim, struct route *r, struct store *source)
{
	source->hub_batches = 1 + sim->seed % 6;
	/* As if it had been found already that the target is far away. */
	r->env.pace.stream_ops = env_most_ops(&r->env);
}

static void draw_params(struct sim *sim, struct route_params *p)
{
	struct sim_agent *a = &sim->agent;

	a->dry_run = !sim->quiet && sim_chance(&sim->rand, 1, 25);
	a->one_shot = sim->plan.one_shot || a->dry_run;
	*p = (struct route_params){.conf = &sim->conf,
				   .follow = !a->one_shot,
				   .dry_run = a->dry_run,
				   .timeout_ms = a->one_shot ? 30000 : 0,
				   .batch_ops = sim->batch_ops,
				   .window = sim->window,
				   .changed = changed,
				   .plan = plan_item};
	/* The last one-shot repairs what the stream cannot see. */
	p->repair = a->one_shot && !a->dry_run &&
		    (sim->quiet || sim_chance(&sim->rand, 1, 10));
}

void sim_agent_start(struct sim *sim)
{
	struct sim_agent *a = &sim->agent;
	struct harness *h = &sim->harness;
	struct route_params params;

	PRE(a->life == LIFE_DOWN);
	if (sim->plan.new_filter && !sim->quiet &&
	    sim_chance(&sim->rand, 1, 4)) {
		plan_new_filter(sim);
	}
	if (h->state == NULL) {
		harness_load_state(h, sim->fresh_state);
	}
	draw_params(sim, &params);
	if (!harness_start(h) || !open_stores(sim) ||
	    !harness_open_route(h, 0, params)) {
		return;
	}
	show_harness(sim);
	tune(sim, a->route, h->routes[0].source);
	trace("agent: start%s%s%s", a->one_shot ? ", one-shot" : "",
	      a->dry_run ? ", dry run" : "", params.repair ? ", repair" : "");
	sim->counts->starts++;
	sim->counts->one_shots += a->one_shot;
	sim->counts->dry_runs += a->dry_run;
	sim->writes_forbidden = a->dry_run;
	sim->last_saved = 0;
	if (sim->left_open) {
		/* Nobody can know when those writes left: only that it was
		 * before this start. */
		check_disturb(sim);
	}
	beside_start(&sim->beside, h->routes[0].source);
	route_start(a->route);
	sim_agent_look(sim);
}

void sim_agent_look(struct sim *sim)
{
	struct sim_agent *a = &sim->agent;

	if (a->life != LIFE_DOWN && a->route != NULL) {
		route_status(a->route, &a->status);
	}
}

/* Counters of a life that ends. */
static void count_life(struct sim *sim)
{
	sim->counts->followed +=
	    sim->agent.status.phase == ROUTE_FOLLOWING ? 1 : 0;
}

/* ---- crash --------------------------------------------------------------- */

/* Keys that it wrote since the older state: it will not know them. */
void sim_agent_went_back(struct sim *sim, size_t n_txs)
{
	sim->counts->older_states++;
	for (size_t i = 0; i < sim->n_keys; i++) {
		sim->keys[i].owe_conflict = false; /* lost with it */
	}
	for (size_t i = n_txs; i < sim->target.n_txs; i++) {
		const struct fake_tx *tx = &sim->target.txs[i];

		for (size_t k = 0; k < tx->n; k++) {
			const struct fake_event *e = &tx->events[k];
			struct sim_key *key =
			    sim_key_of_target(sim, e->key->key);

			if (key != NULL &&
			    e->key->revs[e->rev].writer == FAKE_AGENT) {
				/* Told again from the older position, it may
				 * go the same way once more. */
				key->orphan = true;
				key->was_orphan = true;
				key->pos = 0;
			}
		}
	}
}

/* A delete that got no answer counts for the fuse when the key is found gone.
 * It is not known any more where the agent was killed after it had put the key
 * again, and before it had saved either. Whether it had is not looked at. */
void sim_agent_forget_deletes(struct sim *sim)
{
	for (size_t i = 0; i < sim->n_keys; i++) {
		struct sim_key *k = &sim->keys[i];
		const struct fake_key *fk = fake_find(&sim->target, k->target);
		size_t n = fk == NULL ? 0 : fk->n;

		if (n > 2 && n != k->forgotten && fk->revs[n - 1].present &&
		    fk->revs[n - 1].writer == FAKE_AGENT &&
		    !fk->revs[n - 2].present &&
		    fk->revs[n - 2].writer == FAKE_AGENT &&
		    sim->agent_deletes > 0) {
			k->forgotten = n;
			sim->agent_deletes--;
			sim->unsure_deletes++;
		}
	}
}

void sim_agent_crash(struct sim *sim, bool older)
{
	count_life(sim);
	sim->counts->crashes++;
	older = older && sim->old_state.bytes != NULL;
	orders_crash(sim, older);
	trace("agent: crash%s", older ? ", an older state" : "");
	sim_wrap_end_group(sim, true);
	check_checkpoint(sim);
	beside_end(&sim->beside);
	harness_crash(&sim->harness);
	show_harness(sim);
	sim_agent_forget_deletes(sim);
	if (!list_empty(&sim->target.late_writes)) {
		sim->counts->crashes_late_writes++;
	}
	check_disturb(sim);
	if (older) {
		/* The machine was away for longer than a write may take. */
		fake_settle(&sim->target);
		sim_agent_went_back(sim, (size_t)sim->old_state_stamp);
		harness_load_state(&sim->harness,
				   state_copy_bytes(&sim->old_state));
		show_harness(sim);
	}
}

/* ---- close --------------------------------------------------------------- */

void sim_agent_close(struct sim *sim)
{
	struct sim_agent *a = &sim->agent;
	uint64_t drain =
	    sim_chance(&sim->rand, 1, 3) ? 0 : sim_range(&sim->rand, 1, 10000);

	PRE(a->life == LIFE_UP);
	count_life(sim);
	trace("agent: close, drain %llu ms", (unsigned long long)drain);
	sim->counts->closes++;
	a->drain_until_ms = 0;
	/* The news of a failure may be on its way for a while; what would hold
	 * the route ends the drain, and so does what waits for a write that may
	 * still land. */
	if (drain > 0 && a->status.phase == ROUTE_FOLLOWING &&
	    sim->conf.conflict != CONF_STOP &&
	    sim->conf.max_delete.kind == CONF_FUSE_PERCENT &&
	    sim->conf.max_delete.n >= 100 && !a->route->run.canceled &&
	    sim->sched.now_ms > sim->calm_ms &&
	    sim->sched.now_ms > sim->fault_ms + 1000 &&
	    sim->sched.steps > sim->fault_step + 100) {
		a->drain_until_ms = sim->sched.now_ms + drain;
		a->drain_moved_ms = sim->sched.now_ms;
		a->drain_seen = a->status.seen;
		a->drain_saved = a->status.saved;
		a->drain_faults = check_faults(sim);
	}
	harness_close(&sim->harness, drain);
	show_harness(sim);
}

void sim_agent_reap(struct sim *sim)
{
	if (!harness_has_closed(&sim->harness)) {
		return;
	}
	sim_wrap_end_group(sim, false);
	check_checkpoint(sim);
	check_drained(sim);
	harness_exit(&sim->harness);
	show_harness(sim);
	trace("agent: closed");
}

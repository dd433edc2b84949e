/* ha_agent.c: one of several agents. It treats its lead as agent/process does.
 */
#include <stdio.h>
#include <stdlib.h>

#include "fake_store.h"
#include "ha.h"

void ha_enter(struct sim *sim, struct ha_agent *a)
{
	sim_mem_apart(a == NULL ? sim->mem : &a->mem, sim->plan.apart);
}

void ha_save(struct ha_agent *a, struct ha_file *to)
{
	free(to->bytes);
	to->bytes = agent_copy_state(a->sim, a->state, &to->n);
}

/* ---- opening ---- */

static void lead_changed(void *ctx)
{
	static const char *const roles[] = {"asking", "standby", "loading",
					    "leader", "lost",	 "off"};
	struct ha_agent *a = ctx;
	struct lead_status st = lead_status(a->lead);

	sim_trace(a->sim, "agent %s: %s %s", a->name, roles[st.role],
		  st.error.text);
}

static bool open_lead(struct ha_agent *a, struct kv_err *err)
{
	const struct sim *sim = a->sim;
	char *uri = marks_uri(a->parts.target, NULL);
	int rv = store_open(&a->parts.registry, &a->sched.base, uri,
			    STORE_CREATE, &a->meta, err);
	char *dir;

	kv_free(uri);
	if (rv != KV_OK) {
		return false;
	}
	/* The target's tiny limits are there to quarantine keys. These cut the
	 * journal into pieces, and let it outgrow its base soon. */
	a->meta->caps.max_key = 0;
	a->meta->caps.max_value = (size_t)256 << (sim->seed % 4);
	dir = journal_dir(NULL, sim->conf.name, a->parts.target);
	(void)snprintf(sim->ha->dir, sizeof sim->ha->dir, "%s", dir);
	kv_free(dir);
	a->lead = lead_open(&(struct lead_params){
	    .place = {&a->sched.base, a->parts.worker, a->state, sim->conf.name,
		      a->meta, sim->ha->dir},
	    .target = a->parts.target,
	    .me = a->name,
	    .ttl_ms = sim->ha->ttl_ms,
	    .mode = sim->ha->setting == HA_ENDING ? LEAD_END : LEAD_WAIT,
	    .changed = lead_changed,
	    .ctx = a});
	return true;
}

static void open_route(struct ha_agent *a)
{
	struct sim *sim = a->sim;
	struct ha *ha = sim->ha;
	struct route_params p = {.sched = &a->sched.base,
				 .worker = a->parts.worker,
				 .state = a->state,
				 .conf = &sim->conf,
				 .follow = true,
				 .batch_ops = sim->batch_ops,
				 .window = sim->window,
				 .changed = agent_changed,
				 .ctx = sim};
	bool on = ha->setting == HA_FIRST || ha->setting == HA_ON;
	struct kv_err err = {0};

	a->sched.client = ++ha->clients;
	ha->unfenced = on ? ha->unfenced : ha->clients;
	sim->conf.ha_ttl_ms = on ? ha->ttl_ms : 0;
	sim_trace(sim, "agent %s: opens as client %u", a->name, ha->clients);
	if (!agent_open_stores(sim, &a->parts, &a->sched.base, &err) ||
	    (ha->setting != HA_OFF && !open_lead(a, &err))) {
		sim_fail(sim, "start: %s", err.text);
		return;
	}
	p.source = a->parts.source;
	p.target = a->parts.target;
	p.journal = on ? lead_journal(a->lead) : NULL;
	if (route_open(&p, &a->parts.route, &err) != KV_OK) {
		sim_fail(sim, "route_open: %s", err.text);
		return;
	}
	a->parts.life = AGENT_UP;
	if (a->lead != NULL) {
		lead_start(a->lead);
	}
}

void ha_start(struct ha_agent *a)
{
	struct sim *sim = a->sim;
	bool fresh = a->file.bytes == NULL;
	struct kv_err err = {0};

	PRE(a->parts.life == AGENT_DOWN);
	ha_enter(sim, a);
	if (state_from_dump(fresh ? sim->template_bytes : a->file.bytes,
			    fresh ? sim->template_n : a->file.n, &a->state,
			    &err) != KV_OK) {
		sim_fail(sim, "state_from_dump: %s", err.text);
		return;
	}
	sim->counts->starts++;
	a->exits = false;
	a->parts.worker = worker_open(&a->sched.base, "state");
	open_route(a);
	ha_react(a);
	ha_look(sim);
}

/* ---- closing ---- */

static void part_closed(void *ctx)
{
	struct ha_agent *a = ctx;

	a->parts.closing--;
}

static void lead_closed(void *ctx)
{
	struct ha_agent *a = ctx;

	a->parts.closing = a->meta == NULL ? 2 : 3;
	store_close(a->parts.source, part_closed, a);
	store_close(a->parts.target, part_closed, a);
	if (a->meta != NULL) {
		store_close(a->meta, part_closed, a);
	}
	a->meta = NULL;
	a->lead = NULL;
}

static void route_closed(void *ctx)
{
	struct ha_agent *a = ctx;

	a->parts.route = NULL;
	a->started = false;
	if (a->lead == NULL) {
		lead_closed(a);
	} else {
		lead_close(a->lead, lead_closed, a);
	}
}

static void close_route(struct ha_agent *a, uint64_t drain_ms)
{
	a->parts.life = AGENT_CLOSING;
	a->parts.closing = 1; /* until lead_closed says what is left */
	route_close(a->parts.route, drain_ms, route_closed, a);
}

void ha_stop(struct ha_agent *a)
{
	struct sim *sim = a->sim;

	sim_trace(sim, "agent %s: stop", a->name);
	sim->counts->closes++;
	a->exits = true;
	if (a->parts.life == AGENT_UP) {
		ha_enter(sim, a);
		close_route(a, sim_below(&sim->rand, 3) * 2500);
		ha_look(sim);
	}
}

/* Only the file is left. */
static void end_process(struct ha_agent *a)
{
	ha_save(a, &a->file);
	state_close(a->state);
	a->state = NULL;
	a->parts = (struct sim_agent){.life = AGENT_DOWN};
}

void ha_kill(struct ha_agent *a)
{
	struct sim *sim = a->sim;

	sim_trace(sim, "agent %s: kill -9", a->name);
	sim->counts->crashes++;
	if (sim->ha->asked == a) {
		orders_crash(sim, false);
	}
	ha_enter(sim, sim->ha->leader);
	fake_stores_forget(&sim->source, &a->sched);
	fake_stores_forget(&sim->target, &a->sched);
	sim_sched_forget_agent(&a->sched);
	end_process(a);
	sim_mem_drop(&a->mem);
	a->meta = NULL;
	a->lead = NULL;
	a->started = false;
	a->reads = false;
	a->frozen_until_ms = 0;
	ha_look(sim);
}

static void all_closed(struct ha_agent *a)
{
	struct worker *worker = a->parts.worker;

	store_registry_free(&a->parts.registry);
	if (!a->exits) {
		open_route(a);
	} else if (worker != NULL) {
		a->parts.worker = NULL;
		a->parts.closing = 1;
		worker_close(worker, part_closed, a);
	} else {
		end_process(a);
		sim_trace(a->sim, "agent %s: has exited", a->name);
		if (a->mem.n > 0 || !sim_sched_agent_gone(&a->sched)) {
			sim_fail(a->sim, "leak: %zu blocks, or tasks or timers",
				 a->mem.n);
			sim_mem_print(&a->mem, a->sim->verbose ? 10 : 0);
		}
	}
}

void ha_react(struct ha_agent *a)
{
	struct ha *ha = a->sim->ha;
	enum lead_role role;

	if (a->parts.life == AGENT_CLOSING && a->parts.closing == 0) {
		all_closed(a);
	}
	if (a->parts.life != AGENT_UP) {
		return;
	}
	role = a->lead == NULL ? LEAD_OFF : lead_status(a->lead).role;
	if (role == LEAD_LOST) {
		a->sim->counts->leads_lost++;
		close_route(a, 0);
	} else if (!a->started && (role == LEAD_LEADER || role == LEAD_OFF)) {
		ha->setting = role == LEAD_OFF ? HA_OFF : ha->setting;
		a->started = true;
		if (!ha->only_loads) {
			route_start(a->parts.route);
		}
	}
}

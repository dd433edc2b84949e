/* ha_agent.c: starts, stops and kills a real agent, as `kvmirror run` does. */
#include "agent/cutover/cutover.h"
#include "ha.h"

void ha_enter(struct sim *sim, struct ha_agent *a)
{
	sim_mem_apart(a == NULL ? sim->mem : &a->mem, sim->plan.apart);
	ha_wrap_set(a);
}

struct agent_route *ha_route_of(const struct ha_agent *a)
{
	return a->life == LIFE_UP ? agent_find(a->agent, a->sim->conf.name)
				  : NULL;
}

/* ---- start ---- */

static void changed(struct agent_route *r, void *ctx)
{
	const struct ha_agent *a = ctx;
	struct route_status st;

	if (!trace_is_on()) {
		return;
	}
	agent_status(r, &st);
	trace("agent %s: %s %s %s%s", a->name, agent_role_name(agent_role(r)),
	      route_phase_name(st.phase), st.held == NULL ? "" : st.held,
	      st.error.text);
}

static void loaded(struct agent_load *load)
{
	struct ha_agent *a = kv_container_of(load, struct ha_agent, load);
	const struct sim *sim = a->sim;
	struct kv_err err = {0};
	struct conf_route conf;
	struct agent_route *r;

	if (load->err.status != KV_OK) {
		run_fail("agent_load: %s", load->err.text);
		return;
	}
	if (a->exits) {
		return;
	}
	conf_route_copy(&sim->conf, &conf);
	conf.source = kv_strdup(sim->source_uri);
	conf.target = kv_strdup(sim->target_uri);
	conf.keep_replaced = CONF_KEEP_OFF; /* it has no store for files */
	if (agent_add(a->agent, &conf, &r, &err) != KV_OK) {
		run_fail("agent_add: %s", err.text);
		return;
	}
	agent_start(r);
}

void ha_start(struct ha_agent *a)
{
	struct sim *sim = a->sim;
	struct ha *ha = sim->ha;
	bool has_ha = ha->setting == HA_FIRST || ha->setting == HA_ON;
	struct agent_params p = {.sched = &a->sched.base,
				 .registry = &a->registry,
				 .hooks = &cutover_hooks,
				 .state_path = "",
				 .state_flags = STATE_MEMORY,
				 .follow = true,
				 .patient = true,
				 .reload = true,
				 .changed = changed,
				 .ctx = a};
	struct kv_err err = {0};

	PRE(a->life == LIFE_DOWN);
	trace("agent %s: start", a->name);
	ha_enter(sim, a);
	sim->conf.ha_ttl_ms = has_ha ? ha->ttl_ms : 0;
	if (store_register(&a->registry, &ha->ops, &err) != KV_OK ||
	    agent_open(&p, &a->agent, &err) != KV_OK) {
		run_fail("start: %s", err.text);
		return;
	}
	sim->counts->starts++;
	a->life = LIFE_UP;
	ha_new_client(a);
	a->load = (struct agent_load){.done = loaded};
	agent_load(a->agent, &a->load);
	ha_look(sim);
}

/* ---- the end of the process ---- */

void ha_stop(struct ha_agent *a)
{
	PRE(a->life != LIFE_DOWN);
	trace("agent %s: stop", a->name);
	a->sim->counts->closes++;
	a->exits = true;
	a->life = LIFE_CLOSING;
	ha_enter(a->sim, a);
	agent_stop(a->agent);
	ha_look(a->sim);
}

static void forget_process(struct ha_agent *a)
{
	PRE(a->state == NULL);
	a->life = LIFE_DOWN;
	a->exits = false;
	a->registry = (struct store_registry){0};
	a->agent = NULL;
	a->route = NULL;
	a->reads = false;
	a->frozen_until_ms = 0;
}

void ha_reap(struct ha_agent *a)
{
	if (!a->exits || !sim_sched_agent_gone(&a->sched)) {
		return;
	}
	agent_free(a->agent);
	store_registry_free(&a->registry);
	forget_process(a);
	trace("agent %s: has exited", a->name);
	check_nothing_left(&a->sched, &a->mem);
}

void ha_kill(struct ha_agent *a)
{
	struct sim *sim = a->sim;

	trace("agent %s: kill -9", a->name);
	sim->counts->crashes++;
	if (sim->ha->asked == a) {
		orders_crash(sim, false);
	}
	ha_enter(sim, sim->ha->leader);
	fake_stores_forget(&sim->source, &a->sched);
	fake_stores_forget(&sim->target, &a->sched);
	sim_sched_forget_agent(&a->sched);
	ha_enter(sim, a);
	state_close(a->state);
	sim_mem_drop(&a->mem);
	forget_process(a);
	ha_look(sim);
}

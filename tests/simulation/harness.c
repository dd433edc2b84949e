/* harness.c: gives simulated routes a state, its worker and fake stores. */
#include "harness.h"

#include "trace.h"

void harness_init(struct harness *h, struct sim_sched *sched,
		  struct sim_mem *mem)
{
	*h =
	    (struct harness){.sched = sched, .mem = mem, .ops = fake_store_ops};
}

static void close_state(struct harness *h)
{
	if (h->state != NULL) {
		state_close(h->state);
		h->state = NULL;
	}
}

void harness_load_state(struct harness *h, struct slice bytes)
{
	PRE(h->life == LIFE_DOWN);
	close_state(h);
	h->state = state_copy_open(bytes);
}

void harness_free(struct harness *h)
{
	close_state(h);
}

/* ---- start --------------------------------------------------------------- */

bool harness_start(struct harness *h)
{
	struct kv_err err = {0};

	PRE(h->life == LIFE_DOWN && h->state != NULL);
	h->worker = worker_open(&h->sched->base, "state");
	POST(h->worker != NULL);
	if (store_register(&h->registry, &h->ops, &err) != KV_OK) {
		run_fail("store_register: %s", err.text);
		return false;
	}
	h->life = LIFE_UP;
	return true;
}

bool harness_open_store(struct harness *h, const char *uri, unsigned flags,
			struct store **out)
{
	struct kv_err err = {0};

	PRE(h->life == LIFE_UP && *out == NULL);
	if (store_open(&h->registry, &h->sched->base, uri, flags, out, &err) !=
	    KV_OK) {
		run_fail("store_open: %s", err.text);
		return false;
	}
	return true;
}

bool harness_open_route(struct harness *h, size_t i, struct route_params params)
{
	struct harness_route *r = &h->routes[i];
	struct kv_err err = {0};

	PRE(h->life == LIFE_UP && r->route == NULL);
	r->harness = h;
	params.sched = &h->sched->base;
	params.worker = h->worker;
	params.state = h->state;
	params.source = r->source;
	params.target = r->target;
	if (route_open(&params, &r->route, &err) != KV_OK) {
		run_fail("route_open: %s", err.text);
		return false;
	}
	return true;
}

/* ---- crash --------------------------------------------------------------- */

static void forget_process(struct harness *h)
{
	h->life = LIFE_DOWN;
	h->registry = (struct store_registry){0};
	h->worker = NULL;
	h->closing = 0;
	for (size_t i = 0; i < HARNESS_ROUTES; i++) {
		h->routes[i] = (struct harness_route){0};
	}
}

void harness_crash(struct harness *h)
{
	struct state_copy file = {0};

	PRE(h->life != LIFE_DOWN);
	state_copy_take(&file, h->state);
	for (size_t i = 0; i < KV_COUNT(h->sched->worlds); i++) {
		if (h->sched->worlds[i] != NULL) {
			fake_forget_agent(h->sched->worlds[i]);
		}
	}
	sim_sched_forget_agent(h->sched);
	close_state(h);
	sim_mem_drop(h->mem);
	forget_process(h);
	harness_load_state(h, state_copy_bytes(&file));
	state_copy_clear(&file);
}

/* ---- close --------------------------------------------------------------- */

static bool has_open_route(const struct harness *h)
{
	for (size_t i = 0; i < HARNESS_ROUTES; i++) {
		if (h->routes[i].route != NULL) {
			return true;
		}
	}
	return false;
}

static void part_closed(void *ctx)
{
	struct harness *h = ctx;

	PRE(h->closing > 0);
	h->closing--;
}

static void close_store(struct harness *h, struct store *store)
{
	if (store != NULL) {
		h->closing++;
		store_close(store, part_closed, h);
	}
}

static void route_closed(void *ctx)
{
	struct harness_route *r = ctx;
	struct harness *h = r->harness;

	r->route = NULL;
	if (h->life != LIFE_CLOSING || has_open_route(h)) {
		return;
	}
	if (h->routes_closed != NULL) {
		h->routes_closed(h->ctx);
	}
	for (size_t i = 0; i < HARNESS_ROUTES; i++) {
		close_store(h, h->routes[i].source);
		close_store(h, h->routes[i].target);
	}
	h->closing++;
	worker_close(h->worker, part_closed, h);
}

void harness_close_route(struct harness *h, size_t i, uint64_t drain_ms)
{
	route_close(h->routes[i].route, drain_ms, route_closed, &h->routes[i]);
}

void harness_close(struct harness *h, uint64_t drain_ms)
{
	PRE(h->life == LIFE_UP && has_open_route(h));
	h->life = LIFE_CLOSING;
	for (size_t i = 0; i < HARNESS_ROUTES; i++) {
		if (h->routes[i].route != NULL) {
			harness_close_route(h, i, drain_ms);
		}
	}
}

bool harness_has_closed(const struct harness *h)
{
	return h->life == LIFE_CLOSING && h->closing == 0 && !has_open_route(h);
}

void check_nothing_left(const struct sim_sched *sched,
			const struct sim_mem *mem)
{
	if (mem->n > 0) {
		run_fail("leak: %zu blocks, %zu bytes after a close", mem->n,
			 mem->bytes);
		sim_mem_print(mem, trace_is_on() ? 10 : 0);
	}
	if (!sim_sched_agent_gone(sched)) {
		run_fail("tasks, timers or events are left after a close");
	}
}

void harness_exit_for_good(struct harness *h)
{
	PRE(harness_has_closed(h));
	close_state(h);
	store_registry_free(&h->registry);
	forget_process(h);
	check_nothing_left(h->sched, h->mem);
}

void harness_exit(struct harness *h)
{
	struct state_copy file = {0};

	state_copy_take(&file, h->state);
	harness_exit_for_good(h);
	harness_load_state(h, state_copy_bytes(&file));
	state_copy_clear(&file);
}

/* operator.c: a person who pauses and resumes routes, releases held deletes,
 * reorders the routes and changes their filters. */
#include "gather.h"
#include "tests/simulation/fake_impl.h"

#define ANSWER_MS 60000

/* ---- commands ---- */

static void answered(struct route_command *c)
{
	struct gather_route *r =
	    kv_container_of(c, struct gather_route, command);
	struct gather *g = c->ctx;

	trace("operator: %s answers %s", r->name,
	      kv_status_name(c->err.status));
	r->awaits_answer = false;
	if (c->err.status == KV_OK && c->order == ROUTE_ORDER_PAUSE) {
		/* The fake target applies overdue writes only when it is asked.
		 */
		fake_land_overdue(&g->target);
		g->counts->pauses++;
		r->is_paused = true;
	} else if (c->err.status == KV_OK && c->order == ROUTE_ORDER_RELEASE) {
		g->counts->releases++;
	}
}

static void send_command(struct gather *g, struct gather_route *r,
			 enum route_order order, uint64_t hold)
{
	PRE(!r->awaits_answer);
	r->command = (struct route_command){
	    .order = order, .hold = hold, .done = answered, .ctx = g};
	r->awaits_answer = true;
	route_command(route_of(g, r), &r->command);
}

static void resume(struct gather *g, struct gather_route *r)
{
	trace("operator: resumes %s", r->name);
	r->is_paused = false;
	send_command(g, r, ROUTE_ORDER_RESUME, 0);
}

/* False: the route shows no hold. */
static bool release(struct gather *g, struct gather_route *r)
{
	struct route_status st = status_of(g, r);

	if (st.hold == 0) {
		return false;
	}
	trace("operator: releases %s", r->name);
	for (size_t k = 0; k < KEYS; k++) {
		if (r->keys[k].held_index != 0) {
			r->keys[k].copy.was_released = true;
		}
	}
	send_command(g, r, ROUTE_ORDER_RELEASE, st.hold);
	return true;
}

static void maybe_send_command(struct gather *g, struct gather_route *r)
{
	if (r->is_paused && one_in(g, 120)) {
		resume(g, r);
	} else if (g->plan.pauses && one_in(g, 300)) {
		trace("operator: pauses %s", r->name);
		send_command(g, r, ROUTE_ORDER_PAUSE, 0);
	} else if (one_in(g, 100)) {
		(void)release(g, r);
	}
}

static bool await_answer(struct gather *g, const struct gather_route *r)
{
	uint64_t until = g->sched.now_ms + ANSWER_MS;

	while (r->awaits_answer && g->sched.now_ms < until) {
		process_step(g);
	}
	if (r->awaits_answer) {
		run_fail("route %s does not answer a command", r->name);
	}
	return !r->awaits_answer;
}

void operator_resume_all(struct gather *g)
{
	for (size_t i = 0; i < g->n && await_answer(g, &g->routes[i]); i++) {
		resume(g, &g->routes[i]);
		(void)await_answer(g, &g->routes[i]);
	}
}

bool operator_release_all(struct gather *g)
{
	bool was_held = false;

	for (size_t i = 0; i < g->n && !run_failed(); i++) {
		if (release(g, &g->routes[i])) {
			was_held = await_answer(g, &g->routes[i]);
		}
	}
	return was_held;
}

/* ---- the configuration ---- */

/* A change takes effect through a reload, or else at the next start. */
static void maybe_stop(struct gather *g)
{
	if (is_up(g) && one_in(g, 3)) {
		g->counts->restarts++;
		process_stop(g);
	}
}

static void swap_with_neighbour(struct gather *g, struct gather_route *r)
{
	struct gather_route *other = &g->routes[(r->number + 1) % g->n];
	size_t rank = r->rank;

	r->rank = other->rank;
	other->rank = rank;
	trace("operator: gives %s rank %zu, and %s rank %zu", r->name, r->rank,
	      other->name, other->rank);
	g->counts->reorders++;
	g->reordered_ms = g->sched.now_ms;
	if (is_up(g)) {
		process_share(g);
	}
}

/* A key follows its parent in key_names. */
static bool is_below_excluded(const struct gather_route *r, size_t key)
{
	return key > 0 && r->keys[key - 1].is_excluded &&
	       slice_below(slice_str(key_names[key]),
			   slice_str(key_names[key - 1]));
}

static void change_filter(struct gather *g, struct gather_route *r)
{
	if (is_up(g)) {
		process_close_route(g, r);
	}
	g->counts->filter_changes++;
	for (size_t k = 0; k < KEYS; k++) {
		/* Excluding a key is one way to get rid of its hold. */
		bool excludes = one_in(g, 4) ||
				(r->keys[k].held_index != 0 && !one_in(g, 4)) ||
				is_below_excluded(r, k);

		if (excludes != r->keys[k].is_excluded) {
			trace("operator: %s %s %s", r->name,
			      excludes ? "excludes" : "includes", key_names[k]);
		}
		model_note_filter(g, r, k, excludes);
	}
	if (is_up(g)) {
		process_reopen_route(g, r);
	}
}

static bool holds_deletes(const struct gather_route *r)
{
	for (size_t k = 0; k < KEYS; k++) {
		if (r->keys[k].held_index != 0) {
			return true;
		}
	}
	return false;
}

void operator_act(struct gather *g)
{
	struct gather_route *r = any_route(g);

	if (g->plan.reorders && one_in(g, 500)) {
		maybe_stop(g);
		swap_with_neighbour(g, r);
	} else if (g->plan.filters && one_in(g, holds_deletes(r) ? 100 : 400)) {
		maybe_stop(g);
		change_filter(g, r);
	} else if (is_up(g) && !r->awaits_answer) {
		maybe_send_command(g, r);
	}
}

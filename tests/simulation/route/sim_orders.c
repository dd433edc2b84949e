/* sim_orders.c: a person who steers the route: pauses and resumes it, orders a
 * reconcile, releases deletes that wait. Checks that
 *   - a paused route writes nothing, also after a crash and a restart;
 *   - a release lets through the deletes that the person was shown, each once.
 */
#include <stdio.h>
#include <stdlib.h>

#include "agent/context/deletes.h"
#include "agent/route/route_int.h"
#include "sim.h"

static bool one_in(struct sim *sim, uint64_t n)
{
	return sim_chance(&sim->person.rand, 1, n);
}

void orders_init(struct sim *sim)
{
	sim->person = (struct sim_person){0};
	sim_rand_init(&sim->person.rand, sim->seed, 31);
	sim->person.steers = !sim->plan.one_shot && one_in(sim, 2);
}

/* ---- what the person sees ---- */

/* Marks the keys whose deletes wait: a release may delete them. */
static void note_held(struct sim *sim, bool may)
{
	struct state_held *rows;
	struct kv_err err = {0};
	struct arena arena;
	size_t n = 0;

	arena_init(&arena);
	if (state_held_page(sim->state, sim->agent.route->env.route,
			    slice_str(""), 10000, &arena, &rows, &n,
			    &err) != KV_OK) {
		run_fail("held deletes: %s", err.text);
	}
	for (size_t i = 0; i < n; i++) {
		struct sim_key *k = sim_key_of_target(sim, rows[i].key);

		if (k != NULL) {
			k->shown = may;
		}
	}
	arena_free(&arena);
}

void orders_deleted(struct sim *sim, const struct state_deleted *d)
{
	struct sim_key *k = sim_key_of_target(sim, d->key);

	if (strcmp(d->why, delete_why_text(DELETE_RELEASED)) != 0) {
		return;
	}
	sim->counts->let_through++;
	if (k == NULL || !k->shown) {
		run_fail("%.*s was released, and nobody had seen that",
			 (int)d->key.n, (const char *)d->key.p);
		return;
	}
	k->shown = false;
}

/* ---- orders ---- */

static const char *const names[] = {
    [ROUTE_ORDER_PAUSE] = "pause",	   [ROUTE_ORDER_RESUME] = "resume",
    [ROUTE_ORDER_RECONCILE] = "reconcile", [ROUTE_ORDER_RELEASE] = "release",
    [ROUTE_ORDER_VERIFY] = "verify",	   [ROUTE_ORDER_CANCEL] = "cancel"};

static void answered(struct route_command *c)
{
	struct sim_person *p = kv_container_of(c, struct sim_person, order);
	struct sim *sim = kv_container_of(p, struct sim, person);

	trace("person: %s: %s %s", names[c->order],
	      kv_status_name(c->err.status), c->err.text);
	p->waits = false;
	if (c->err.status == KV_OK) {
		sim->counts->obeyed++;
		p->resumed = c->order == ROUTE_ORDER_RESUME;
		if (c->order == ROUTE_ORDER_PAUSE) {
			p->rests = true;
			p->rests_until_ms = c->until_ms;
		}
	} else if (c->err.status == KV_TIMED_OUT) {
		p->resumed = false; /* the pause is saved nevertheless */
	} else if (c->err.status == KV_REFUSED) {
		sim->counts->refused_orders++;
		if (c->order == ROUTE_ORDER_PAUSE ||
		    c->order == ROUTE_ORDER_RESUME ||
		    c->order == ROUTE_ORDER_RECONCILE) {
			run_fail("%s was refused: %s", names[c->order],
				 c->err.text);
		}
	}
	if (c->order == ROUTE_ORDER_RELEASE && p->wrong &&
	    c->err.status == KV_OK) {
		run_fail("a release by another id was obeyed");
	}
}

static void give(struct sim *sim, enum route_order order)
{
	struct sim_person *p = &sim->person;

	PRE(!p->waits);
	p->order = (struct route_command){.order = order, .done = answered};
	if (order == ROUTE_ORDER_PAUSE && one_in(sim, 3)) {
		p->order.until_ms = sched_wall(&sim->sched.base) +
				    sim_range(&p->rand, 1, 60000);
	}
	if (order == ROUTE_ORDER_RELEASE) {
		p->order.hold = sim->agent.status.hold;
		p->wrong = p->order.hold == 0 || one_in(sim, 4);
		if (p->wrong) {
			p->order.hold += sim_range(&p->rand, 1, 1000000);
		} else {
			note_held(sim, true);
		}
	}
	if (order != ROUTE_ORDER_PAUSE || p->order.until_ms != 0) {
		p->rests = p->rests && order != ROUTE_ORDER_RESUME &&
			   order != ROUTE_ORDER_PAUSE;
	}
	trace("person: orders %s %llu", names[order],
	      (unsigned long long)p->order.hold);
	p->waits = true;
	route_command(sim->agent.route, &p->order);
}

static bool can_steer(const struct sim *sim)
{
	return sim->agent.life == LIFE_UP && !sim->agent.dry_run &&
	       !sim->agent.one_shot && !sim->person.waits;
}

void orders_act(struct sim *sim)
{
	static const enum route_order odds[] = {
	    ROUTE_ORDER_PAUSE, ROUTE_ORDER_PAUSE,   ROUTE_ORDER_RESUME,
	    ROUTE_ORDER_PAUSE, ROUTE_ORDER_RELEASE, ROUTE_ORDER_RECONCILE,
	    ROUTE_ORDER_CANCEL};
	enum route_order order;

	if (!sim->person.steers || !can_steer(sim)) {
		return;
	}
	if (sim->agent.status.hold != 0 && one_in(sim, 5)) {
		give(sim, ROUTE_ORDER_RELEASE);
		return;
	}
	if (!one_in(sim, 120)) {
		return;
	}
	order = odds[sim_below(&sim->person.rand, KV_COUNT(odds))];
	give(sim,
	     sim->person.rests && one_in(sim, 2) ? ROUTE_ORDER_RESUME : order);
}

/* The storm is over: the route has to follow. True: it may. */
bool orders_end(struct sim *sim)
{
	struct sim_person *p = &sim->person;

	if (!p->steers || p->resumed) {
		return true;
	}
	if (can_steer(sim)) {
		give(sim, ROUTE_ORDER_RESUME);
	}
	return false;
}

void orders_crash(struct sim *sim, bool older)
{
	struct sim_person *p = &sim->person;

	/* Nobody knows whether the last order was saved. */
	p->rests = p->rests && !older;
	p->waits = false;
}

void orders_written(struct sim *sim, const struct sim_key *k)
{
	const struct sim_person *p = &sim->person;

	if (p->rests && (p->rests_until_ms == 0 ||
			 sched_wall(&sim->sched.base) < p->rests_until_ms)) {
		run_fail("%.*s was written by a paused route", (int)k->target.n,
			 (const char *)k->target.p);
	}
}

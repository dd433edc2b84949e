/* duo_steer.c: a person who pauses and resumes either direction of the pair. A
 * paused one writes nothing, and the other one goes on. After a restore, the
 * person also releases what waits. */
#include "duo.h"

void duo_steer_init(struct duo *d)
{
	d->person = (struct duo_person){0};
	sim_rand_init(&d->person.rand, d->seed, 41);
	d->person.steers = sim_chance(&d->person.rand, 1, 2);
}

static void answered(struct route_command *c)
{
	struct duo_order *o = kv_container_of(c, struct duo_order, command);
	struct duo *d = o->d;

	trace("person: route %zu: order %d: %s %s", o->i, (int)c->order,
	      kv_status_name(c->err.status), c->err.text);
	o->waits = false;
	o->rests = c->err.status == KV_OK && c->order == ROUTE_ORDER_PAUSE;
	o->resumed = c->err.status == KV_OK && c->order == ROUTE_ORDER_RESUME;
	d->counts->obeyed += c->err.status == KV_OK;
}

static void give(struct duo *d, size_t i, enum route_order order)
{
	struct duo_order *o = &d->person.orders[i];

	trace("person: route %zu gets order %d", i, (int)order);
	*o = (struct duo_order){
	    .d = d, .i = i, .command = {.order = order, .done = answered}};
	o->command.hold = d->agent.status[i].hold;
	o->waits = true;
	route_command(duo_route(d, i), &o->command);
}

static bool can_steer(const struct duo *d, size_t i)
{
	return d->harness.life == LIFE_UP && !d->agent.reloads &&
	       !d->person.orders[i].waits;
}

bool duo_awaits_release(const struct duo *d, size_t i)
{
	const struct route_status *s = &d->agent.status[i];

	if (s->phase != ROUTE_HELD) {
		return false;
	}
	if (s->held_for == WAIT_TARGET_WENT_BACK) {
		return d->was_restored[1 - i];
	}
	return s->held_for == WAIT_SOURCE_WENT_BACK && d->was_restored[i];
}

void duo_steer_release(struct duo *d)
{
	for (size_t i = 0; i < 2; i++) {
		if (!duo_awaits_release(d, i) || !can_steer(d, i) ||
		    !sim_chance(&d->person.rand, 1, 40)) {
			continue;
		}
		if (d->agent.status[i].held_for == WAIT_TARGET_WENT_BACK) {
			duo_revived_released(d);
		}
		d->counts->releases++;
		give(d, i, ROUTE_ORDER_RELEASE);
	}
}

void duo_steer(struct duo *d)
{
	struct sim_rand *r = &d->person.rand;
	size_t i = (size_t)sim_below(r, 2);

	if (d->person.steers && can_steer(d, i) && sim_chance(r, 1, 120)) {
		give(d, i,
		     sim_chance(r, 1, 8) ? ROUTE_ORDER_RECONCILE
		     : d->agent.status[i].paused || sim_chance(r, 1, 4)
			 ? ROUTE_ORDER_RESUME
			 : ROUTE_ORDER_PAUSE);
	}
}

bool duo_steer_end(struct duo *d)
{
	bool all = true;

	for (size_t i = 0; i < 2 && d->person.steers; i++) {
		if (!d->person.orders[i].resumed) {
			all = false;
			if (can_steer(d, i)) {
				give(d, i, ROUTE_ORDER_RESUME);
			}
		}
	}
	return all;
}

void duo_steer_crash(struct duo *d, bool older)
{
	for (size_t i = 0; i < 2; i++) {
		struct duo_order *o = &d->person.orders[i];

		o->rests = o->rests && !older;
		o->waits = false;
	}
}

void duo_steer_wrote(struct duo *d, size_t route, struct slice key)
{
	if (d->person.orders[route].rests &&
	    !EXCUSED(d->counts, late_in_pause, d->worlds[1 - route].late)) {
		run_fail("%.*s was written by a paused route", (int)key.n,
			 (const char *)key.p);
	}
}

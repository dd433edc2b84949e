/* duo_contest.c: a user who rewrites one key faster than a round trip.
 *
 *   in the storm     the user starts and stops at any moment, at either side or
 *                    at both, and the usual checks apply
 *   on a calm day    the key changes at the other side too --> other keys keep
 *                    arriving in both directions --> the user stops --> both
 *                    sides become equal soon
 */
#include <stdio.h>

#include "duo.h"

#define BEAT_MS 300
#define ROUND_TRIPS 40
#define ENDS_MS 10000
#define RECONCILE_MS 60000

static bool one_in(struct duo *d, uint64_t n)
{
	return sim_chance(&d->contest_rand, 1, n);
}

static void put_new(struct duo *d, size_t side, struct duo_key *k)
{
	char value[32];

	(void)snprintf(value, sizeof value, "%c%llu", "lr"[side],
		       (unsigned long long)++d->next_value);
	fake_begin(&d->worlds[side]);
	fake_put(&d->worlds[side], k->name, slice_str(value), FAKE_OWNER);
	duo_user_wrote(d, side, k);
	fake_end(&d->worlds[side]);
}

/* A new value, a delete, or a return to what both sides had last. */
static void change(struct duo *d, size_t side, struct duo_key *k)
{
	struct fake_world *w = &d->worlds[side];

	if (!duo_now(w, k->name).present || one_in(d, 2)) {
		put_new(d, side, k);
		return;
	}
	fake_begin(w);
	if (k->base.present && one_in(d, 2)) {
		fake_put(w, k->name, k->base.bytes, FAKE_OWNER);
	} else {
		fake_delete(w, k->name, FAKE_OWNER);
	}
	duo_user_wrote(d, side, k);
	fake_end(w);
}

static void rewrite(struct fake_world *w, struct slice key)
{
	struct duo *d = w->ctx;

	put_new(d, (size_t)(w - d->worlds), duo_find(d, key));
}

void duo_contest_init(struct duo *d)
{
	sim_rand_init(&d->contest_rand, d->seed, 91);
	d->worlds[0].contest.rewrite = rewrite;
	d->worlds[1].contest.rewrite = rewrite;
}

void duo_contest_act(struct duo *d)
{
	struct fake_world *w;

	if (!one_in(d, 250)) {
		return;
	}
	w = &d->worlds[sim_below(&d->contest_rand, 2)];
	if (w->contest.key.n > 0) {
		fake_contest_end(w);
	} else {
		fake_contest_begin(w, d->keys[d->last_key].name, BEAT_MS);
		d->counts->contests++;
	}
}

/* ---- a calm day ---------------------------------------------------------- */

static bool is_equal(const struct duo *d, const struct duo_key *k)
{
	return duo_same(duo_now(&d->worlds[0], k->name),
			duo_now(&d->worlds[1], k->name));
}

static bool is_equal_by(struct duo *d, const struct duo_key *k, uint64_t end_ms)
{
	while (!run_failed() && !is_equal(d, k) && d->sched.now_ms < end_ms) {
		duo_run_for(d, 10);
	}
	return is_equal(d, k);
}

/* The longest one. Even a near store needs some time for a write. */
static uint64_t round_trip_ms(const struct duo *d)
{
	uint64_t way =
	    KV_MAX(d->worlds[0].kind.latency, d->worlds[1].kind.latency);

	return 2 * KV_MAX(way, (uint64_t)20);
}

static void check_others_arrive(struct duo *d)
{
	uint64_t end_ms = d->sched.now_ms + ROUND_TRIPS * round_trip_ms(d);

	put_new(d, 0, &d->keys[1]);
	put_new(d, 1, &d->keys[2]);
	if (!is_equal_by(d, &d->keys[1], end_ms) ||
	    !is_equal_by(d, &d->keys[2], end_ms)) {
		run_fail("a contested key stops the others");
	}
}

/* It copies nothing meanwhile, and takes long at a slow store. */
static void await_reconcile(struct duo *d, struct route *r)
{
	uint64_t end_ms = d->sched.now_ms + RECONCILE_MS;
	struct route_status before, s;

	route_status(r, &before);
	route_reconcile(r);
	do {
		duo_run_for(d, 10);
		route_status(r, &s);
	} while (!run_failed() && s.reconciled_ms == before.reconciled_ms &&
		 d->sched.now_ms < end_ms);
}

bool duo_contest_day(struct duo *d)
{
	size_t side = (size_t)sim_below(&d->contest_rand, 2);
	struct duo_key *hot = &d->keys[0];
	unsigned hurry = d->sched.hurry;

	if (d->n_keys < 3 || d->conf[0].conflict == CONF_STOP ||
	    !one_in(d, 3)) {
		return false;
	}
	trace("---- a day with a contested key");
	d->sched.hurry = 0; /* the clock counts round trips */
	fake_contest_begin(&d->worlds[side], hot->name, round_trip_ms(d) / 2);
	for (int i = 0; i < 3; i++) {
		change(d, 1 - side, hot);
		duo_run_for(d, round_trip_ms(d));
		check_others_arrive(d);
	}
	fake_contest_end(&d->worlds[side]);
	duo_run_for(d, 5 * round_trip_ms(d));
	if (one_in(d, 2)) {
		change(d, 1 - side, hot);
	}
	if (one_in(d, 3)) {
		await_reconcile(d, duo_route(d, 1 - side));
	}
	if (!is_equal_by(d, hot, d->sched.now_ms + ENDS_MS)) {
		run_fail("a key differs although its contest is over");
	}
	d->sched.hurry = hurry;
	d->counts->contests_passed++;
	return true;
}

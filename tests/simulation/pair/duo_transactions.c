/* duo_transactions.c: a day on which a client at each store makes transactions
 * on keys of its own. All must arrive whole (G5), and no split may be counted.
 */
#include "duo.h"

#define TRANSACTIONS 12

static void note_change(struct fake_world *w, struct slice key)
{
	struct duo *d = w->ctx;

	duo_user_wrote(d, (size_t)(w - d->worlds), duo_find(d, key));
}

static uint64_t splits_of(const struct duo *d, size_t side)
{
	return d->agent.status[side].counters.splits;
}

/* The client stays away if G5 promises nothing for its direction. */
static void set_up_client(struct duo *d, size_t side)
{
	struct transactions *t = &d->transactions[side];
	const struct store_caps *target = &d->worlds[1 - side].kind.caps;

	*t = (struct transactions){.source = &d->worlds[side],
				   .target = &d->worlds[1 - side],
				   .rand = &d->rand,
				   .changed = note_change};
	for (size_t i = side; i < d->n_keys; i += 2) {
		if (!d->keys[i].outside && t->n_keys < TRANSACTION_KEYS) {
			t->keys[t->n_keys++].name = d->keys[i].name;
		}
	}
	t->most = KV_MIN(t->n_keys, target->max_ops);
	if (d->batch_ops[side] > 0) {
		t->most = KV_MIN(t->most, d->batch_ops[side]);
	}
	if (t->most >= 2 && t->source->kind.caps.told_deletes &&
	    target->atomic) {
		t->shown = t->source->index;
	}
	d->splits_before[side] = splits_of(d, side);
}

void duo_transactions_begin(struct duo *d)
{
	trace("---- a day of transactions");
	d->sched.hurry = 0; /* no request times out */
	set_up_client(d, 0);
	set_up_client(d, 1);
	for (int i = 0; i < TRANSACTIONS && !run_failed(); i++) {
		struct transactions *t =
		    &d->transactions[sim_below(&d->rand, 2)];

		if (t->shown != 0) {
			transactions_make_one(t);
			d->counts->transactions++;
			duo_run_steps(d, sim_below(&d->rand, 16));
		}
	}
}

void duo_transactions_wrote(struct duo *d, size_t route)
{
	struct transactions *t = &d->transactions[route];

	if (!transactions_are_whole(t)) {
		run_fail("G5: a transaction after %llu at the %s is torn",
			 (unsigned long long)t->shown, t->source->name);
	}
}

void duo_transactions_end(struct duo *d)
{
	for (size_t side = 0; side < 2; side++) {
		if (splits_of(d, side) != d->splits_before[side]) {
			run_fail("G5: %s counts a split that did not happen",
				 d->conf[side].name);
		}
		d->transactions[side].shown = 0;
	}
}

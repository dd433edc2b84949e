/* check_transactions.c: a day on which a client of one source makes
 * transactions (G5). They arrive whole even if they take keys from a later
 * route. Only a hand-over to such a route may split one, and that is counted.
 */
#include "gather.h"

#define TRANSACTIONS 8
#define COPY_MS 20000

/* Leaves out the keys that an earlier route or a client has a say in. */
static void add_key(struct gather *g, const struct gather_route *r, size_t key)
{
	struct transactions *t = &g->transactions;
	struct transaction_key added = {.name = slice_str(key_names[key])};
	size_t first_rank = ROUTES;

	for (size_t i = 0; i < g->n; i++) {
		const struct gather_route *other = &g->routes[i];

		if (other != r && other->rank < first_rank &&
		    source_value(other, key).n > 0) {
			first_rank = other->rank;
			added.fallback = source_value(other, key);
		}
	}
	if (first_rank > r->rank && !g->may_conflict[key]) {
		t->keys[t->n_keys++] = added;
	}
}

static void make_transactions(struct gather *g)
{
	for (int i = 0; i < TRANSACTIONS && !run_failed(); i++) {
		transactions_make_one(&g->transactions);
		g->counts->transactions++;
		for (uint64_t n = sim_below(&g->rand, 16); n > 0; n--) {
			process_step(g);
		}
	}
	process_run_for(g, COPY_MS);
}

void check_transactions(struct gather *g)
{
	struct gather_route *r = any_route(g);
	struct transactions *t = &g->transactions;
	uint64_t splits = status_of(g, r).counters.splits;

	*t = (struct transactions){.source = &r->source,
				   .target = &g->target,
				   .rand = &g->rand,
				   .hands_over = one_in(g, 2)};
	for (size_t key = 0; key < KEYS; key++) {
		add_key(g, r, key);
	}
	t->most = KV_MIN(t->n_keys, (size_t)BATCH_KEYS);
	if (t->most < 2 || !r->source.kind.caps.told_deletes ||
	    !g->target.kind.caps.atomic) {
		return;
	}
	trace("a day of transactions at %s", r->name);
	t->shown = r->source.index;
	make_transactions(g);
	splits = status_of(g, r).counters.splits - splits;
	g->counts->splits += splits;
	if (g->was_torn && !t->hands_over) {
		run_fail("G5: a transaction of %s is torn", r->name);
	} else if (g->was_torn && splits == 0) {
		run_fail("G5: %s does not count a split", r->name);
	} else if (!t->hands_over && splits > 0) {
		run_fail("G5: %s counts a split that did not happen", r->name);
	} else if (t->shown != r->source.index) {
		run_fail("the last transaction of %s does not arrive", r->name);
	}
}

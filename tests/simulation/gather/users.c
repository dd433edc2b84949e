/* users.c: the applications that write to the sources and to the target. */
#include "gather.h"

/* The only value that is written more than once. */
#define COMMON_VALUE "same"

static struct slice new_value(struct gather *g, bool may_be_leased)
{
	char text[16];
	int n = snprintf(text, sizeof text, "%u", ++g->values);

	if (may_be_leased && g->plan.leases && g->values % 3 != 0) {
		if (g->values % 3 == 1) {
			text[n++] = FAKE_LONG_LEASE;
		}
		text[n++] = FAKE_LEASED;
	}
	return region_dup(g->target.region, slice_of(text, (size_t)n));
}

static void write_key(struct fake_world *w, size_t key, struct slice value,
		      enum fake_writer writer)
{
	trace("user of %s: %s = %.*s at %llu", w->name, key_names[key],
	      VALUE_ARGS(value), (unsigned long long)w->index + 1);
	fake_begin(w);
	if (value.n > 0) {
		fake_put(w, slice_str(key_names[key]), value, writer);
	} else {
		fake_delete(w, slice_str(key_names[key]), writer);
	}
	fake_end(w);
}

static void change_source(struct gather *g, size_t key)
{
	struct slice value = {0};

	if (sim_chance(&g->rand, 3, 5)) {
		value =
		    one_in(g, 6) ? slice_str(COMMON_VALUE) : new_value(g, true);
	}
	write_key(&any_route(g)->source, key, value, FAKE_OWNER);
}

/* Puts several keys, in one or more transactions. */
static void write_burst(struct gather *g, size_t first)
{
	struct fake_world *w = &any_route(g)->source;
	size_t n = (size_t)sim_range(&g->rand, 2, KEYS);

	fake_begin(w);
	for (size_t i = 0; i < n; i++) {
		const char *name = key_names[(first + i) % KEYS];
		struct slice value = new_value(g, true);

		if (i > 0 && !one_in(g, 4)) {
			fake_end(w);
			fake_begin(w);
		}
		trace("user of %s: %s = %.*s at %llu", w->name, name,
		      VALUE_ARGS(value), (unsigned long long)w->index);
		fake_put(w, slice_str(name), value, FAKE_OWNER);
	}
	fake_end(w);
}

static void move_key(struct gather *g, size_t key)
{
	const struct gather_route *to = any_route(g);

	for (size_t i = 0; i < g->n; i++) {
		struct gather_route *r = &g->routes[i];

		write_key(&r->source, key,
			  slice_str(r == to ? COMMON_VALUE : ""), FAKE_OWNER);
	}
	if (is_up(g) && one_in(g, 3)) {
		route_reconcile(route_of(g, to));
	}
}

static void change_target(struct gather *g, size_t key)
{
	bool deletes = g->keys[key].value.n > 0 && one_in(g, 3);
	struct slice value = deletes ? slice_str("") : new_value(g, false);

	g->counts->client_writes++;
	write_key(&g->target, key, value, FAKE_FOREIGN);
	model_note_write(g, NULL, key, value);
}

/* It may have ended already. The loss of a long one would take longer to
 * notice than a lull lasts. */
static void end_any_lease(struct gather *g)
{
	uint64_t id = 1 + sim_below(&g->rand, g->target.leases->id);
	struct fake_lease *lease = fake_lease_find(&g->target, id);

	if (lease != NULL && lease->ttl_ms <= CONF_LEASE_TTL * 1000) {
		fake_lease_end(lease);
	}
}

void users_act(struct gather *g)
{
	size_t key = (size_t)sim_below(&g->rand, KEYS);

	if (!one_in(g, 20)) {
		return;
	}
	if (g->target.leases != NULL && one_in(g, 8)) {
		end_any_lease(g);
	} else if (g->plan.clients && one_in(g, 8)) {
		change_target(g, key);
	} else if (g->plan.bursts && one_in(g, 4)) {
		write_burst(g, key);
	} else if (g->plan.moves) {
		move_key(g, key);
	} else {
		change_source(g, key);
	}
}

/* gather.c: one seed of the simulation of routes that gather several sources in
 * one target.
 *
 *   storm: steps of the agent, users, faults, crashes
 *     --> rest: all routes follow; each key has the value of the first route
 *         whose source has it --> the same behind a reconcile, and no key of
 *         ours is listed as foreign --> close: nothing leaks
 *
 * Its options are those of seeds.h. With --moves, users move keys from one
 * source to another, unchanged, while the routes reconcile.
 */
#include <stdio.h>

#include "../harness.h"
#include "../seeds.h"
#include "agent/write/shared.h"

#define MOST HARNESS_ROUTES
#define KEYS 6
#define STORM_STEPS 1500
/* Less than the time after which a route tries again what it has yielded. */
#define REST_MS (UINT64_C(20) * 60 * 1000)

static const char *const names[MOST + 1] = {"first", "second", "third",
					    "target"};
static const char *const keys[KEYS] = {"/a", "/a/b", "/c", "/d", "/d/e", "/f"};
/* Of a user at the target. */
static const char theirs[] = "/theirs";

static bool with_moves;

struct one {
	char name[8];
	struct conf_route conf;
};

/* Counted over all seeds. X(name). */
#define GATHER_COUNT_MAP(X) X(crashes) X(yielded) X(conflicts)

struct gather_counts {
#define X(name) uint64_t name;
	GATHER_COUNT_MAP(X)
#undef X
};

struct gather {
	struct region *region;
	struct sim_sched sched;
	struct sim_rand rand;
	struct gather_counts *counts;
	struct fake_counts fake_counts;
	struct fake_world worlds[MOST + 1]; /* the last one is the target */
	size_t n;
	bool faults;
	struct one routes[MOST];
	struct harness harness;
	unsigned values;
};

static void applied(struct fake_world *w, struct fake_key *key,
		    const struct store_op *op, void *ctx KV_UNUSED)
{
	if (key != NULL) {
		trace("%s %llu: agent: %.*s = %.*s", w->name,
		      (unsigned long long)w->index, (int)key->key.n,
		      (const char *)key->key.p,
		      op->kind == STORE_OP_PUT ? (int)op->value.n : 6,
		      op->kind == STORE_OP_PUT ? (const char *)op->value.p
					       : "(none)");
	}
}

static struct fake_world *target(struct gather *g)
{
	return &g->worlds[MOST];
}

/* ---- the agent -----------------------------------------------------------*/

static struct route *route_of(const struct gather *g, size_t i)
{
	return g->harness.routes[i].route;
}

static bool open_one(struct gather *g, size_t i)
{
	struct harness *h = &g->harness;
	struct route_params p = {.conf = &g->routes[i].conf,
				 .follow = true,
				 .batch_ops = 3,
				 .window = 2};
	char uri[32];

	(void)snprintf(uri, sizeof uri, "fake://%s:1", names[i]);
	return harness_open_store(h, uri, 0, &h->routes[i].source) &&
	       harness_open_store(h, "fake://target:1", 0,
				  &h->routes[i].target) &&
	       harness_open_route(h, i, p);
}

static struct route_sharing others_of(struct gather *g, size_t at)
{
	struct route_sharing s = {.route = route_of(g, at),
				  .others = kv_calloc(g->n, sizeof *s.others),
				  .n_before = at};

	for (size_t i = 0; s.others != NULL && i < g->n; i++) {
		struct shared_other *o = &s.others[s.n];

		if (i != at) {
			o->env = route_env_of(route_of(g, i));
			o->name = g->routes[i].name;
			s.n++;
		}
	}
	return s;
}

static bool is_up(const struct gather *g)
{
	return g->harness.life == LIFE_UP;
}

static void start(struct gather *g)
{
	struct route_sharing all[MOST];

	if (!harness_start(&g->harness)) {
		return;
	}
	for (size_t i = 0; i < g->n; i++) {
		if (!open_one(g, i)) {
			return;
		}
	}
	for (size_t i = 0; i < g->n; i++) {
		all[i] = others_of(g, i);
	}
	route_share(all, g->n);
	for (size_t i = 0; i < g->n; i++) {
		route_start(route_of(g, i));
	}
}

static void close_agent(struct gather *g)
{
	harness_close(&g->harness, 5000);
	while (!harness_has_closed(&g->harness)) {
		if (!sim_sched_step(&g->sched)) {
			run_fail("the agent does not close");
			return;
		}
	}
	harness_exit_for_good(&g->harness);
}

/* ---- users and faults ----------------------------------------------------*/

static void user(struct gather *g)
{
	struct fake_world *w = &g->worlds[sim_below(&g->rand, g->n)];
	struct slice key = slice_str(keys[sim_below(&g->rand, KEYS)]);
	char value[16];

	(void)snprintf(value, sizeof value, "%u", ++g->values);
	fake_begin(w);
	if (sim_chance(&g->rand, 2, 5)) {
		fake_delete(w, key, FAKE_OWNER);
	} else {
		/* Two sources may well have the same value. */
		fake_put(w, key,
			 sim_chance(&g->rand, 1, 6) ? slice_str("same")
						    : slice_str(value),
			 FAKE_OWNER);
	}
	fake_end(w);
}

static void move_key(struct gather *g)
{
	size_t to = (size_t)sim_below(&g->rand, g->n);
	struct slice key = slice_str(keys[sim_below(&g->rand, KEYS)]);

	for (size_t i = 0; i < g->n; i++) {
		struct fake_world *w = &g->worlds[i];

		fake_begin(w);
		if (i == to) {
			fake_put(w, key, slice_str("same"), FAKE_OWNER);
		} else {
			fake_delete(w, key, FAKE_OWNER);
		}
		fake_end(w);
	}
	if (is_up(g) && sim_chance(&g->rand, 1, 3)) {
		route_reconcile(route_of(g, to));
	}
}

static void step(struct gather *g)
{
	if (!sim_sched_step(&g->sched)) {
		g->sched.now_ms += 1000;
	}
}

static void storm(struct gather *g)
{
	void (*act)(struct gather *) = with_moves ? move_key : user;

	for (unsigned i = 0; i < STORM_STEPS && !run_failed(); i++) {
		if (sim_chance(&g->rand, 1, 20)) {
			act(g);
		}
		if (!is_up(g) && sim_chance(&g->rand, 1, 20)) {
			start(g);
		} else if (is_up(g) && g->faults &&
			   sim_chance(&g->rand, 1, 300)) {
			g->counts->crashes++;
			harness_crash(&g->harness);
		}
		step(g);
	}
}

/* ---- rest ----------------------------------------------------------------*/

static struct slice now(const struct fake_world *w, const char *key)
{
	const struct fake_key *k = fake_find(w, slice_str(key));

	return k == NULL || !fake_now(k)->present ? slice_str("(none)")
						  : fake_now(k)->value;
}

static struct slice wanted(const struct gather *g, const char *key)
{
	struct slice value = slice_str("(none)");

	for (size_t i = g->n; i-- > 0;) {
		struct slice here = now(&g->worlds[i], key);

		value = slice_eq(here, slice_str("(none)")) ? value : here;
	}
	return value;
}

static const char *wrong_key(struct gather *g)
{
	for (size_t k = 0; k < KEYS; k++) {
		if (!slice_eq(now(target(g), keys[k]), wanted(g, keys[k]))) {
			return keys[k];
		}
	}
	return NULL;
}

static bool rests(struct gather *g)
{
	for (size_t i = 0; i < g->n; i++) {
		struct route_status st;

		route_status(route_of(g, i), &st);
		if (st.phase != ROUTE_FOLLOWING ||
		    st.saved != g->worlds[i].index) {
			return false;
		}
	}
	return wrong_key(g) == NULL;
}

static void expect_rest(struct gather *g, const char *when)
{
	uint64_t until = g->sched.now_ms + REST_MS;
	const char *key;

	while (!rests(g) && g->sched.now_ms < until) {
		step(g);
	}
	if (rests(g)) {
		return;
	}
	key = wrong_key(g);
	if (key == NULL) {
		run_fail("%s: no rest", when);
		return;
	}
	run_fail("%s: %s is %.*s at the target, and should be %.*s", when, key,
		 (int)now(target(g), key).n,
		 (const char *)now(target(g), key).p, (int)wanted(g, key).n,
		 (const char *)wanted(g, key).p);
}

/* Keys of this agent's are foreign to none of its routes. */
static void check_lists(struct gather *g)
{
	for (size_t i = 0; i < g->n; i++) {
		struct route_status st;

		route_status(route_of(g, i), &st);
		g->counts->conflicts += st.counters.conflicts;
		g->counts->yielded += st.conflicts_open;
		if (!g->faults && st.counters.conflicts > 0) {
			run_fail(
			    "route %s met %llu conflicts with its own kind",
			    names[i],
			    (unsigned long long)st.counters.conflicts);
		}
		if (st.foreign != 1) {
			run_fail("route %s lists %llu foreign keys, not 1",
				 names[i], (unsigned long long)st.foreign);
		}
	}
}

static void run_for(struct gather *g, uint64_t ms)
{
	uint64_t until = g->sched.now_ms + ms;

	while (g->sched.now_ms < until) {
		step(g);
	}
}

static void rest(struct gather *g)
{
	for (size_t i = 0; i <= MOST; i++) {
		g->worlds[i].faults = (struct fake_faults){0};
	}
	if (!is_up(g)) {
		start(g);
	}
	expect_rest(g, "at rest");
	if (run_failed()) {
		return;
	}
	run_for(g, 10000);
	expect_rest(g, "when late writes are dead");
	for (size_t i = 0; i < g->n; i++) {
		route_reconcile(route_of(g, i));
	}
	run_for(g, 1000);
	expect_rest(g, "after a reconcile");
	check_lists(g);
	if (!run_failed()) {
		close_agent(g);
	}
}

/* ---- a run ---------------------------------------------------------------*/

static void init_world(struct gather *g, size_t i)
{
	struct fake_world *w = &g->worlds[i];
	struct store_caps *c = &w->kind.caps;
	bool source = i < MOST;

	fake_world_init(w, names[i], &g->sched, g->region);
	w->counts = &g->fake_counts;
	w->trace = trace_is_on() ? trace_world : NULL;
	w->applied = applied;
	w->kind.at = sim_chance(&g->rand, 1, 2);
	w->kind.czxid = !source && sim_chance(&g->rand, 1, 2);
	w->kind.watch_buffers = true;
	w->kind.latency = (unsigned)sim_range(&g->rand, 1, 20);
	c->atomic = sim_chance(&g->rand, 1, 2);
	c->told_deletes = !source || sim_chance(&g->rand, 2, 3);
	c->resumable = c->told_deletes;
	c->sorted_keys = true;
	c->max_ops = 8;
	c->max_bytes = 4096;
	c->max_value = 64;
	c->max_key = 48;
	c->write_timeout_ms = 200;
	c->scan_page = 3;
	if (g->faults && sim_chance(&g->rand, 1, 2)) {
		w->faults = (struct fake_faults){.cut = 5,
						 .unreachable = 5,
						 .lost_write = 20,
						 .timed_out = 5};
	}
	g->sched.worlds[i] = w;
}

static void set_up(struct gather *g, uint64_t seed)
{
	static const enum conf_conflict policies[] = {
	    CONF_SOURCE_WINS, CONF_TARGET_WINS, CONF_STOP};
	size_t policy;

	sim_rand_init(&g->rand, seed, 1);
	sim_sched_init(&g->sched, seed);
	trace_set_clock(&g->sched);
	g->n = (size_t)sim_range(&g->rand, 2, MOST);
	g->faults = sim_chance(&g->rand, 1, 2);
	/* With faults a value of ours may be taken for a user's. */
	policy = g->faults ? 0 : (size_t)sim_below(&g->rand, 3);
	for (size_t i = 0; i <= MOST; i++) {
		init_world(g, i);
		sim_rand_init(&g->worlds[i].rand, seed, 10 + i);
	}
	for (size_t i = 0; i < MOST; i++) {
		struct one *o = &g->routes[i];

		(void)snprintf(o->name, sizeof o->name, "%s", names[i]);
		o->conf = (struct conf_route){.name = o->name,
					      .conflict = policies[policy]};
		o->conf.max_delete.kind = CONF_FUSE_PERCENT;
		o->conf.max_delete.n = 100;
	}
	trace("%zu routes, conflict: %s%s", g->n,
	      conf_conflict_name(policies[policy]),
	      g->faults ? ", faults" : "");
	fake_begin(target(g));
	fake_put(target(g), slice_str(theirs), slice_str("x"), FAKE_FOREIGN);
	fake_end(target(g));
}

static uint64_t run_seed(const struct seeds_run *run)
{
	static struct gather g;

	g = (struct gather){.region = run->region, .counts = run->counts};
	set_up(&g, run->number);
	harness_init(&g.harness, &g.sched, run->mem);
	harness_load_state(&g.harness, run->fresh_state);
	storm(&g);
	if (!run_failed()) {
		rest(&g);
	}
	harness_free(&g.harness);
	return seeds_outcome(&g.sched);
}

static int take_option(const char *option, const char *next KV_UNUSED)
{
	if (strcmp(option, "--moves") != 0) {
		return 0;
	}
	with_moves = true;
	return 1;
}

int main(int argc, char **argv)
{
	static const char *const counters[] = {GATHER_COUNT_MAP(SEEDS_NAME)};
	static const struct simulation gather = {.name = "gather",
						 .run = run_seed,
						 .option = take_option,
						 .usage = "[--moves]",
						 .counters = counters,
						 .n_counters =
						     KV_COUNT(counters)};

	return seeds_main(&gather, argc, argv);
}

/* gather.c: one seed of the simulation of routes that gather several sources in
 * one target, and its command line.
 *
 *   storm: steps of the agent, users, faults, crashes
 *     --> rest: all routes follow; each key has the value of the first route
 *         whose source has it --> the same behind a reconcile, and no key of
 *         ours is listed as foreign --> close: nothing leaks
 *
 *   gather --seeds 1..2000     gather --seed 4711 --verbose
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/route/route.h"
#include "agent/write/shared.h"
#include "fake_store.h"
#include "store/base/log.h"

#define MOST 3
#define KEYS 6
#define STORM_STEPS 1500
/* Less than the time after which a route tries again what it has yielded. */
#define REST_MS (UINT64_C(20) * 60 * 1000)

static const char *const names[MOST + 1] = {"first", "second", "third",
					    "target"};
static const char *const keys[KEYS] = {"/a", "/a/b", "/c", "/d", "/d/e", "/f"};
/* Of a user at the target. */
static const char theirs[] = "/theirs";

struct one {
	char name[8];
	struct conf_route conf;
	struct store *source, *target;
	struct route *route;
};

struct gather {
	struct sim_mem mem;
	struct region region;
	struct sim_sched sched;
	struct sim_rand rand;
	struct fake_counts counts;
	struct fake_world worlds[MOST + 1]; /* the last one is the target */
	size_t n;
	bool faults;
	bool verbose;
	struct one routes[MOST];
	struct state *state;
	struct store_registry registry;
	struct worker *worker;
	bool up;
	unsigned closing;
	unsigned values;
	char failure[256];
	uint64_t crashes, conflicts, yielded;
};

static void fail(struct gather *g, const char *fmt, ...) KV_PRINTF(2, 3);
static void fail(struct gather *g, const char *fmt, ...)
{
	va_list ap;

	if (g->failure[0] == '\0') {
		va_start(ap, fmt);
		(void)vsnprintf(g->failure, sizeof g->failure, fmt, ap);
		va_end(ap);
	}
}

static void trace(void *ctx, const char *fmt, ...) KV_PRINTF(2, 3);
static void trace(void *ctx, const char *fmt, ...)
{
	struct gather *g = ctx;
	va_list ap;

	printf("%7llu ms  ", (unsigned long long)g->sched.now_ms);
	va_start(ap, fmt);
	(void)vprintf(fmt, ap);
	va_end(ap);
	(void)putchar('\n');
}

static void applied(struct fake_world *w, struct fake_key *key,
		    const struct store_op *op, void *ctx)
{
	struct gather *g = ctx;

	if (g->verbose && key != NULL) {
		trace(g, "%s %llu: agent: %.*s = %.*s", w->name,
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

static int open_one(struct gather *g, size_t i, struct kv_err *err)
{
	struct one *o = &g->routes[i];
	struct route_params p = {.sched = &g->sched.base,
				 .worker = g->worker,
				 .state = g->state,
				 .conf = &o->conf,
				 .follow = true,
				 .batch_ops = 3,
				 .window = 2};
	char uri[32];
	int rv;

	(void)snprintf(uri, sizeof uri, "fake://%s:1", names[i]);
	rv = store_open(&g->registry, &g->sched.base, uri, 0, &o->source, err);
	if (rv == KV_OK) {
		rv = store_open(&g->registry, &g->sched.base, "fake://target:1",
				0, &o->target, err);
	}
	p.source = o->source;
	p.target = o->target;
	return rv == KV_OK ? route_open(&p, &o->route, err) : rv;
}

static struct route_sharing others_of(struct gather *g, size_t at)
{
	struct route_sharing s = {.route = g->routes[at].route,
				  .others = kv_calloc(g->n, sizeof *s.others),
				  .n_before = at};

	for (size_t i = 0; s.others != NULL && i < g->n; i++) {
		struct shared_other *o = &s.others[s.n];

		if (i != at) {
			o->env = route_env_of(g->routes[i].route);
			o->name = g->routes[i].name;
			s.n++;
		}
	}
	return s;
}

static void start(struct gather *g)
{
	struct route_sharing all[KV_COUNT(g->routes)];
	struct kv_err err = {0};
	int rv = store_register(&g->registry, &fake_store_ops, &err);

	g->worker = worker_open(&g->sched.base, "state");
	for (size_t i = 0; i < g->n && rv == KV_OK; i++) {
		rv = open_one(g, i, &err);
	}
	for (size_t i = 0; i < g->n && rv == KV_OK; i++) {
		all[i] = others_of(g, i);
	}
	if (rv != KV_OK) {
		fail(g, "start: %s", err.text);
		return;
	}
	route_share(all, g->n);
	for (size_t i = 0; i < g->n; i++) {
		route_start(g->routes[i].route);
	}
	g->up = true;
}

static void forget(struct gather *g)
{
	for (size_t i = 0; i < g->n; i++) {
		g->routes[i].source = NULL;
		g->routes[i].target = NULL;
		g->routes[i].route = NULL;
	}
	g->worker = NULL;
	g->registry = (struct store_registry){0};
	g->up = false;
}

static void crash(struct gather *g)
{
	struct kv_err err = {0};
	uint8_t *bytes, *copy;
	size_t n;

	g->crashes++;
	if (state_dump(g->state, &bytes, &n, &err) != KV_OK) {
		fail(g, "dump: %s", err.text);
		return;
	}
	copy = region_alloc(&g->region, n);
	memcpy(copy, bytes, n);
	for (size_t i = 0; i <= MOST; i++) {
		fake_forget_agent(&g->worlds[i]);
	}
	sim_sched_forget_agent(&g->sched);
	kv_free(bytes);
	state_close(g->state);
	sim_mem_drop(&g->mem);
	forget(g);
	if (state_from_dump(copy, n, &g->state, &err) != KV_OK) {
		fail(g, "state: %s", err.text);
	}
}

static void part_closed(void *ctx)
{
	((struct gather *)ctx)->closing--;
}

static void close_agent(struct gather *g)
{
	g->closing = (unsigned)g->n;
	for (size_t i = 0; i < g->n; i++) {
		route_close(g->routes[i].route, 5000, part_closed, g);
	}
	while (g->closing > 0 && sim_sched_step(&g->sched)) {
	}
	g->closing = 2 * (unsigned)g->n + 1;
	for (size_t i = 0; i < g->n; i++) {
		store_close(g->routes[i].source, part_closed, g);
		store_close(g->routes[i].target, part_closed, g);
	}
	worker_close(g->worker, part_closed, g);
	while (g->closing > 0 && sim_sched_step(&g->sched)) {
	}
	store_registry_free(&g->registry);
	state_close(g->state);
	g->state = NULL;
	if (g->closing > 0 || g->mem.n > 0 ||
	    !sim_sched_agent_gone(&g->sched)) {
		fail(g, "%u parts, %zu blocks are left after a close",
		     g->closing, g->mem.n);
	}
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

static void step(struct gather *g)
{
	if (!sim_sched_step(&g->sched)) {
		g->sched.now_ms += 1000;
	}
}

static void storm(struct gather *g)
{
	for (unsigned i = 0; i < STORM_STEPS && g->failure[0] == '\0'; i++) {
		if (sim_chance(&g->rand, 1, 20)) {
			user(g);
		}
		if (!g->up && sim_chance(&g->rand, 1, 20)) {
			start(g);
		} else if (g->up && g->faults && sim_chance(&g->rand, 1, 300)) {
			crash(g);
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

		route_status(g->routes[i].route, &st);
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
		fail(g, "%s: no rest", when);
		return;
	}
	fail(g, "%s: %s is %.*s at the target, and should be %.*s", when, key,
	     (int)now(target(g), key).n, (const char *)now(target(g), key).p,
	     (int)wanted(g, key).n, (const char *)wanted(g, key).p);
}

/* Keys of this agent's are foreign to none of its routes. */
static void check_lists(struct gather *g)
{
	for (size_t i = 0; i < g->n; i++) {
		struct route_status st;

		route_status(g->routes[i].route, &st);
		g->conflicts += st.counters.conflicts;
		g->yielded += st.conflicts_open;
		if (!g->faults && st.counters.conflicts > 0) {
			fail(g, "route %s met %llu conflicts with its own kind",
			     names[i],
			     (unsigned long long)st.counters.conflicts);
		}
		if (st.foreign != 1) {
			fail(g, "route %s lists %llu foreign keys, not 1",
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
	if (!g->up) {
		start(g);
	}
	expect_rest(g, "at rest");
	if (g->failure[0] != '\0') {
		return;
	}
	run_for(g, 10000);
	expect_rest(g, "when late writes are dead");
	for (size_t i = 0; i < g->n; i++) {
		route_reconcile(g->routes[i].route);
	}
	run_for(g, 1000);
	expect_rest(g, "after a reconcile");
	check_lists(g);
	if (g->failure[0] == '\0') {
		close_agent(g);
	}
}

/* ---- a run ---------------------------------------------------------------*/

static void init_world(struct gather *g, size_t i)
{
	struct fake_world *w = &g->worlds[i];
	struct store_caps *c = &w->kind.caps;
	bool source = i < MOST;

	fake_world_init(w, names[i], &g->sched, &g->region);
	w->counts = &g->counts;
	w->trace = g->verbose ? trace : NULL;
	w->applied = applied;
	w->ctx = g;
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
	struct kv_err err = {0};
	size_t policy;

	sim_rand_init(&g->rand, seed, 1);
	sim_sched_init(&g->sched, seed);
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
	if (g->verbose) {
		trace(g, "%zu routes, conflict: %s%s", g->n,
		      conf_conflict_name(policies[policy]),
		      g->faults ? ", faults" : "");
	}
	fake_begin(target(g));
	fake_put(target(g), slice_str(theirs), slice_str("x"), FAKE_FOREIGN);
	fake_end(target(g));
	if (state_open("", STATE_MEMORY, &g->state, &err) != KV_OK) {
		fail(g, "state: %s", err.text);
	}
}

static bool run_seed(struct gather *g, uint64_t seed)
{
	bool ok;

	set_up(g, seed);
	storm(g);
	if (g->failure[0] == '\0') {
		rest(g);
	}
	ok = g->failure[0] == '\0';
	if (!ok) {
		printf("seed %llu: %s\n  replay: gather --seed %llu "
		       "--verbose\n",
		       (unsigned long long)seed, g->failure,
		       (unsigned long long)seed);
		(void)fflush(stdout);
		if (g->state != NULL) {
			state_close(g->state);
		}
	}
	sim_mem_drop(&g->mem);
	region_reset(&g->region);
	return ok;
}

static void log_to_trace(void *ctx, const char *line, size_t n)
{
	if (*(const bool *)ctx) {
		(void)fwrite("        log  ", 1, 13, stdout);
		(void)fwrite(line, 1, n, stdout);
	}
}

static bool parse_seeds(const char *text, uint64_t *from, uint64_t *to)
{
	char *end;

	*from = strtoull(text, &end, 10);
	*to = *from;
	if (strncmp(end, "..", 2) == 0) {
		*to = strtoull(end + 2, &end, 10);
	}
	return *end == '\0' && *from > 0 && *from <= *to;
}

int main(int argc, char **argv)
{
	static struct gather g;
	struct gather sums = {0};
	uint64_t from, to, failed = 0;
	bool verbose = argc == 4 && strcmp(argv[3], "--verbose") == 0;

	if (argc < 3 || strncmp(argv[1], "--seed", 6) != 0 ||
	    !parse_seeds(argv[2], &from, &to)) {
		fprintf(stderr, "usage: gather --seeds A..B | --seed N "
				"[--verbose]\n");
		return 2;
	}
	log_set_level(verbose ? LOG_LEVEL_DEBUG : LOG_LEVEL_ERROR);
	log_set_sink(log_to_trace, &verbose);
	for (uint64_t seed = from; seed <= to; seed++) {
		struct region region = g.region;

		memset(&g, 0, sizeof g);
		g.region = region;
		g.verbose = verbose;
		sim_mem_init(&g.mem, false);
		failed += run_seed(&g, seed) ? 0 : 1;
		sums.crashes += g.crashes;
		sums.conflicts += g.conflicts;
		sums.yielded += g.yielded;
	}
	printf("%llu seeds, %llu failed; %llu crashes, %llu keys yielded, "
	       "%llu conflicts\n",
	       (unsigned long long)(to - from + 1), (unsigned long long)failed,
	       (unsigned long long)sums.crashes,
	       (unsigned long long)sums.yielded,
	       (unsigned long long)sums.conflicts);
	return failed == 0 ? 0 : 1;
}

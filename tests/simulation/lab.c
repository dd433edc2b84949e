/* lab.c: runs one route or a pair over fake stores, step by step. */
#include "lab.h"

#include <stdio.h>
#include <stdlib.h>

#include "trace.h"

enum { THERE, BACK };

/* Call this after each use of the harness. A failure ends the test. */
static void look(struct lab *l)
{
	const struct harness *h = &l->harness;

	if (run_failed()) {
		(void)fprintf(stderr, "lab: %s\n", run_failure());
		abort();
	}
	l->state = h->state;
	l->from = h->routes[THERE].source;
	l->to = h->routes[THERE].target;
	l->route = h->routes[THERE].route;
	l->back.route = h->routes[BACK].route;
}

/* ---- the worlds ---------------------------------------------------------- */

void lab_put(struct fake_world *w, const char *key, const char *value,
	     enum fake_writer writer)
{
	fake_begin(w);
	fake_put(w, slice_str(key), slice_str(value), writer);
	fake_end(w);
}

void lab_delete(struct fake_world *w, const char *key, enum fake_writer writer)
{
	fake_begin(w);
	fake_delete(w, slice_str(key), writer);
	fake_end(w);
}

const struct fake_rev *lab_now(const struct fake_world *w, struct slice key)
{
	const struct fake_key *k = fake_find(w, key);

	return k == NULL || !fake_now(k)->present ? NULL : fake_now(k);
}

bool lab_has(const struct fake_world *w, const char *key, const char *value)
{
	const struct fake_rev *r = lab_now(w, slice_str(key));

	return r != NULL && slice_eq(r->value, slice_str(value));
}

static void init_world(struct lab *l, struct fake_world *w, const char *name)
{
	struct store_caps *c = &w->kind.caps;
	bool source = w == &l->source;

	fake_world_init(w, name, &l->sched, &l->region);
	w->counts = &l->counts;
	w->kind.at = l->kind.at;
	w->kind.watch_buffers = true;
	w->kind.latency = 2;
	c->atomic = l->kind.atomic;
	c->leases = l->kind.leases;
	c->told_deletes = !source || l->kind.told;
	c->resumable = c->told_deletes;
	c->sorted_keys = true;
	c->hierarchical = !source && l->kind.percent;
	c->max_ops = 8;
	c->max_bytes = 4096;
	c->max_value = source ? 1 << 16 : 32;
	c->max_key = 48;
	c->write_timeout_ms = 200;
	c->scan_page = 3;
	sim_rand_init(&w->rand, 7, source ? 11 : 12);
}

void lab_init(struct lab *l, const struct lab_kind *kind)
{
	struct kv_err err = {0};

	memset(l, 0, sizeof *l);
	sim_mem_init(&l->mem, false);
	sim_mem_apart(&l->mem, true);
	l->kind = *kind;
	sim_sched_init(&l->sched, 5);
	l->sched.fifo = true;
	init_world(l, &l->source, "source");
	init_world(l, &l->target, "target");
	l->sched.worlds[0] = &l->source;
	l->sched.worlds[1] = &l->target;
	(void)snprintf(l->name, sizeof l->name, "route");
	(void)snprintf(l->back_name, sizeof l->back_name, "back");
	l->conf = (struct conf_route){.name = l->name};
	l->conf.conflict = kind->conflict;
	l->conf.escape = kind->percent ? CONF_ESCAPE_PERCENT : CONF_ESCAPE_NONE;
	l->conf.leases = kind->leases ? CONF_LEASES_KEEP : CONF_LEASES_DROP;
	l->conf.max_delete.kind = CONF_FUSE_PERCENT;
	l->conf.max_delete.n = 100;
	l->back.conf = l->conf;
	l->back.conf.name = l->back_name;
	harness_init(&l->harness, &l->sched, &l->mem);
	/* Where keys may hang on somebody's lease, a pair reads a key before it
	 * deletes it. */
	l->harness.ops.has_leases = !kind->pair;
	if (state_open("", STATE_MEMORY, &l->harness.state, &err) != KV_OK) {
		run_fail("state_open: %s", err.text);
	}
	look(l);
}

/* ---- the agent ----------------------------------------------------------- */

void lab_step(struct lab *l)
{
	if (!sim_sched_step(&l->sched)) {
		l->sched.now_ms += 1000;
	}
}

void lab_steps(struct lab *l, unsigned n)
{
	while (n-- > 0) {
		lab_step(l);
	}
}

static bool open_route(struct lab *l, size_t i, struct conf_route *conf)
{
	static const char *const uris[] = {"fake://source:1",
					   "fake://target:1"};
	unsigned flags = STORE_CREATE | (l->kind.leases ? STORE_LEASES : 0);
	struct harness *h = &l->harness;
	struct route_params p = {.conf = conf,
				 .follow = true,
				 .turns = l->turns,
				 .batch_ops = 3,
				 .window = 2};

	return harness_open_store(h, uris[i], flags, &h->routes[i].source) &&
	       harness_open_store(h, uris[1 - i], flags,
				  &h->routes[i].target) &&
	       harness_open_route(h, i, p);
}

void lab_start(struct lab *l)
{
	if (harness_start(&l->harness) && open_route(l, THERE, &l->conf) &&
	    l->kind.pair) {
		(void)open_route(l, BACK, &l->back.conf);
	}
	look(l);
	if (l->kind.pair) {
		route_pair(l->route, l->back.route, true);
	}
	route_start(l->route);
	if (l->kind.pair) {
		route_start(l->back.route);
	}
}

void lab_crash(struct lab *l)
{
	harness_crash(&l->harness);
	look(l);
}

void lab_finish(struct lab *l)
{
	struct harness *h = &l->harness;

	harness_close(h, 5000);
	for (unsigned i = 0; i < LAB_STEPS_MAX && !harness_has_closed(h); i++) {
		lab_step(l);
	}
	if (harness_has_closed(h)) {
		harness_exit_for_good(h);
	} else {
		run_fail("the agent does not close");
	}
	look(l);
	region_reset(&l->region);
	kv_mem_set_hooks(NULL);
}

static bool rests(const struct route *r, const struct fake_world *source)
{
	struct route_status st;

	route_status(r, &st);
	return st.phase == ROUTE_FOLLOWING && st.saved == source->index &&
	       !st.looks_for_hidden;
}

bool lab_rests(const struct lab *l)
{
	return rests(l->route, &l->source) &&
	       (!l->kind.pair || rests(l->back.route, &l->target));
}

bool lab_rest(struct lab *l)
{
	for (unsigned i = 0; i < LAB_STEPS_MAX && !lab_rests(l); i++) {
		lab_step(l);
	}
	return lab_rests(l);
}

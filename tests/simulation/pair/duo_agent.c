/* duo_agent.c: the agent under test: both routes, started, crashed, closed; and
 * its state, which alone outlives it. */
#include "agent/route/route_int.h"
#include "duo.h"

/* ---- the state ----------------------------------------------------------- */

static struct duo *current;

void duo_wrap_set(struct duo *d)
{
	current = d;
}

int __real_state_commit(struct state *st, const struct state_commit *c,
			struct kv_err *err);
int __wrap_state_commit(struct state *st, const struct state_commit *c,
			struct kv_err *err);

/* Which of the routes has that row in the state? */
static size_t number_of(const struct duo *d, int64_t route)
{
	for (size_t i = 0; i < 2; i++) {
		const struct route *r = duo_route(d, i);

		if (r != NULL && r->env.route == route) {
			return i;
		}
	}
	return 2;
}

static void tell(struct duo *d, const struct state_commit *c)
{
	size_t mine = number_of(d, c->route);

	if (mine < 2) {
		duo_saved(d, mine, c);
	}
	d->counts->conflicts += c->n_conflicts;
	d->counts->asked += c->n_rereads;
}

int __wrap_state_commit(struct state *st, const struct state_commit *c,
			struct kv_err *err)
{
	int rv;

	if (current != NULL &&
	    current->sched.now_ms < current->full_disk_until_ms) {
		current->counts->full_disks++;
		return kv_fail(err, KV_NO_SPACE, "state: the disk is full");
	}
	rv = __real_state_commit(st, c, err);
	if (rv == KV_OK && current != NULL) {
		tell(current, c);
	}
	return rv;
}

/* ---- start --------------------------------------------------------------- */

static void changed(struct route *r, void *ctx KV_UNUSED)
{
	struct route_status st;

	route_status(r, &st);
	trace("%s: phase %s%s%s%s%s%s", st.name, route_phase_name(st.phase),
	      env_has_replaced_store(&r->env) ? " (replaced)" : "",
	      st.held == NULL ? "" : ", held: ", st.held == NULL ? "" : st.held,
	      st.error.status == KV_OK ? "" : ", error: ",
	      st.error.status == KV_OK ? "" : st.error.text);
}

static bool open_stores(struct duo *d, size_t i)
{
	static const char *const uris[2] = {"fake://left:1", "fake://right:1"};
	unsigned flags = STORE_CREATE | (d->plan.attrs ? STORE_ATTRS : 0);
	struct harness *h = &d->harness;

	return harness_open_store(h, uris[i], flags, &h->routes[i].source) &&
	       harness_open_store(h, uris[1 - i], flags, &h->routes[i].target);
}

static bool open_route(struct duo *d, size_t i)
{
	struct route_params p = {.conf = &d->conf[i],
				 .follow = true,
				 .batch_ops = d->batch_ops[i],
				 .window = d->window[i],
				 .changed = changed};
	struct route_env *env;

	if (!harness_open_route(&d->harness, i, p)) {
		return false;
	}
	/* As if it had been found already that the target is far away. */
	env = &duo_route(d, i)->env;
	env->pace.stream_ops = env_most_ops(env);
	return true;
}

void duo_start(struct duo *d)
{
	struct harness *h = &d->harness;
	size_t first = (size_t)sim_below(&d->rand, 2);

	if (h->state == NULL) {
		harness_load_state(h, d->fresh_state);
	}
	/* Where keys may hang on somebody's lease, a pair reads a key before it
	 * deletes it. */
	h->ops.has_leases = d->plan.n_keys % 2 == 1;
	if (!harness_start(h) || !open_stores(d, 0) || !open_stores(d, 1)) {
		return;
	}
	if (!open_route(d, first) || !open_route(d, 1 - first)) {
		return;
	}
	route_pair(duo_route(d, 0), duo_route(d, 1), d->plan.prefer_left);
	trace("agent: start");
	d->counts->starts++;
	route_start(duo_route(d, first));
	route_start(duo_route(d, 1 - first));
	duo_look(d);
}

static bool is_healthy(const struct duo_plan *p)
{
	return !p->eras && !p->restores && !p->older_state;
}

void duo_look(struct duo *d)
{
	for (size_t i = 0; i < 2; i++) {
		if (duo_route(d, i) != NULL) {
			route_status(duo_route(d, i), &d->agent.status[i]);
		}
		if (is_healthy(&d->plan)) {
			rounds_expect_no_finding(&d->agent.status[i]);
		}
	}
}

/* ---- crash --------------------------------------------------------------- */

void duo_crash(struct duo *d)
{
	bool older = d->old_state.bytes != NULL && sim_chance(&d->rand, 1, 3);

	d->counts->crashes++;
	duo_steer_crash(d, older);
	trace("agent: crash%s", older ? ", an older state" : "");
	harness_crash(&d->harness);
	d->agent = (struct duo_agent){0};
	if (older) {
		fake_settle(&d->worlds[0]);
		fake_settle(&d->worlds[1]);
		d->counts->older_states++;
		for (size_t i = 0; i < d->n_keys; i++) {
			d->keys[i].has_older_rows = true;
			d->keys[i].fate =
			    DUO_ORDINARY; /* as its lists are lost */
		}
		harness_load_state(&d->harness,
				   state_copy_bytes(&d->old_state));
	}
	if (d->plan.older_state && !run_failed() &&
	    sim_chance(&d->rand, 1, 2)) {
		state_copy_take(&d->old_state, d->harness.state);
	}
}

/* ---- close --------------------------------------------------------------- */

void duo_close(struct duo *d)
{
	uint64_t drain =
	    sim_chance(&d->rand, 1, 3) ? 0 : sim_range(&d->rand, 1, 10000);

	trace("agent: close, drain %llu ms", (unsigned long long)drain);
	d->counts->closes++;
	harness_close(&d->harness, drain);
}

void duo_reload(struct duo *d)
{
	struct duo_agent *a = &d->agent;
	size_t i = (size_t)sim_below(&d->era_rand, 2);
	uint64_t drain = sim_below(&d->era_rand, 2) * 1000;

	PRE(d->harness.life == LIFE_UP && !a->reloads);
	trace("agent: route %zu is reloaded", i);
	d->counts->reloads++;
	a->reloads = true;
	a->reloaded = i;
	route_await(duo_route(d, 1 - i), d->conf[i].name);
	harness_close_route(&d->harness, i, drain);
}

static void maybe_reloaded(struct duo *d)
{
	struct duo_agent *a = &d->agent;

	if (!a->reloads || duo_route(d, a->reloaded) != NULL) {
		return;
	}
	a->reloads = false;
	if (open_route(d, a->reloaded)) {
		route_pair(duo_route(d, 0), duo_route(d, 1),
			   d->plan.prefer_left);
		route_start(duo_route(d, a->reloaded));
	}
}

void duo_reap(struct duo *d)
{
	maybe_reloaded(d);
	if (harness_has_closed(&d->harness)) {
		harness_exit(&d->harness);
		d->agent = (struct duo_agent){0};
		trace("agent: closed");
	}
}

/* sim_rights.c: a store that hides some keys for a while, as after an edit of
 * its ACLs. A source that does so is like ZooKeeper; a target is like ZooKeeper
 * or like Consul (see fake_is_hidden).
 *
 *   in the storm     rights come and go at any moment. The usual checks demand
 *                    that the stores become equal without a person, and that no
 *                    conflict is invented
 *   on a calm day    keys change while they are hidden --> the route starts no
 *                    comparison --> the right returns --> they arrive soon
 */
#include "agent/route/route_int.h"
#include "sim.h"

#define HIDDEN_MS 150000
#define ARRIVES_MS 120000

/* "/a" has keys below it, and names that the target cannot hold. */
static const char *const prefixes[] = {"/k0", "/k", "/dir/", "/a", "/b", "/"};

void rights_draw(struct sim *sim)
{
	struct sim_plan *p = &sim->plan;
	struct fake_kind *source = &sim->source.kind;
	struct fake_kind *target = &sim->target.kind;

	sim_rand_init(&sim->rights, sim->seed, 84);
	p->source_hides = !p->told && sim_chance(&sim->rights, 1, 2);
	p->target_hides = sim_chance(&sim->rights, 1, 8);
	if (p->source_hides) {
		source->caps.resumable = source->caps.denies_keys = true;
		source->czxid = source->runs = source->only_newer = true;
		source->keeps_equal = false;
	}
	if (p->target_hides) {
		target->caps.denies_keys = true;
		target->caps.told_deletes = false;
	}
}

static void hide(struct sim *sim, struct fake_world *w)
{
	const char *prefix =
	    prefixes[sim_below(&sim->rights, KV_COUNT(prefixes))];

	w->hidden = slice_str(prefix);
	for (size_t i = 0; w == &sim->source && i < sim->n_keys; i++) {
		struct sim_key *k = &sim->keys[i];

		if (fake_is_hidden(w, k->source)) {
			k->withheld = k->was_hidden = true;
		}
	}
	sim->counts->rights_lost++;
	check_disturb(sim);
	trace("%s: hides %s*", w->name, prefix);
}

static void show(struct sim *sim, struct fake_world *w)
{
	if (w->hidden.n > 0) {
		w->hidden = slice_of(NULL, 0);
		sim->shown_ms = sim->sched.now_ms;
		check_disturb(sim);
		trace("%s: hides nothing", w->name);
	}
}

static struct fake_world *pick_store(struct sim *sim)
{
	const struct sim_plan *p = &sim->plan;

	if (p->source_hides && p->target_hides) {
		return sim_chance(&sim->rights, 1, 2) ? &sim->source
						      : &sim->target;
	}
	if (p->source_hides) {
		return &sim->source;
	}
	return p->target_hides ? &sim->target : NULL;
}

/* Once a round has listed the source, only quarantined keys are still withheld.
 * Those are retried by name. */
static void note_round(struct sim *sim)
{
	const struct route *route = sim->agent.route;

	if (sim->source.hidden.n > 0 || route == NULL ||
	    route->verify.schedule.covered_ms <= sim->shown_ms) {
		return;
	}
	if (route->verify.stage != VERIFIER_RESTS ||
	    sim->agent.status.phase != ROUTE_FOLLOWING ||
	    sim->agent.status.looks_for_hidden) {
		return;
	}
	for (size_t i = 0; i < sim->n_keys; i++) {
		struct sim_key *k = &sim->keys[i];

		k->withheld =
		    k->withheld && check_is_quarantined(sim, k, false);
	}
}

void rights_act(struct sim *sim)
{
	struct fake_world *w = pick_store(sim);

	note_round(sim);
	if (w == NULL || !sim_chance(&sim->rights, 1, 60)) {
		return;
	}
	if (w->hidden.n > 0) {
		show(sim, w);
	} else {
		hide(sim, w);
	}
}

void rights_grant_all(struct sim *sim)
{
	show(sim, &sim->source);
	show(sim, &sim->target);
}

/* ---- a calm day ---------------------------------------------------------- */

static bool exists(const struct fake_world *w, struct slice key)
{
	const struct fake_key *k = fake_find(w, key);

	return k != NULL && fake_now(k)->present;
}

/* Puts or creates some of the hidden keys. Deletes could be held by now. */
static void change_hidden_keys(struct sim *sim, const struct fake_world *w)
{
	for (size_t i = 0; i < sim->n_keys; i++) {
		const struct sim_key *k = &sim->keys[i];
		struct slice name = w == &sim->source ? k->source : k->target;
		bool is_new = !exists(&sim->source, k->source);

		if (!k->touched && !k->orphan && fake_is_hidden(w, name) &&
		    (!is_new || !exists(&sim->target, k->target)) &&
		    sim_chance(&sim->rights, 1, 3)) {
			fake_begin(&sim->source);
			fake_put(&sim->source, k->source, slice_str("hidden"),
				 FAKE_OWNER);
			fake_end(&sim->source);
		}
	}
}

static bool has_arrived(struct sim *sim)
{
	char why[256];

	return sim->sched.steps % 16 == 0 &&
	       sim->agent.status.phase == ROUTE_FOLLOWING &&
	       check_looks_equal(sim, false) &&
	       check_quarantine(sim, why, sizeof why);
}

/* Rounds without a pause can use up the steps of one wait before its time. */
static bool arrives_in_time(struct sim *sim)
{
	uint64_t end = sim->sched.now_ms + ARRIVES_MS;

	for (uint64_t began = 0; began < sim->sched.now_ms;) {
		began = sim->sched.now_ms;
		if (began <= end &&
		    sim_run_until(sim, has_arrived, end - began)) {
			return true;
		}
	}
	return false;
}

void rights_check_day(struct sim *sim)
{
	const struct state_counters *counters = &sim->agent.status.counters;
	struct fake_world *w = pick_store(sim);
	uint64_t reconciles = counters->reconciles;
	char why[256] = "the route does not follow";

	if (w == NULL) {
		return;
	}
	note_round(sim);
	hide(sim, w);
	change_hidden_keys(sim, w);
	sim_run_for(sim, HIDDEN_MS);
	if (!run_failed() && counters->reconciles != reconciles) {
		run_fail("hidden keys have caused a comparison");
	}
	show(sim, w);
	if (arrives_in_time(sim)) {
		sim->counts->rights_regained++;
	} else if (!run_failed()) {
		if (check_mirror(sim, false, why, sizeof why)) {
			(void)check_quarantine(sim, why, sizeof why);
		}
		run_fail("two minutes after a right has returned: %s", why);
	}
}

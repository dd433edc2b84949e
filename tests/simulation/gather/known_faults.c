/* known_faults.c: the faults of kvmirror that this simulation finds, and that
 * are not mended yet. Any other finding fails the run.
 *
 * Each fault has a function that recognizes it, and the counter known_NAME.
 * `gather --seeds 1..5000 --strict NAME` stops at a seed that shows it.
 * --coverage fails once a fault no longer occurs: then remove its function, and
 * its name from KNOWN_FAULT_MAP. For the faults in known_fault_is_rare(), that
 * takes `gather --seeds 1..100000 --coverage --rare --enough 1`. If one of
 * those becomes common, it hides a new fault, and fails the run.
 */
#include "gather.h"

/* A rare fault shows in a few seeds of a run, and in one more for so many. */
#define RARE_SEEDS_MIN 3
#define SEEDS_PER_RARE 500

/* Does another route have a copy of the target's value that passes the test? */
static bool other_copy(const struct gather *g, const struct finding *f,
		       bool (*test)(const struct gather_route *r,
				    const struct finding *f))
{
	for (size_t i = 0; i < g->n; i++) {
		const struct gather_route *r = &g->routes[i];

		if (r != f->route && model_is_copy_of(g, r, f->key) &&
		    test(r, f)) {
			return true;
		}
	}
	return false;
}

static bool was_excluded(const struct gather_route *r, const struct finding *f)
{
	return r->keys[f->key].copy.was_excluded;
}

static bool was_held_and_excluded(const struct gather_route *r,
				  const struct finding *f)
{
	return r->keys[f->key].copy.was_held && was_excluded(r, f);
}

static bool was_excluded_before_saving(const struct gather_route *r,
				       const struct finding *f)
{
	const struct route_key *rk = &r->keys[f->key];

	return was_excluded(r, f) &&
	       rk->row_ms < the_gather.keys[f->key].decided_ms;
}

static bool is_owned_and_excluded(const struct gather_route *r,
				  const struct finding *f)
{
	return model_owns(r, f->key) && r->keys[f->key].is_excluded;
}

static bool was_saved_since_lookup(const struct gather_route *r,
				   const struct finding *f)
{
	return r->keys[f->key].row_ms >= f->route->keys[f->key].looked_up_ms;
}

static bool has_yielded(const struct gather_route *r, const struct finding *f)
{
	return r->keys[f->key].row == STATE_ROW_YIELDED;
}

static bool is_still_at_source(const struct gather_route *r,
			       const struct finding *f)
{
	return !source_changed_since(r, f->key, r->keys[f->key].copy.index);
}

static bool was_adopted_since_lookup(const struct gather_route *r,
				     const struct finding *f)
{
	uint64_t adopted_ms = r->keys[f->key].copy.adopted_ms;

	return adopted_ms >= f->route->keys[f->key].looked_up_ms;
}

static bool was_handed_over(const struct gather *g, const struct finding *f)
{
	return model_intents(g, f->route, f->key).hand_over;
}

/* Does `waiting` keep reading a key that `earlier` has yet to settle? */
static bool waits_for(const struct gather *g,
		      const struct gather_route *waiting,
		      const struct gather_route *earlier)
{
	for (size_t k = 0; earlier->rank < waiting->rank && k < KEYS; k++) {
		if (model_polls(g, waiting, k) &&
		    model_intents(g, earlier, k).any) {
			return true;
		}
	}
	return false;
}

static bool waits_for_paused(const struct gather *g,
			     const struct gather_route *waiting)
{
	for (size_t i = 0; i < g->n; i++) {
		if (status_of(g, &g->routes[i]).paused &&
		    waits_for(g, waiting, &g->routes[i])) {
			return true;
		}
	}
	return false;
}

/* The same, but there may be a route in between. */
static bool polls_behind_pause(const struct gather *g,
			       const struct gather_route *waiting)
{
	for (size_t i = 0; i < g->n; i++) {
		if (waits_for(g, waiting, &g->routes[i]) &&
		    waits_for_paused(g, &g->routes[i])) {
			return true;
		}
	}
	return waits_for_paused(g, waiting);
}

/* ---- the faults ---- */

/* A route excludes a key whose delete it holds. The next route takes the value
 * for superseded, and destroys it unsaved. No store has it any more. */
static bool is_held_unsaved(const struct gather *g, const struct finding *f)
{
	return f->symptom == DESTROYS_UNSAVED && was_handed_over(g, f) &&
	       other_copy(g, f, was_held_and_excluded);
}

/* The same happens to an excluded key that its source still has. */
static bool is_excluded_unsaved(const struct gather *g, const struct finding *f)
{
	return f->symptom == DESTROYS_UNSAVED && was_handed_over(g, f) &&
	       other_copy(g, f, was_excluded);
}

/* A route that was handed a key takes any other route's value for given up. It
 * destroys one unsaved that its source has not changed. */
static bool is_live_copy_unsaved(const struct gather *g,
				 const struct finding *f)
{
	return f->symptom == DESTROYS_UNSAVED && was_handed_over(g, f) &&
	       other_copy(g, f, is_still_at_source);
}

/* A route adopts a value while another route's write of the key is on its way.
 * An adoption leaves the version as it is, so the guard lets the write through.
 * The key is missing or wrong until its owner has read it again. */
static bool is_adoption_race(const struct gather *g, const struct finding *f)
{
	bool destroys = f->symptom == DELETES_LIVE_COPY ||
			f->symptom == REPLACES_EARLIER_ROUTE;

	return destroys && other_copy(g, f, was_adopted_since_lookup);
}

/* A crash or a lost answer leaves a route with an open write of a key that its
 * source lacks by now. The route settles that by deleting another route's copy,
 * which is missing until its owner has put it back. If the owner holds its
 * delete, it is gone without a release. */
static bool is_deletes_others_copy(const struct gather *g,
				   const struct finding *f)
{
	bool deletes =
	    f->symptom == DELETES_LIVE_COPY || f->symptom == DELETES_HELD;

	return deletes && !model_is_copy_of(g, f->route, f->key) &&
	       model_intents(g, f->route, f->key).write;
}

/* A key is handed to a route whose new filter excludes it. The route writes it
 * all the same. It then owns a key that it does not follow, and keeps later
 * routes from it. */
static bool is_writes_excluded(const struct gather *g, const struct finding *f)
{
	if (f->symptom == WRONG_VALUE) {
		return other_copy(g, f, is_owned_and_excluded);
	}
	return f->symptom == WRITES_EXCLUDED &&
	       (was_handed_over(g, f) || model_owns(f->route, f->key));
}

/* A key is handed to a route whose new filter excludes it, and the route drops
 * it without passing it on. The value that was given up stays at the target as
 * a foreign key, although its source has deleted it. */
static bool is_orphan(const struct gather *g, const struct finding *f)
{
	bool is_at_rest = f->symptom == WRONG_VALUE ||
			  f->symptom == WRONG_AFTER_RECONCILE ||
			  f->symptom == LISTS_AS_FOREIGN;

	/* A reconcile must replace a foreign value if the policy says so. */
	if (f->symptom == WRONG_AFTER_RECONCILE && f->route != NULL &&
	    g->plan.conflict == CONF_SOURCE_WINS) {
		return false;
	}
	return is_at_rest && g->keys[f->key].is_orphan;
}

/* A key is handed to a paused route, or that route has an open put of it. A
 * later route that reads the key polls it for a minute, and meanwhile does not
 * advance its checkpoint. If it is starting or reconciling, its other keys
 * wait, too. */
static bool is_waits_behind_pause(const struct gather *g,
				  const struct finding *f)
{
	if (f->symptom == FALLS_BEHIND) {
		return polls_behind_pause(g, f->route);
	}
	for (size_t i = 0; f->symptom == WRONG_VALUE && i < g->n; i++) {
		const struct gather_route *r = &g->routes[i];
		bool has_to_write = r == f->route || model_owns(r, f->key) ||
				    model_intents(g, r, f->key).any;

		if (has_to_write && polls_behind_pause(g, r)) {
			return true;
		}
	}
	return false;
}

/* A route holds deletes because "the source is empty", although the source has
 * a key that the route has yielded. */
static bool is_false_empty(const struct gather *g KV_UNUSED,
			   const struct finding *f)
{
	return f->symptom == CALLS_SOURCE_EMPTY &&
	       f->route->keys[f->key].row == STATE_ROW_YIELDED;
}

/* A route holds the delete of a key that it does not own, usually because an
 * earlier route has taken it over since. The fuse counts it among the mirrored
 * keys that are missing, and calls a source empty whose other keys are
 * mirrored. */
static bool is_unowned_hold(const struct gather *g KV_UNUSED,
			    const struct finding *f)
{
	for (size_t k = 0; f->symptom == CALLS_SOURCE_EMPTY && k < KEYS; k++) {
		if (f->route->keys[k].held_index != 0 &&
		    !model_owns(f->route, k)) {
			return true;
		}
	}
	return false;
}

/* A reconcile interrupts a release. The key returns, is mirrored, and goes
 * missing again before a reconcile has ended. The old release is applied to
 * this new delete, which nobody has reviewed. */
static bool is_release_reused(const struct gather *g, const struct finding *f)
{
	return f->symptom == DELETES_HELD &&
	       f->route->keys[f->key].was_ever_released &&
	       model_lists_release(g, f->route, f->key);
}

/* A route reads a value that an earlier route has put, and has yet to enter in
 * its ledger. If a hand-over or a later route's row names the same value, it
 * does not wait, and replaces that value. */
static bool is_overtakes_earlier(const struct gather *g,
				 const struct finding *f)
{
	return f->symptom == REPLACES_EARLIER_ROUTE &&
	       other_copy(g, f, was_saved_since_lookup);
}

/* As adoption_race, but the other route is interrupted before it saves its
 * write. Nobody tells the owner, so the key stays wrong until it changes or is
 * reconciled. */
static bool is_adoption_lost(const struct gather *g, const struct finding *f)
{
	const struct copy *copy;

	if (f->symptom != WRONG_VALUE || f->route == NULL || !g->plan.faults) {
		return false;
	}
	copy = &f->route->keys[f->key].copy;
	return model_owns(f->route, f->key) &&
	       is_still_at_source(f->route, f) &&
	       copy->adopted_ms >= g->keys[f->key].decided_ms;
}

/* A client's changes look like a restore of the target. A route holds the
 * delete of a client's key that it once deleted, and enters it in its ledger.
 * From then on the value counts as a route's, and is replaced (and saved)
 * despite `conflict: target-wins`. */
static bool is_claims_clients_key(const struct gather *g,
				  const struct finding *f)
{
	for (size_t i = 0; f->symptom == DESTROYS_CLIENTS && i < g->n; i++) {
		const struct route_key *rk = &g->routes[i].keys[f->key];

		if (rk->row == STATE_ROW_STALE && rk->copy.value.n == 0) {
			return true;
		}
	}
	return false;
}

/* The routes are reordered while two ledgers claim a key. The route whose value
 * is at the target yields, so no ledger names that value. The next route to
 * read it has a conflict. */
static bool is_reorder_disowns(const struct gather *g, const struct finding *f)
{
	return f->symptom == FALSE_CONFLICT && g->plan.reorders &&
	       other_copy(g, f, has_yielded);
}

/* A route overrides a later route's key, crashes before it saves that, and
 * restarts with the key excluded. It drops the open put and tells nobody. The
 * later route still believes that it has the key, until it reconciles. */
static bool is_excluded_open_put(const struct gather *g,
				 const struct finding *f)
{
	if (f->symptom != WRONG_VALUE || f->route == NULL || !g->plan.faults) {
		return false;
	}
	return model_owns(f->route, f->key) &&
	       other_copy(g, f, was_excluded_before_saving);
}

/* ---- the verdict ---- */

static struct known_fault {
	const char *name, *counter;
	bool (*matches)(const struct gather *g, const struct finding *f);
	bool is_forbidden;
	uint64_t n_seeds;   /* that have shown it */
	uint64_t last_seed; /* the last of them, as a value of seeds_begun */
} faults[] = {
#define X(fault) \
	{.name = #fault, .counter = "known_" #fault, .matches = is_##fault},
    KNOWN_FAULT_MAP(X)
#undef X
};

static uint64_t seeds_begun;

void known_faults_begin_seed(void)
{
	seeds_begun++;
}

bool known_faults_forbid(const char *name)
{
	bool found = false;

	for (size_t i = 0; i < KV_COUNT(faults); i++) {
		if (name == NULL || strcmp(name, faults[i].name) == 0) {
			faults[i].is_forbidden = true;
			found = true;
		}
	}
	return found;
}

bool known_fault_is_rare(const char *counter)
{
	static const char *const rare[] = {
	    "known_release_reused",	"known_overtakes_earlier",
	    "known_adoption_lost",	"known_excluded_open_put",
	    "known_claims_clients_key", "known_reorder_disowns"};

	for (size_t i = 0; i < KV_COUNT(rare); i++) {
		if (strcmp(counter, rare[i]) == 0) {
			return true;
		}
	}
	return false;
}

static void count_seed(struct known_fault *fault)
{
	if (fault->last_seed != seeds_begun) {
		fault->last_seed = seeds_begun;
		fault->n_seeds++;
	}
}

static bool has_become_common(const struct known_fault *fault)
{
	return known_fault_is_rare(fault->counter) &&
	       fault->n_seeds > RARE_SEEDS_MIN + seeds_begun / SEEDS_PER_RARE;
}

static void fail_with(const struct finding *f, const char *fault)
{
	static const char *const texts[] = {
	    [DESTROYS_UNSAVED] =
		"a value is destroyed that is neither superseded nor saved",
	    [DELETES_HELD] = "a held value is deleted without a release",
	    [DESTROYS_CLIENTS] =
		"a client's value is destroyed against the policy",
	    [DELETES_LIVE_COPY] = "a copy is deleted whose source still has it",
	    [REPLACES_EARLIER_ROUTE] = "an earlier route's value is replaced",
	    [PUTS_OLD_VALUE] = "an older value is put after a newer one",
	    [WRITES_EXCLUDED] = "an excluded key is written",
	    [FALSE_CONFLICT] = "another route is taken for a client",
	    [WRONG_VALUE] = "the target is wrong",
	    [WRONG_AFTER_RECONCILE] = "the target is wrong after a reconcile",
	    [FALLS_BEHIND] = "a route does not catch up",
	    [CALLS_SOURCE_EMPTY] = "a source with a key is called empty",
	    [LISTS_AS_FOREIGN] = "a route's key is listed as foreign"};

	run_fail("%s (route %s, key %s, known fault: %s)", texts[f->symptom],
		 f->route == NULL ? "none" : f->route->name,
		 f->key == KEYS ? "none" : key_names[f->key], fault);
}

static void trace_key(const struct gather *g, size_t key)
{
	for (size_t i = 0; key < KEYS && i < g->n; i++) {
		const struct gather_route *r = &g->routes[i];
		struct intents open = model_intents(g, r, key);

		trace("%s at %s: rank %zu, source %.*s, copy %.*s%s%s%s%s%s",
		      key_names[key], r->name, r->rank,
		      VALUE_ARGS(source_value(r, key)),
		      VALUE_ARGS(r->keys[key].copy.value),
		      model_owns(r, key) ? ", owned" : "",
		      r->keys[key].is_excluded ? ", excluded" : "",
		      r->is_paused ? ", paused" : "",
		      open.write ? ", open write" : "",
		      open.hand_over ? ", handed over" : "");
	}
}

void report_finding(struct gather *g, enum symptom symptom,
		    const struct gather_route *route, size_t key)
{
	struct finding f = {symptom, route, key};

	if (run_failed()) {
		return;
	}
	for (size_t i = 0; i < KV_COUNT(faults); i++) {
		if (!faults[i].matches(g, &f)) {
			continue;
		}
		trace("known fault: %s", faults[i].name);
		g->counts->known[i]++;
		count_seed(&faults[i]);
		if (faults[i].is_forbidden) {
			fail_with(&f, faults[i].name);
		} else if (has_become_common(&faults[i])) {
			run_fail("a rare fault has become common; replay with "
				 "--strict %s",
				 faults[i].name);
		}
		return;
	}
	trace_key(g, key);
	fail_with(&f, "none");
}

/* check_rest.c: checks the target and the routes' status once nobody else
 * writes any more. */
#include "gather.h"
#include "state/lists.h"

/* The longest time that the routes may take to get over the faults. */
#define RECOVER_MS (UINT64_C(20) * 60 * 1000)
/* After that, they have this long for their work. */
#define SETTLE_MS 10000
/* A fake watch sends a heartbeat at least every 20 s. */
#define NEXT_HEARTBEAT_MS 21000
/* A release may hand a key to a route that then holds its delete, too. */
#define RELEASE_ROUNDS (ROUTES + 1)

static bool any_retries(const struct gather *g)
{
	for (size_t i = 0; i < g->n; i++) {
		enum route_phase phase = status_of(g, &g->routes[i]).phase;

		if (!g->routes[i].is_cut_off &&
		    (phase == ROUTE_BACKOFF || phase == ROUTE_FAILED)) {
			return true;
		}
	}
	return false;
}

static bool any_has_just_restarted(const struct gather *g)
{
	for (size_t i = 0; i < g->n; i++) {
		struct route_status st = status_of(g, &g->routes[i]);

		if (st.phase < ROUTE_FOLLOWING &&
		    st.phase_since_ms + 1000 >
			g->sched.wall_base_ms + g->sched.now_ms) {
			return true;
		}
	}
	return false;
}

static void settle(struct gather *g)
{
	uint64_t until = g->sched.now_ms + RECOVER_MS;

	if (g->plan.leases) { /* the next renewal notices a lost one */
		process_run_for(g, CONF_LEASE_TTL * 1000 / 3);
	}
	do {
		process_run_for(g, 500);
	} while (any_retries(g) && g->sched.now_ms < until && !run_failed());
	process_run_for(g, SETTLE_MS);
	/* The periodic check of the target finds the clients' changes up to a
	 * minute later, and may have begun a reconcile at the last moment. */
	if (any_has_just_restarted(g)) {
		process_run_for(g, SETTLE_MS);
	}
}

/* ---- the target ---- */

/* Is the key as a client left it, or as a route did that then excluded it? */
static bool is_foreign(const struct gather *g, size_t key)
{
	for (size_t i = 0; i < g->n; i++) {
		const struct gather_route *r = &g->routes[i];

		if (model_is_copy_of(g, r, key) &&
		    r->keys[key].copy.was_excluded) {
			return true;
		}
	}
	return g->keys[key].is_clients;
}

/* Returns the counter of the excuse if the key waits for this route. */
static uint64_t *excuse_by_route(const struct gather *g,
				 const struct gather_route *r, size_t key)
{
	const struct gather_route *winner = model_winner(g, key);
	bool decides = winner == NULL || r->rank <= winner->rank;

	if (decides && r->keys[key].held_index != 0) {
		return &g->counts->excused_held;
	}
	if (!status_of(g, r).paused && !r->is_cut_off) {
		return NULL;
	}
	if (r == winner ||
	    (decides && (model_owns(r, key) || model_intents(g, r, key).any))) {
		return r->is_cut_off ? &g->counts->excused_outage
				     : &g->counts->excused_paused;
	}
	return NULL;
}

/* A conflict that the target has won lasts even if another route adopts the
 * value, or writes it again: the winner knows only the value. */
static bool target_has_won(const struct gather *g, size_t key)
{
	const struct gather_route *winner = model_winner(g, key);

	if (g->plan.conflict != CONF_TARGET_WINS || winner == NULL) {
		return false;
	}
	if (g->keys[key].value.n > 0 &&
	    winner->keys[key].row == STATE_ROW_YIELDED &&
	    slice_eq(winner->keys[key].accepted, g->keys[key].value)) {
		return true;
	}
	return is_foreign(g, key) ||
	       g->keys[key].has_conflicted[winner->number];
}

/* Has a client changed a key that the winner has no new value for? Then the
 * winner has no reason to look at the target. */
static bool is_drift(const struct gather *g, size_t key)
{
	const struct gather_route *winner = model_winner(g, key);

	return g->keys[key].is_clients && winner != NULL &&
	       slice_eq(winner->keys[key].copy.value,
			source_value(winner, key));
}

/* If a route accepts a client's change, a later route may write the key. Its
 * value stays until the first route reconciles. */
static bool has_accepted_change(const struct gather *g,
				const struct gather_route *r, size_t key)
{
	return g->plan.conflict == CONF_TARGET_WINS && r != NULL &&
	       r->keys[key].has_met_client &&
	       r->keys[key].row == STATE_ROW_YIELDED;
}

/* A write that was sent before a reorder may replace the value of a route that
 * is now earlier. If it got no answer, only its own route can find that out. */
static bool awaits_paused_writer(const struct gather *g, size_t key)
{
	const struct target_key *t = &g->keys[key];

	return t->is_of_old_order &&
	       open_writes_has_unanswered(t->writer, key) &&
	       (t->writer->is_paused || t->writer->is_cut_off);
}

/* Once the rounds have had their time, a route has to call for a person. */
static bool may_keep_drift(const struct gather *g, size_t key)
{
	const struct gather_route *winner = model_winner(g, key);

	if (!g->must_heal || winner == NULL ||
	    g->plan.conflict == CONF_TARGET_WINS) {
		return true;
	}
	return status_of(g, winner).health.level == HEALTH_NEEDS_PERSON;
}

/* Returns the counter of the reason why the key may differ, or NULL. */
static uint64_t *find_excuse(const struct gather *g, size_t key,
			     bool has_reconciled)
{
	uint64_t *excuse = NULL;

	if (is_foreign(g, key) && model_winner(g, key) == NULL) {
		return &g->counts->excused_foreign;
	}
	if (target_has_won(g, key)) {
		return &g->counts->excused_target_wins;
	}
	if (is_drift(g, key) && !has_reconciled && may_keep_drift(g, key)) {
		return &g->counts->excused_drift;
	}
	if (has_accepted_change(g, model_winner(g, key), key) &&
	    !has_reconciled) {
		return &g->counts->excused_accepted_change;
	}
	for (size_t i = 0; i < g->n && excuse == NULL; i++) {
		excuse = excuse_by_route(g, &g->routes[i], key);
	}
	if (excuse == NULL && awaits_paused_writer(g, key)) {
		return &g->counts->excused_paused_write;
	}
	/* A route leaves its copy of a key that it excludes. It cannot tell
	 * that copy from another route's equal value. */
	if (excuse == NULL && g->keys[key].may_be_left &&
	    model_winner(g, key) == NULL) {
		return &g->counts->excused_equal_left;
	}
	return excuse;
}

static void check_value(struct gather *g, size_t key, bool has_reconciled)
{
	const struct gather_route *winner = model_winner(g, key);
	struct slice wanted =
	    winner == NULL ? slice_str("") : source_value(winner, key);
	uint64_t *excuse;

	if (slice_eq(g->keys[key].value, wanted)) {
		return;
	}
	excuse = find_excuse(g, key, has_reconciled);
	if (excuse != NULL) {
		(*excuse)++;
	} else {
		report_finding(
		    g, has_reconciled ? WRONG_AFTER_RECONCILE : WRONG_VALUE,
		    winner, key);
	}
}

/* ---- the routes ---- */

/* The route says that its source is empty. A key that has been there since
 * before the hold proves it wrong. */
static void check_source_was_empty(struct gather *g,
				   const struct gather_route *r)
{
	uint64_t since = UINT64_MAX;

	for (size_t k = 0; k < KEYS; k++) {
		if (r->keys[k].held_index != 0) {
			since = KV_MIN(since, r->keys[k].held_index);
		}
	}
	for (size_t k = 0; k < KEYS; k++) {
		if (!r->keys[k].is_excluded && source_value(r, k).n > 0 &&
		    !source_changed_since(r, k, since)) {
			report_finding(g, CALLS_SOURCE_EMPTY, r, k);
		}
	}
}

static bool has_changes_after(const struct gather_route *r, uint64_t index)
{
	for (size_t k = 0; k < KEYS; k++) {
		if (!r->keys[k].is_excluded &&
		    !slice_eq(source_value_at(r, k, index),
			      source_value(r, k))) {
			return true;
		}
	}
	return false;
}

static void check_route(struct gather *g, const struct gather_route *r)
{
	struct route_status st = status_of(g, r);
	bool follows = st.phase == ROUTE_FOLLOWING ||
		       (st.phase == ROUTE_HELD && st.held_keys > 0);

	trace("route %s is %s at %llu of %llu", r->name,
	      route_phase_name(st.phase), (unsigned long long)st.applied,
	      (unsigned long long)r->source.index);
	if (st.phase == ROUTE_PAUSED || r->is_cut_off) {
		return;
	}
	if (!follows) {
		report_finding(g, FALLS_BEHIND, r, KEYS);
	} else if (st.held != NULL &&
		   strstr(st.held, "the source is empty") != NULL) {
		check_source_was_empty(g, r);
	}
}

/* A watch that has no change to report may keep its index until its next
 * heartbeat. */
static void check_index(struct gather *g, const struct gather_route *r,
			uint64_t until)
{
	struct route_status st = status_of(g, r);

	if (st.phase == ROUTE_PAUSED || r->is_cut_off ||
	    !has_changes_after(r, st.applied)) {
		return;
	}
	while (status_of(g, r).applied != r->source.index &&
	       g->sched.now_ms < until && !run_failed()) {
		process_run_for(g, 500);
	}
	if (status_of(g, r).applied != r->source.index) {
		report_finding(g, FALLS_BEHIND, r, KEYS);
	}
}

static bool lists_as_foreign(const struct gather *g,
			     const struct gather_route *r, const char *key)
{
	struct kv_err err = {0};
	bool has = false;

	if (state_foreign_has(g->harness.state, r->id, slice_str(key), &has,
			      &err) != KV_OK) {
		run_fail("foreign keys: %s", err.text);
	}
	return has;
}

/* After a reorder, two routes with equal values may both own the key. */
static bool has_earlier_owner(const struct gather *g,
			      const struct gather_route *r, size_t key)
{
	for (size_t i = 0; i < g->n; i++) {
		if (g->routes[i].rank < r->rank &&
		    model_owns(&g->routes[i], key)) {
			return true;
		}
	}
	return false;
}

/* Only keys that an earlier route owns count as overridden, and all of them do.
 */
static void check_overridden(const struct gather *g,
			     const struct gather_route *r,
			     const struct route_status *st)
{
	uint64_t overridden = 0;

	for (size_t k = 0; k < KEYS; k++) {
		overridden += r->keys[k].row == STATE_ROW_YIELDED &&
			      has_earlier_owner(g, r, k);
	}
	if (st->overridden != overridden) {
		run_fail("%s counts %llu overridden keys instead of %llu",
			 r->name, (unsigned long long)st->overridden,
			 (unsigned long long)overridden);
	}
}

/* The routes do not take each other for clients. */
static void check_lists(struct gather *g, const struct gather_route *r)
{
	struct route_status st = status_of(g, r);

	g->counts->conflicts += st.counters.conflicts;
	g->counts->yielded += st.conflicts_open;
	check_overridden(g, r, &st);
	if (!g->plan.clients) {
		rounds_expect_no_finding(&st);
	}

	if (!lists_as_foreign(g, r, FOREIGN_KEY)) {
		run_fail("%s does not list %s as foreign", r->name,
			 FOREIGN_KEY);
	}
	for (size_t k = 0; k < KEYS; k++) {
		if (lists_as_foreign(g, r, key_names[k]) && !is_foreign(g, k) &&
		    !g->keys[k].may_be_left) {
			report_finding(g, LISTS_AS_FOREIGN, r, k);
		}
	}
}

static void check_settled(struct gather *g, bool has_reconciled)
{
	uint64_t until = g->sched.now_ms + NEXT_HEARTBEAT_MS;

	for (size_t i = 0; i < g->n; i++) {
		check_route(g, &g->routes[i]);
	}
	for (size_t k = 0; k < KEYS; k++) {
		check_value(g, k, has_reconciled);
	}
	/* This comes last, so that the values get no extra time. */
	for (size_t i = 0; i < g->n; i++) {
		check_index(g, &g->routes[i], until);
	}
}

void check_lull(struct gather *g)
{
	trace("lull");
	settle(g);
	check_settled(g, false);
}

static void settle_and_release(struct gather *g)
{
	settle(g);
	for (size_t i = 0; i < RELEASE_ROUNDS && operator_release_all(g); i++) {
		settle(g);
	}
	for (size_t i = 0; i < g->n; i++) {
		struct route_status st = status_of(g, &g->routes[i]);

		if (st.paused || st.held_keys > 0) {
			run_fail("%s is still %s", st.name,
				 st.paused ? "paused" : "held");
		}
	}
}

/* An index without a change of a key is saved only now and then. */
static void await_checkpoint(struct gather *g, const struct gather_route *r)
{
	uint64_t until = g->sched.now_ms + RECOVER_MS;

	while (status_of(g, r).saved != r->source.index && !run_failed()) {
		process_run_for(g, 1000);
		if (g->sched.now_ms > until) {
			run_fail("%s does not save its checkpoint", r->name);
		}
	}
}

static void reconcile_all(struct gather *g)
{
	trace("operator: reconciles all routes");
	for (size_t i = 0; i < g->n; i++) {
		route_reconcile(route_of(g, &g->routes[i]));
	}
	settle_and_release(g);
}

void check_rest(struct gather *g)
{
	trace("rest");
	plan_end_outages(g);
	operator_resume_all(g);
	settle_and_release(g);
	check_settled(g, false);
	if (g->plan.clients) {
		process_run_for(g, ROUNDS_HEAL_MS);
		settle_and_release(g);
		g->must_heal = true;
		check_settled(g, false);
	}
	for (size_t i = 0; i < g->n; i++) {
		await_checkpoint(g, &g->routes[i]);
	}

	reconcile_all(g);
	if (g->plan.clients && g->plan.conflict == CONF_TARGET_WINS) {
		/* The first one may only just have accepted a client's delete.
		 */
		reconcile_all(g);
	}
	check_settled(g, true);
	for (size_t i = 0; i < g->n; i++) {
		check_lists(g, &g->routes[i]);
	}
}

/* route_related.c: routes that have to know of each other: the two directions
 * of a pair, and routes that write the same tree.
 *
 * Who the others are is part of the route's saved settings
 * (identity/fingerprint.h). If it changes between two runs, the route
 * reconciles. */
#include <stdio.h>

#include "agent/route/identity/fingerprint.h"
#include "agent/route/route_int.h"
#include "agent/write/reverse.h"
#include "agent/write/shared.h"
#include "state/fields.h"

/* Appends a field to the fingerprint of the settings, in place of the one that
 * was appended before. */
static void set_field(struct route *r, const char *name, const char *value)
{
	r->load.filters[r->load.filters_n] = '\0';
	fields_append(&r->load.filters, name, value);
}

/* ---- pairs ---- */

static void join_pair(struct route *r)
{
	bool waited = r->stage == STAGE_WAIT && r->restart.awaited[0] != '\0';

	set_field(r, "pair", r->env.pair.prefer_source ? "source" : "target");
	verifier_set_peer(&r->verify, &route_reverse(r)->verify);
	route_await(r, NULL);
	if (!waited && r->stage != STAGE_IDLE) {
		route_restart(r, "the other direction was added");
	}
}

void route_pair(struct route *a, struct route *b, bool prefer_a)
{
	reverse_link(&a->env, &b->env, prefer_a);
	join_pair(a);
	join_pair(b);
}

bool route_prefer(struct route *r, bool prefer_source)
{
	PRE(route_is_paired(r));
	if (r->env.pair.prefer_source == prefer_source) {
		return false;
	}
	r->env.pair.prefer_source = prefer_source;
	set_field(r, "pair", prefer_source ? "source" : "target");
	if (r->stage != STAGE_IDLE) {
		route_restart(r, "the filters or the policies changed");
	}
	return true;
}

bool route_is_paired(const struct route *r)
{
	return r->env.pair.reverse != NULL;
}

bool route_has_left_pair(const struct route *r)
{
	return r->env.pair.active && r->env.pair.reverse == NULL;
}

bool route_misses_reverse(const struct route *r)
{
	return r->env.pair.reverse == NULL &&
	       (r->env.pair.active || r->restart.awaited[0] != '\0');
}

void route_await(struct route *r, const char *name)
{
	(void)snprintf(r->restart.awaited, sizeof r->restart.awaited, "%s",
		       name == NULL ? "" : name);
	route_wake(r);
}

/* ---- the same target ---- */

/* The names of the others as one text, each with its length. "|" comes before
 * the first one that the configuration has after the route. */
static char *name_others(const struct shared_other *others, size_t n,
			 size_t n_before)
{
	char *text = kv_strdup("");

	for (size_t i = 0; i < n; i++) {
		char *longer =
		    kv_asprintf("%s%s%zu:%s", text, i == n_before ? "|" : "",
				strlen(others[i].name), others[i].name);

		kv_free(text);
		text = longer;
	}
	return text;
}

static void prepare(struct route_sharing *s)
{
	const struct route_env *env = &s->route->env;
	char *names = name_others(s->others, s->n, s->n_before);
	char *was = name_others(env->shared.others, env->shared.n_others,
				env->shared.n_before);

	arena_init(&s->texts);
	shared_keep_texts(s->others, s->n, &s->texts);
	s->changed = strcmp(names, was) != 0;
	if (s->changed && s->n > 0) {
		set_field(s->route, "shared", names);
	}
	kv_free(names);
	kv_free(was);
}

void route_share(struct route_sharing *all, size_t n)
{
	/* The new lists may borrow texts from the old ones. */
	for (size_t i = 0; i < n; i++) {
		prepare(&all[i]);
	}
	for (struct route_sharing *s = all; s < all + n; s++) {
		shared_link(&s->route->env, s->others, s->n, s->n_before,
			    s->texts);
		if (s->changed && s->route->stage != STAGE_IDLE) {
			route_restart(
			    s->route,
			    "the routes that share its target changed");
		}
	}
}

static int order_reconcile(struct state *st, const char *name, uint64_t wall_ms,
			   struct kv_err *err)
{
	static const struct route_command reconcile = {
	    .order = ROUTE_ORDER_RECONCILE};
	struct state_orders orders;

	return route_save_order(st, name, &reconcile, wall_ms, &orders, err);
}

/* Orders a reconcile of the other route, if it has yet to learn that it no
 * longer shares a target with `self`. */
static int part_from(struct state *st, struct route_load *l, const char *self,
		     struct slice other)
{
	char *name = kv_asprintf("%.*s", (int)other.n, other.p);
	struct state_summary *saved = NULL;
	int status = state_summary_of(st, name, &l->arena, &saved, &l->err);

	if (status == KV_OK && saved != NULL &&
	    fingerprint_names_sharer(saved->filters, slice_str(self))) {
		status = order_reconcile(st, name, l->wall_ms, &l->err);
	}
	kv_free(name);
	return status;
}

int route_part_from_removed(struct state *st, struct route_load *l,
			    const struct state_summary *saved)
{
	struct slice list = fingerprint_sharers(saved->filters), other;
	int status = KV_OK;

	if (slice_eq(list, fingerprint_sharers(l->job_filters))) {
		return KV_OK;
	}
	while (status == KV_OK && fingerprint_next_sharer(&list, &other)) {
		if (!fingerprint_names_sharer(l->job_filters, other)) {
			l->lost = KV_MAX(l->lost, LOST_OTHERS_LEDGER);
			status = part_from(st, l, saved->name, other);
		}
	}
	return status;
}

/* The other route number `at`. NULL: it has ended. */
static struct route *sharer(const struct route *r, size_t at)
{
	struct route_env *env = r->env.shared.others[at].env;

	return env == NULL ? NULL : kv_container_of(env, struct route, env);
}

/* Is its first copy yet to end, with no error, pause or hold in the way? */
static bool makes_first_copy(const struct route *r)
{
	return r->env.pos.cp.counters.reconciles == 0 &&
	       r->phase <= ROUTE_RECONCILING;
}

bool route_awaits_earlier_copy(const struct route *r)
{
	bool knows_overrides = r->env.pos.cp.counters.reconciles > 0 &&
			       r->restart.lost == LOST_NO_LEDGER;

	if (knows_overrides || r->turn.at != TURN_NONE) {
		return false;
	}
	for (size_t i = 0; i < r->env.shared.n_before; i++) {
		if (sharer(r, i) != NULL && makes_first_copy(sharer(r, i))) {
			return true;
		}
	}
	return false;
}

void route_let_later_ones_copy(const struct route *r)
{
	for (size_t i = r->env.shared.n_before; i < r->env.shared.n_others;
	     i++) {
		struct route *later = sharer(r, i);

		if (later != NULL && later->stage == STAGE_TURN &&
		    later->turn.at == TURN_NONE &&
		    !route_awaits_earlier_copy(later)) {
			route_work_done(later, STAGE_TURN);
		}
	}
}

void route_restart_later_sharers(struct route *r)
{
	for (size_t i = r->env.shared.n_before; i < r->env.shared.n_others;
	     i++) {
		struct route *later = sharer(r, i);

		if (r->restart.lost == LOST_OWN_LEDGER && later != NULL &&
		    later->env.lists.overridden > 0) {
			route_restart(
			    later, "the routes that share its target changed");
		}
	}
	r->restart.lost = LOST_NO_LEDGER;
}

int route_order_sharers(struct state *st, const struct route_load *l,
			struct kv_err *err)
{
	struct slice list = fingerprint_sharers(l->job_filters), other;
	int status = KV_OK;

	while (status == KV_OK && fingerprint_next_sharer(&list, &other)) {
		char *name = kv_asprintf("%.*s", (int)other.n, other.p);

		status = order_reconcile(st, name, l->wall_ms, err);
		kv_free(name);
	}
	return status;
}

static int load_checkpoint(struct state *st, struct slice route_name,
			   struct state_checkpoint *cp, struct kv_err *err)
{
	char *name = kv_asprintf("%.*s", (int)route_name.n, route_name.p);
	int64_t route = 0;
	int status = state_route_find(st, name, &route, err);

	kv_free(name);
	if (status != KV_OK || route == 0) {
		return status;
	}
	return state_checkpoint_load(st, route, cp, err);
}

int route_find_sharers_forget(struct state *st, const char *filters,
			      uint64_t *forgotten, struct kv_err *err)
{
	struct slice list = fingerprint_sharers(filters), other;
	int status = KV_OK;

	*forgotten = 0;
	while (status == KV_OK && fingerprint_next_sharer(&list, &other)) {
		struct state_checkpoint cp = {0};

		status = load_checkpoint(st, other, &cp, err);
		*forgotten = KV_MAX(*forgotten, cp.doubt.forgotten);
	}
	return status;
}

void route_restart_sharers(struct route *r)
{
	for (size_t i = 0; i < r->env.shared.n_others; i++) {
		struct route *other = sharer(r, i);

		if (other == NULL || other->stage == STAGE_IDLE) {
			continue;
		}
		/* A third route may have lost its ledger in that rehearsal. */
		other->restart.lost =
		    KV_MAX(other->restart.lost, LOST_OTHERS_LEDGER);
		route_restart(other,
			      "the routes that share its target changed");
	}
}

/* ledgers.c: compares the routes of a configuration with the known ledgers. */
#include "agent/cli/edits/ledgers.h"

#include "agent/cli/edits/route_ends.h"
#include "agent/cli/edits/warnings.h"
#include "agent/cutover/keeper/keeper.h"
#include "agent/route/identity/fingerprint.h"
#include "state/summary.h"
#include "store/base/log.h"

struct known_ledger {
	char *route;
	struct route_ends ends; /* all NULL: the route has none yet */
	uint64_t used_ms;	/* by the wall clock */
	bool has_keys;
	bool is_cut;
	bool has_cut_row;
	bool is_configured;
};

/* ---- what is known ---- */

static struct known_ledger *find(const struct ledgers *l, const char *route)
{
	for (size_t i = 0; i < l->n; i++) {
		if (strcmp(l->all[i].route, route) == 0) {
			return &l->all[i];
		}
	}
	return NULL;
}

static struct known_ledger *find_or_add(struct ledgers *l, const char *route)
{
	struct known_ledger *k = find(l, route);

	if (k == NULL) {
		l->all = kv_realloc(l->all, (l->n + 1) * sizeof *l->all);
		k = &l->all[l->n++];
		*k = (struct known_ledger){.route = kv_strdup(route)};
	}
	return k;
}

static const struct known_ledger *find_way_back(const struct ledgers *l,
						const char *route)
{
	char *name = kv_asprintf("%s-back", route);
	const struct known_ledger *back = find(l, name);

	kv_free(name);
	return back;
}

static void note_saved(struct ledgers *l, const struct state_summary *s)
{
	struct known_ledger *k = find_or_add(l, s->name);

	route_ends_of_ledger(&k->ends, l->registry, s->stores, s->filters);
	k->used_ms = s->live.wall_ms;
	k->has_keys = s->keys + s->held > 0;
}

/* A route that is cut stands for its way back, and may never have run. */
static void note_cut(struct ledgers *l, const struct state_cut *cut)
{
	struct known_ledger *k = find_or_add(l, cut->name);
	const struct known_ledger *back = find_way_back(l, cut->name);

	k->has_cut_row = true;
	k->is_cut = cut->cut_ms != 0;
	if (!state_cut_runs_back(cut) || back == NULL || cut->stores == NULL) {
		return;
	}
	if (k->ends.stores == NULL) {
		route_ends_of_ledger(&k->ends, l->registry, cut->stores, "");
	}
	k->used_ms = back->used_ms;
	k->has_keys = back->has_keys;
}

void ledgers_load(struct ledgers *l, const struct store_registry *registry,
		  const char *state_path)
{
	struct state_summary *routes = NULL;
	struct state_cut *cuts = NULL;
	struct arena arena = {0};
	struct kv_err err = {0};
	struct state *st = NULL;
	size_t n = 0;

	*l = (struct ledgers){.registry = registry, .state_path = state_path};
	if (state_open(state_path, STATE_READ, &st, &err) != KV_OK) {
		return;
	}
	if (state_summaries(st, &arena, &routes, &n, &err) == KV_OK) {
		for (size_t i = 0; i < n; i++) {
			note_saved(l, &routes[i]);
		}
	}
	if (state_cuts_load(st, &arena, &cuts, &n, &err) == KV_OK) {
		for (size_t i = 0; i < n; i++) {
			note_cut(l, &cuts[i]);
		}
	}
	arena_free(&arena);
	state_close(st);
}

/* A route shows no keys before it has loaded its ledger, nor once it is cut. */
static void note_running(struct ledgers *l, const struct agent_route *r,
			 uint64_t wall_ms)
{
	struct known_ledger *k = find_or_add(l, agent_conf(r)->name);
	struct route_status st;

	agent_status(r, &st);
	k->used_ms = wall_ms;
	k->is_cut = st.phase == ROUTE_CUT;
	if (st.keys + st.held_keys > 0 || k->is_cut) {
		route_ends_free(&k->ends);
		k->has_keys =
		    route_ends_of_conf(&k->ends, l->registry, agent_conf(r));
	} else if (st.phase == ROUTE_FOLLOWING) {
		k->has_keys = false;
	}
}

bool ledgers_have_switch(const struct ledgers *l, const char *route)
{
	const struct known_ledger *k = find(l, route);

	return k != NULL && k->has_cut_row;
}

void ledgers_free(struct ledgers *l)
{
	for (size_t i = 0; i < l->n; i++) {
		kv_free(l->all[i].route);
		route_ends_free(&l->all[i].ends);
	}
	kv_free(l->all);
}

/* ---- what an edit leaves behind ---- */

/* Has `other` done the route's work since the route last ran? That is so when
 * a rename is taken back. Routes that ran side by side differ in their stores
 * or filters. */
static bool has_stood_in(const struct known_ledger *other,
			 const struct known_ledger *own,
			 const struct conf_route *conf)
{
	return other->used_ms > own->used_ms &&
	       fingerprint_same(slice_str(other->ends.stores),
				slice_str(own->ends.stores)) &&
	       fingerprint_has_filters_of(other->ends.filters, conf);
}

/* The removed route that has last copied these keys, or NULL. */
static const struct known_ledger *find_old_route(const struct ledgers *l,
						 const struct known_ledger *own,
						 const struct conf_route *conf,
						 const struct route_ends *ends)
{
	bool has_run = own != NULL && own->ends.stores != NULL;
	const struct known_ledger *last = NULL;

	for (size_t i = 0; i < l->n; i++) {
		const struct known_ledger *k = &l->all[i];

		if (k->is_configured || !k->has_keys) {
			continue;
		}
		if (has_run && !has_stood_in(k, own, conf)) {
			continue;
		}
		if (route_ends_take_over(ends, &k->ends) &&
		    (last == NULL || k->used_ms > last->used_ms)) {
			last = k;
		}
	}
	return last;
}

/* A route that is cut copies nothing, but its way back is renamed with it. */
static void check_way_back(const struct ledgers *l, const char *route,
			   const struct known_ledger *old, json_t *warnings)
{
	char *name = kv_asprintf("%s-back", route);
	const struct known_ledger *back = find_way_back(l, old->route);

	if (back != NULL && back->has_keys && back->used_ms >= old->used_ms) {
		warnings_add_ledger(warnings, name, back->route);
	}
	kv_free(name);
}

/* A switched route that keeps its primary stays cut, and only a rejoin gives
 * its way back a new ledger: see keeper_plan_new_stores(). */
static void warn_of_other_trees(const struct known_ledger *own,
				const struct route_ends *ends,
				const struct agent_route *running,
				json_t *warnings)
{
	bool keeps_target = fingerprint_same_side(
	    slice_str(own->ends.stores), slice_str(ends->stores), "target");
	bool has_switched =
	    running != NULL &&
	    (agent_way_back(running) != NULL || agent_awaits_rejoin(running));

	if (has_switched && keeps_target) {
		warnings_add_rejoin(warnings, own->route);
	} else {
		warnings_add_ledger(warnings, own->route, NULL);
	}
}

/* `running`: the agent's route of that name, or NULL. */
static void check_route(const struct ledgers *l, const struct conf_route *conf,
			const struct agent_route *running, json_t *warnings)
{
	const struct known_ledger *own = find(l, conf->name), *old = NULL;
	bool is_cut = own != NULL && own->is_cut;
	struct route_ends ends;

	if (!route_ends_of_conf(&ends, l->registry, conf)) {
		return;
	}
	if (running == NULL && !is_cut) {
		old = find_old_route(l, own, conf, &ends);
	}
	if (old != NULL && old->is_cut) {
		check_way_back(l, conf->name, old, warnings);
	} else if (old != NULL) {
		warnings_add_ledger(warnings, conf->name, old->route);
	} else if (own != NULL && own->has_keys &&
		   fingerprint_ledger_fit(own->ends.stores, ends.stores) ==
		       LEDGER_DOES_NOT_FIT) {
		warn_of_other_trees(own, &ends, running, warnings);
	}
	route_ends_free(&ends);
}

/* ---- related routes, of which an edit moves only one ---- */

/* Were the routes related, and is `other` left at the old address? */
static bool is_parted_from(const struct ledgers *l, const struct conf *conf,
			   const struct known_ledger *own,
			   const struct route_ends *ends,
			   const struct known_ledger *other)
{
	struct route_ends theirs;
	bool is_parted;

	if (other == own || !other->is_configured || other->is_cut ||
	    !route_ends_are_related(&own->ends, &other->ends)) {
		return false;
	}
	if (!route_ends_of_conf(&theirs, l->registry,
				conf_find_route(conf, other->route))) {
		return false;
	}
	is_parted = route_ends_are_related(&own->ends, &theirs) &&
		    !route_ends_are_related(ends, &theirs);
	route_ends_free(&theirs);
	return is_parted;
}

static const struct known_ledger *find_parted(const struct ledgers *l,
					      const struct conf *conf,
					      const struct known_ledger *own,
					      const struct route_ends *ends)
{
	if (fingerprint_ledger_fit(own->ends.stores, ends->stores) !=
	    LEDGER_MAY_FIT) {
		return NULL;
	}
	for (size_t i = 0; i < l->n; i++) {
		if (is_parted_from(l, conf, own, ends, &l->all[i])) {
			return &l->all[i];
		}
	}
	return NULL;
}

/* Routes are related by their addresses. If those part while the store stays
 * the same, each route overwrites the other's values. With TLS on the same
 * host, it is the same store; any other address may be an intended move. */
static int check_relatives(const struct ledgers *l, const struct conf *conf,
			   const struct conf_route *route, json_t *warnings,
			   struct kv_err *err)
{
	const struct known_ledger *own = find(l, route->name), *other;
	struct route_ends ends;
	int status = KV_OK;

	if (own == NULL || own->ends.stores == NULL || own->is_cut ||
	    !route_ends_of_conf(&ends, l->registry, route)) {
		return KV_OK;
	}
	other = find_parted(l, conf, own, &ends);
	if (other != NULL && route_ends_differ_in_tls(&ends, &own->ends)) {
		status = kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "route '%s': TLS was turned on or off, but not in route "
		    "'%s', so they would overwrite each other's values; give "
		    "their common store the same address in both",
		    route->name, other->route);
	} else if (other != NULL) {
		char *text =
		    kv_asprintf("it has a new address, but route '%s' has not; "
				"if that is the same store, edit both routes, "
				"or they overwrite each other's values",
				other->route);

		LOG_WARN("a pair or a shared target is split",
			 LOG_S("route", route->name), LOG_S("reason", text));
		(void)warnings_add(warnings, route->name, text);
		kv_free(text);
	}
	route_ends_free(&ends);
	return status;
}

/* ---- all routes ---- */

int ledgers_check(struct ledgers *l, const struct conf *conf,
		  struct agent *agent, json_t *warnings, struct kv_err *err)
{
	uint64_t wall_ms = agent == NULL ? 0 : sched_wall(agent_sched(agent));
	struct agent_route *r = NULL;

	while (agent != NULL && (r = agent_next(agent, r)) != NULL) {
		note_running(l, r, wall_ms);
	}
	for (size_t i = 0; i < l->n; i++) {
		l->all[i].is_configured =
		    conf_find_route(conf, l->all[i].route) != NULL;
	}
	for (size_t i = 0; i < conf->n_routes; i++) {
		const struct conf_route *route = &conf->routes[i];

		r = agent == NULL ? NULL : agent_find(agent, route->name);
		if (r != NULL && conf_route_eq(route, agent_conf(r))) {
			continue;
		}
		if (check_relatives(l, conf, route, warnings, err) != KV_OK) {
			return err->status;
		}
		check_route(l, route, r, warnings);
	}
	return KV_OK;
}

void ledgers_log(const struct ledgers *l, const json_t *warnings)
{
	for (size_t i = 0; i < json_array_size(warnings); i++) {
		const json_t *warning = json_array_get(warnings, i);
		const char *route = json_text_of(warning, "route");
		const char *old_route = json_text_of(warning, "old_route");
		char *command;

		if (old_route[0] == '\0') {
			continue;
		}
		command = warnings_review_command(route, l->state_path);
		LOG_WARN(
		    "the ledger of a renamed or removed route is left behind",
		    LOG_S("route", route), LOG_S("old_route", old_route),
		    LOG_S("reason", DELETED_KEYS_STAY),
		    LOG_S("command", command));
		kv_free(command);
	}
}

int ledgers_check_at_start(struct ledgers *l, const struct conf *conf,
			   struct kv_err *err)
{
	json_t *warnings = json_array();
	int status = ledgers_check(l, conf, NULL, warnings, err);

	if (status == KV_OK) {
		ledgers_log(l, warnings);
	}
	json_decref(warnings);
	return status;
}

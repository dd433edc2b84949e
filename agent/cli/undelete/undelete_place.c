/* undelete_place.c: finds the route of `undelete`, its log and its primary. */
#include "agent/cli/admin_client.h"
#include "agent/cli/edits/route_ends.h"
#include "agent/cli/status/catch_up.h"
#include "agent/cli/undelete/undelete.h"
#include "agent/context/text/scheme.h"
#include "agent/report/no_route.h"
#include "agent/report/report.h"
#include "agent/route/identity/fingerprint.h"
#include "agent/write/replaced/bring_back.h"
#include "conf/suggest.h"

static bool has_uris(const struct undelete *u)
{
	return u->args->n_args == 3;
}

static int find_state(struct undelete *u, const struct conf *conf,
		      struct kv_err *err)
{
	const struct cli_args *args = u->args;
	int status;

	if (conf == NULL && args->state == NULL && !has_uris(u)) {
		status = admin_find_state(u->cli, args, &u->state_path, err);
	} else {
		status =
		    cli_state_path(u->cli, args, conf, &u->state_path, err);
	}
	if (status == KV_OK && conf == NULL) {
		suggest_set(&(struct suggest_agent){.state = u->state_path});
	}
	return status;
}

/* ---- the route ---- */

const struct state_summary *undelete_saved_route(const struct report_file *f,
						 const char *name)
{
	for (size_t i = 0; i < f->n; i++) {
		if (strcmp(f->routes[i].name, name) == 0) {
			return &f->routes[i];
		}
	}
	return NULL;
}

/* A reverse route stands for the route that has switched. */
static void name_route(struct undelete *u, const struct report_file *f)
{
	const char *typed = has_uris(u) ? "sync" : u->args->args[0];
	const struct state_cut *cut = report_file_switch_of(f, typed);

	u->route = kv_strdup(cut != NULL ? cut->name : typed);
	if (cut != NULL) {
		u->reverse = kv_asprintf("%s-back", u->route);
	}
}

/* The `stores` text of the route's fingerprint, or NULL. */
static const char *saved_stores(const struct undelete *u,
				const struct report_file *f)
{
	const struct state_summary *saved = undelete_saved_route(f, u->route);
	const struct state_cut *cut = report_file_switch_of(f, u->route);

	/* The ledger of a route that is cut does not learn of new addresses. */
	if (cut != NULL && cut->cut_ms != 0 && cut->stores != NULL &&
	    cut->stores[0] != '\0') {
		return cut->stores;
	}
	return saved != NULL ? saved->stores : NULL;
}

static int fail_without_route(const struct undelete *u,
			      const struct report_file *f, struct kv_err *err)
{
	struct no_route known = {.wanted = u->route};

	for (size_t i = 0; i < f->n; i++) {
		no_route_add(&known, f->routes[i].name);
	}
	return no_route_fail(&known, err);
}

/* The state file has the URIs without their logins. */
static int take_saved_stores(struct undelete *u, const struct report_file *f,
			     struct kv_err *err)
{
	const char *stores = saved_stores(u, f);

	if (stores != NULL) {
		u->source = fingerprint_uri(stores, "source");
		u->target = fingerprint_uri(stores, "target");
		u->escapes = fingerprint_escapes(stores);
	}
	return u->source != NULL && u->target != NULL
		   ? KV_OK
		   : fail_without_route(u, f, err);
}

static bool has_stores(const struct undelete *u, struct slice saved)
{
	struct conf_route named = {.source = u->source, .target = u->target};
	struct route_ends now;
	bool are_same;

	if (!route_ends_of_conf(&now, u->cli->registry, &named)) {
		return false;
	}
	are_same =
	    fingerprint_same_side(saved, slice_str(now.stores), "source") &&
	    fingerprint_same_side(saved, slice_str(now.stores), "target");
	route_ends_free(&now);
	return are_same;
}

/* Otherwise the values would go to a store that never had them. */
static int check_stores(const struct undelete *u, const struct report_file *f,
			struct kv_err *err)
{
	const char *stores = saved_stores(u, f);
	char *source, *target;

	if (stores == NULL || has_stores(u, slice_str(stores))) {
		return KV_OK;
	}
	source = fingerprint_uri(stores, "source");
	target = fingerprint_uri(stores, "target");
	(void)kv_fail(err, KV_BAD_ARGUMENT,
		      "%s is the state of a route from %s to %s; name those "
		      "stores, in that order. If one has a new address, run "
		      "the route with it first",
		      u->state_path, source, target);
	kv_free(source);
	kv_free(target);
	return err->status;
}

static int find_primary(struct undelete *u, const struct conf_route *route,
			const struct report_file *f, struct kv_err *err)
{
	const struct state_cut *cut = report_file_switch_of(f, u->route);
	struct latest_switch saved = {}, latest;

	if (cut != NULL) {
		saved.generation = cut->generation;
		saved.is_target_primary = cut->cut_ms != 0 && !cut->back;
	}
	latest = undelete_read_marks(
	    u, route != NULL ? route->meta_prefix : NULL, saved);
	u->is_target_primary = latest.is_target_primary;
	if (latest.is_target_primary != saved.is_target_primary) {
		u->pending = kv_strdup("another agent has switched it, and has "
				       "any later deletes in its own log");
	}
	/* A backup or a nested route may still read the old store. */
	if (latest.handover.primary[0] != '\0' && u->args->save == NULL) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "another route has switched %s to %s, so the keys "
		    "would not reach your applications; run the "
		    "command for that route",
		    latest.handover.tree, latest.handover.primary);
	}
	return KV_OK;
}

static void name_primary(struct undelete *u)
{
	struct bring_back stores = {.source = u->source, .target = u->target};

	u->primary = bring_back_uri(&stores, u->is_target_primary
						 ? BRING_BACK_TO_TARGET
						 : BRING_BACK_TO_SOURCE);
	u->mapping = mapping_choose(
	    u->escapes,
	    scheme_is_zookeeper(u->is_target_primary ? u->source : u->target),
	    scheme_is_zookeeper(u->primary));
}

static int find_stores(struct undelete *u, const struct conf *conf,
		       const struct report_file *f, struct kv_err *err)
{
	const struct conf_route *route =
	    conf == NULL ? NULL : conf_find_route(conf, u->route);
	int status = KV_OK;

	if (has_uris(u)) {
		u->source = kv_strdup(u->args->args[0]);
		u->target = kv_strdup(u->args->args[1]);
		u->escapes = saved_stores(u, f) != NULL &&
			     fingerprint_escapes(saved_stores(u, f));
	} else if (route != NULL) {
		u->source = kv_strdup(route->source);
		u->target = kv_strdup(route->target);
		u->escapes = route->escape == CONF_ESCAPE_PERCENT;
	} else if (conf != NULL) {
		status = no_route_in_conf(conf, u->route, err);
	} else {
		status = take_saved_stores(u, f, err);
	}
	if (status == KV_OK) {
		status = check_stores(u, f, err);
	}
	if (status == KV_OK) {
		status = find_primary(u, route, f, err);
		name_primary(u);
	}
	return status;
}

/* ---- deletes that are under way ---- */

/* The route that copies the primary's deletes now, or NULL. */
static const char *copying_route(const struct undelete *u,
				 const struct report_file *f)
{
	const struct state_cut *cut = report_file_switch_of(f, u->route);

	if (cut == NULL || cut->cut_ms == 0) {
		return u->route;
	}
	return state_cut_runs_back(cut) ? u->reverse : NULL;
}

/* A delete reaches the log only when the route copies it. */
static void await_deletes(struct undelete *u, const struct report_file *f)
{
	const char *name = u->copying = copying_route(u, f);
	const struct state_summary *saved;
	struct kv_err err = {0};

	if (u->pending != NULL) {
		return;
	}
	if (name == NULL) {
		u->pending = kv_strdup(
		    "it has not run since its last switch. After a failover, "
		    "rejoin the old store, and repeat this command");
		return;
	}
	saved = undelete_saved_route(f, name);
	if (f->in_use && catch_up_await(u->cli, u->state_path, name,
					u->args->timeout_ms, &err) != KV_OK) {
		u->pending = kv_strdup(err.text);
	} else if (!f->in_use && saved != NULL && saved->held > 0) {
		u->pending = kv_strdup("it holds deletes, so the other store "
				       "still has those keys");
	}
}

static int find_route(struct undelete *u, const struct conf *conf,
		      struct kv_err *err)
{
	struct report_file f;
	int status = report_file_open(&f, u->cli->registry, u->state_path, err);

	if (status != KV_OK) {
		return status;
	}
	name_route(u, &f);
	status = find_stores(u, conf, &f, err);
	if (status == KV_OK) {
		await_deletes(u, &f);
	}
	report_file_close(&f);
	return status;
}

int undelete_find_place(struct undelete *u, struct kv_err *err)
{
	struct conf *conf = NULL;
	int status = KV_OK;

	if (u->args->conf != NULL) {
		status = cli_load_conf(u->cli, u->args->conf, &conf, err);
	}
	if (status == KV_OK) {
		status = find_state(u, conf, err);
	}
	if (status == KV_OK) {
		status = find_route(u, conf, err);
	}
	if (status == KV_OK) {
		u->log = deleted_log_new(u->state_path);
	}
	conf_free(conf);
	return status;
}

/* undelete_place.c: finds the route of `undelete`, its log and its primary. */
#include "agent/cli/admin_client.h"
#include "agent/cli/status/catch_up.h"
#include "agent/cli/undelete/undelete.h"
#include "agent/context/text/scheme.h"
#include "agent/report/no_route.h"
#include "agent/report/report.h"
#include "agent/route/identity/fingerprint.h"
#include "agent/write/replaced/bring_back.h"
#include "conf/suggest.h"
#include "state/lists.h"

#define BACK "-back"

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

/* These two may return NULL. */
static const struct state_summary *find_saved(const struct report_file *f,
					      const char *name)
{
	for (size_t i = 0; i < f->n; i++) {
		if (strcmp(f->routes[i].name, name) == 0) {
			return &f->routes[i];
		}
	}
	return NULL;
}

static const struct state_cut *find_cut(const struct report_file *f,
					const char *name)
{
	for (size_t i = 0; i < f->n_cuts; i++) {
		if (strcmp(f->cuts[i].name, name) == 0) {
			return &f->cuts[i];
		}
	}
	return NULL;
}

/* A reverse route stands for the route that has switched. */
static void name_route(struct undelete *u, const struct report_file *f)
{
	const char *typed = has_uris(u) ? "sync" : u->args->args[0];
	size_t n = strlen(typed);
	size_t stem = n - KV_MIN(n, strlen(BACK));

	u->route = kv_strdup(typed);
	if (strcmp(typed + stem, BACK) == 0) {
		u->route[stem] = '\0';
		if (find_cut(f, u->route) == NULL) {
			u->route[stem] = BACK[0];
		}
	}
	if (find_cut(f, u->route) != NULL) {
		u->reverse = kv_asprintf("%s" BACK, u->route);
	}
}

/* The state file has the URIs without their logins. */
static int take_saved_stores(struct undelete *u, const struct report_file *f,
			     struct kv_err *err)
{
	const struct state_summary *saved = find_saved(f, u->route);
	const struct state_cut *cut = find_cut(f, u->route);
	const char *stores = cut != NULL ? cut->stores : NULL;
	struct no_route known = {.wanted = u->route};

	if (saved != NULL) {
		stores = saved->stores;
	}
	if (stores != NULL) {
		u->source = fingerprint_uri(stores, "source");
		u->target = fingerprint_uri(stores, "target");
	}
	if (u->source != NULL && u->target != NULL) {
		return KV_OK;
	}
	for (size_t i = 0; i < f->n; i++) {
		no_route_add(&known, f->routes[i].name);
	}
	return no_route_fail(&known, err);
}

static void choose_primary(struct undelete *u, const struct conf_route *route,
			   const struct state_cut *cut)
{
	struct bring_back stores = {.source = u->source, .target = u->target};
	bool escapes = route != NULL && route->escape == CONF_ESCAPE_PERCENT;

	u->is_target_primary = cut != NULL && cut->cut_ms != 0 && !cut->back;
	u->primary = bring_back_uri(&stores, u->is_target_primary
						 ? BRING_BACK_TO_TARGET
						 : BRING_BACK_TO_SOURCE);
	u->mapping = mapping_choose(
	    escapes,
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
	} else if (route != NULL) {
		u->source = kv_strdup(route->source);
		u->target = kv_strdup(route->target);
	} else if (conf != NULL) {
		status = no_route_in_conf(conf, u->route, err);
	} else {
		status = take_saved_stores(u, f, err);
	}
	if (status == KV_OK) {
		choose_primary(u, route, find_cut(f, u->route));
	}
	return status;
}

/* ---- what the log may lack ---- */

/* The route that copies the primary's deletes now, or NULL. */
static const char *copying_route(const struct undelete *u,
				 const struct report_file *f)
{
	const struct state_cut *cut = find_cut(f, u->route);

	if (cut == NULL || cut->cut_ms == 0) {
		return u->route;
	}
	return state_cut_runs_back(cut) ? u->reverse : NULL;
}

/* A delete reaches the log only when the route copies it. */
static void await_deletes(struct undelete *u, const struct report_file *f)
{
	const char *name = copying_route(u, f);
	const struct state_summary *saved;
	struct kv_err err = {0};

	if (name == NULL) {
		return;
	}
	saved = find_saved(f, name);
	if (f->in_use && catch_up_await(u->cli, u->state_path, name,
					u->args->timeout_ms, &err) != KV_OK) {
		u->pending = kv_strdup(err.text);
	} else if (!f->in_use && saved != NULL && saved->held > 0) {
		u->pending = kv_strdup("deletes are held");
	}
}

static bool is_in_tree(const struct undelete *u, struct slice key)
{
	struct slice tree = slice_str(u->tree);

	return slice_starts(key, tree) &&
	       (key.n == tree.n || key.p[tree.n] == '/');
}

/* The state file lists the latest deletes, also those of young and leased keys.
 * It has the target's names, so only keys without an escape are looked up. */
static int note_unkept_keys(struct undelete *u, struct report_file *f,
			    int64_t route, struct kv_err *err)
{
	struct state_deleted *deletes = NULL;
	size_t n = 0;
	int status =
	    state_deleted_all(f->state, route, &f->arena, &deletes, &n, err);

	for (size_t i = 0; status == KV_OK && i < n; i++) {
		struct slice key = deletes[i].key;
		json_t *entry;

		if (deletes[i].wall_ms < u->since_ms || !is_in_tree(u, key) ||
		    !mapping_keeps(key) || key_table_has(&u->keys, key)) {
			continue;
		}
		(void)key_table_add(&u->keys, key);
		entry = json_object();
		json_add_key(entry, "key", key);
		(void)json_array_append_new(u->not_kept, entry);
	}
	return status;
}

static int note_lack(struct undelete *u, struct report_file *f,
		     const char *name, struct kv_err *err)
{
	const struct state_summary *saved = find_saved(f, name);
	struct state_logged last = {};
	uint64_t ms = 0;
	int status;

	if (saved != NULL) {
		last = saved->checkpoint.replaced.logged;
	}
	status = deleted_log_lacks_until(u->log, name, last, &ms, err);
	u->lacks_until_ms = KV_MAX(u->lacks_until_ms, ms);
	if (status == KV_OK && saved != NULL) {
		status = note_unkept_keys(u, f, saved->route, err);
	}
	return status;
}

/* Reads the state file again, because the route has moved on. */
int undelete_find_lack(struct undelete *u, struct kv_err *err)
{
	struct report_file f;
	int status = report_file_open(&f, u->cli->registry, u->state_path, err);

	if (status != KV_OK) {
		return status;
	}
	status = note_lack(u, &f, u->route, err);
	if (status == KV_OK && u->reverse != NULL) {
		status = note_lack(u, &f, u->reverse, err);
	}
	report_file_close(&f);
	return status;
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

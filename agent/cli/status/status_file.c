/* status_file.c: `kvmirror status` of a state file.
 *
 *   the file ------------------------> each route as it was saved last
 *   the agent that runs with it -----> what is newer in memory (positions, lag,
 *                                      errors, the hold to release)
 *
 * The file alone has to do when no agent runs, or when it does not answer.
 * Lists and keys always come from the file: the agent would read the same one.
 * A standby is asked first, which makes it read the leader's journal.
 */
#include <stdlib.h>

#include "agent/cli/status/status_int.h"
#include "agent/context/key_table.h"
#include "agent/report/no_route.h"
#include "agent/report/overview.h"
#include "agent/report/report.h"

/* An agent that does not answer must not keep anybody waiting. */
#define ASK_MS 5000

/* Where a route's name occurs. */
struct known_route {
	size_t live_at; /* in the agent's answer, if `is_live` */
	bool is_live;
	bool is_configured;
};

/* One state file while it is shown. */
struct file {
	struct status *s;
	struct report_file saved;
	json_t *agent;		/* what its agent answered, or NULL */
	bool is_silent;		/* its agent was asked, and did not answer */
	struct key_table names; /* of struct known_route */
};

/* ---- the running agent ---- */

/* Asks the agent, if one runs with this file. Its error is no error of
 * `status`. */
static void ask_agent(struct file *f)
{
	struct admin_client c = {0};
	struct kv_err err = {0};
	bool needs_agent = status_is_plain(f->s) ||
			   status_lists_foreign(f->s) ||
			   report_has_idle_route(&f->saved);

	if (!f->saved.in_use || !needs_agent) {
		return;
	}
	if (admin_client_open_state(&c, f->saved.path, &err) == KV_OK) {
		c.timeout_ms = KV_MIN(f->s->args->timeout_ms, ASK_MS);
		if (admin_client_get(&c, "/api/v1/status", &f->agent, &err) ==
		    KV_OK) {
			status_take_process(f->s, f->agent);
		}
		f->is_silent = err.status == KV_NOT_REACHABLE;
	}
	admin_client_close(&c);
}

static void index_names(struct file *f)
{
	const json_t *live = json_object_get(f->agent, "routes");
	const struct conf *conf = f->s->conf;
	struct known_route *route;

	static_assert(sizeof *route <= KEY_TABLE_VALUE_MAX, "too large");
	for (size_t i = 0; i < json_array_size(live); i++) {
		const char *name =
		    json_text_of(json_array_get(live, i), "name");

		route = key_table_add(&f->names, slice_str(name));
		route->is_live = true;
		route->live_at = i;
	}
	for (size_t i = 0; conf != NULL && i < conf->n_routes; i++) {
		route =
		    key_table_add(&f->names, slice_str(conf->routes[i].name));
		route->is_configured = true;
	}
}

/* The agent's object of a route; NULL: it does not run it, or does not answer.
 */
static json_t *live_route(const struct file *f, const char *name)
{
	const struct known_route *route =
	    key_table_find(&f->names, slice_str(name));

	if (route == NULL || !route->is_live) {
		return NULL;
	}
	return json_array_get(json_object_get(f->agent, "routes"),
			      route->live_at);
}

/* Puts what the agent says in the place of what was saved. Some members only
 * the file has. */
static void update(json_t *saved, json_t *live)
{
	static const char *const kept[] = {"leased", "intents", "state"};

	for (size_t i = 0; i < KV_COUNT(kept); i++) {
		(void)json_object_del(live, kept[i]);
	}
	(void)json_object_update_existing(saved, live);
}

/* ---- a route, a list, a key ---- */

static int by_name(const void *name, const void *route)
{
	return strcmp(name, ((const struct state_summary *)route)->name);
}

static const struct state_summary *saved_route(const struct file *f,
					       const char *name)
{
	return bsearch(name, f->saved.routes, f->saved.n,
		       sizeof *f->saved.routes, by_name);
}

static int read_status(struct file *f, const struct state_summary *r,
		       bool removed, json_t **route)
{
	json_t *live = live_route(f, r->name);
	int status;

	/* Without a configuration file the agent tells which routes there are.
	 */
	removed |= f->s->conf == NULL && f->agent != NULL && live == NULL;
	status = report_saved(&f->saved, r, removed, route, &f->s->err);
	if (status == KV_OK && live != NULL) {
		update(*route, live);
	}
	return status;
}

/* Leaves *reverse as it is if the route has no reverse route. */
static int read_reverse(struct file *f, const json_t *route, json_t **reverse)
{
	char *name = overview_reverse_name(route);
	struct state_summary none = {.name = name};
	const struct state_summary *r;
	int status;

	if (name == NULL) {
		return KV_OK;
	}
	r = saved_route(f, name);
	status = read_status(f, r == NULL ? &none : r, false, reverse);
	kv_free(name);
	return status;
}

/* The state file of a running agent may show a route as healthy, although it
 * has long stopped. */
static void check_confirmed(const struct file *f, json_t *route)
{
	if (!f->saved.in_use ||
	    live_route(f, json_text_of(route, "name")) != NULL) {
		return;
	}
	if (f->agent != NULL) {
		overview_add_problem(route, true,
				     "the agent does not run this route; "
				     "reload its configuration");
	} else if (f->is_silent) {
		overview_add_problem(
		    route, true,
		    "the agent does not answer; this is its last saved status");
	} else {
		overview_add_problem(route, false,
				     "the agent could not be asked; this is "
				     "its last saved status");
	}
}

static bool is_former_cut(const struct file *f, const char *name)
{
	for (size_t i = 0; i < f->saved.n_cuts; i++) {
		if (strcmp(f->saved.cuts[i].name, name) == 0) {
			return state_cut_is_former(&f->saved.cuts[i]);
		}
	}
	return false;
}

static int show_status(struct file *f, const struct state_summary *r,
		       bool removed)
{
	json_t *route = NULL, *reverse = NULL;
	int status;

	if (is_former_cut(f, r->name) && live_route(f, r->name) == NULL) {
		return KV_OK; /* it is a cut row, and no route */
	}
	status = read_status(f, r, removed, &route);
	if (status == KV_OK) {
		status = read_reverse(f, route, &reverse);
	}
	if (status == KV_OK) {
		overview_add(route, reverse);
		check_confirmed(f, route);
		status_add_route(f->s, json_incref(route), reverse);
	}
	json_decref(route);
	json_decref(reverse);
	return status;
}

static int note_foreign_age(struct file *f, const struct state_summary *r)
{
	json_t *route = NULL;
	int status = read_status(f, r, false, &route);

	if (status == KV_OK) {
		status_note_foreign_age(route);
	}
	json_decref(route);
	return status;
}

/* Reads and prints page by page, as a list may be long. */
static int show_list(struct file *f, const struct state_summary *r)
{
	struct status *s = f->s;
	bool named = s->only == NULL &&
		     (s->conf != NULL ? s->conf->n_routes : f->saved.n) > 1;
	struct report_page p = {.name = r->name,
				.route = r->route,
				.list = s->args->list,
				.limit = REPORT_PAGE_MAX};
	json_t *page = NULL;
	const struct state_doubt *doubt = &r->checkpoint.doubt;
	int status;

	if (status_lists_foreign(s) && note_foreign_age(f, r) != KV_OK) {
		return s->err.status;
	}
	if (doubt->hold != 0) {
		status_note_doubt(s, r->name,
				  doubt->overwrites + doubt->deletes);
	}
	do {
		json_t *before = page;

		status = report_list(f->saved.state, &p, &page, &s->err);
		json_decref(before);
		if (status != KV_OK) {
			return status;
		}
		status_add_page(s, page, named);
		p.after = json_string_value(json_object_get(page, "next"));
	} while (p.after != NULL && out_ok(&s->out));
	json_decref(page);
	return KV_OK;
}

static const struct conf_route *conf_of(const struct status *s,
					const char *name)
{
	return s->conf == NULL ? NULL : conf_find_route(s->conf, name);
}

/* Where the answer about a key comes from. */
struct saved_key {
	struct file *f;
	const struct state_summary *route;
};

static int read_key(void *ctx, struct slice key, json_t **known)
{
	const struct saved_key *w = ctx;
	struct status *s = w->f->s;
	struct report_key k = {
	    .name = w->route->name,
	    .route = w->route->route,
	    .key = key,
	    .filter = report_filter_key(conf_of(s, w->route->name), key)};
	int status = report_key(w->f->saved.state, &k, known, &s->err);

	if (status == KV_OK) {
		status_add_deletes(s, &w->f->saved, w->route, key, *known);
	}
	return status;
}

static int show_key(struct file *f, const struct state_summary *r)
{
	struct saved_key w = {.f = f, .route = r};

	return status_show_key(f->s, read_key, &w);
}

static int show_route(struct file *f, const struct state_summary *r)
{
	if (!status_is_plain(f->s)) {
		status_note_standby(f->s, live_route(f, r->name));
	}
	if (f->s->args->list != NULL) {
		return show_list(f, r);
	}
	return f->s->args->key != NULL ? show_key(f, r)
				       : show_status(f, r, false);
}

/* ---- which routes ---- */

/* Shows the routes of the configuration file, in its order. A route that never
 * ran has no row in the state file, and is shown with zeros. */
static int show_configured(struct file *f)
{
	const struct conf *conf = f->s->conf;
	int status = KV_OK;

	for (size_t i = 0; i < conf->n_routes && status == KV_OK; i++) {
		struct state_summary none = {.name = conf->routes[i].name};
		const struct state_summary *r = saved_route(f, none.name);

		if (status_wants(f->s, none.name)) {
			status = show_route(f, r == NULL ? &none : r);
		}
	}
	return status;
}

/* Shows the routes that were taken out of the configuration. Their ledgers stay
 * in the state file, for the case that the routes are put back. */
static int show_unconfigured(struct file *f)
{
	int status = KV_OK;

	for (size_t i = 0; i < f->saved.n && status == KV_OK; i++) {
		const struct known_route *route = key_table_find(
		    &f->names, slice_str(f->saved.routes[i].name));

		if (route == NULL || !route->is_configured) {
			status = show_status(f, &f->saved.routes[i], true);
		}
	}
	return status;
}

/* Shows the routes of the agent that the state file does not have yet. */
static int show_unsaved(struct file *f, bool *found)
{
	const json_t *routes = json_object_get(f->agent, "routes");
	json_t *route;
	size_t i;
	int status = KV_OK;

	json_array_foreach(routes, i, route)
	{
		struct state_summary none = {0};

		none.name =
		    (char *)json_string_value(json_object_get(route, "name"));
		if (status == KV_OK && none.name != NULL &&
		    status_wants(f->s, none.name) &&
		    saved_route(f, none.name) == NULL) {
			*found = true;
			status = show_status(f, &none, false);
		}
	}
	return status;
}

/* Shows all routes of the state file, or the one that the user named. */
static int show_all(struct file *f)
{
	struct status *s = f->s;
	bool found = false;
	int status = KV_OK;

	for (size_t i = 0; i < f->saved.n && status == KV_OK; i++) {
		if (status_wants(s, f->saved.routes[i].name)) {
			found = true;
			status = show_route(f, &f->saved.routes[i]);
		}
	}
	if (status == KV_OK && status_is_plain(s)) {
		status = show_unsaved(f, &found);
	}
	if (status != KV_OK || found) {
		return status;
	}
	if (s->only != NULL) {
		struct no_route known = {.wanted = s->only};

		for (size_t i = 0; i < f->saved.n; i++) {
			const char *name = f->saved.routes[i].name;

			if (!is_former_cut(f, name)) {
				no_route_add(&known, name);
			}
		}
		(void)no_route_fail(&known, &s->err);
		return kv_wrap(&s->err, "%s", f->saved.path);
	}
	if (!s->args->json && status_is_plain(s)) {
		out_text(&s->out, "%s: no route has run with this file yet\n",
			 f->saved.path);
	}
	return KV_OK;
}

/* Adds the routes that run in the other direction since a cutover. */
static int add_ways_back(struct file *f)
{
	struct conf *conf = f->s->conf;
	int status = KV_OK;

	for (size_t i = 0; conf != NULL && i < f->saved.n_cuts; i++) {
		const struct state_cut *cut = &f->saved.cuts[i];
		char *back = kv_asprintf("%s-back", cut->name);

		/* If that name is taken, the agent reports the clash. */
		if (status == KV_OK && state_cut_runs_back(cut) &&
		    conf_find_route(conf, back) == NULL &&
		    conf_find_route(conf, cut->name) != NULL) {
			status = conf_add_way_back(conf, cut->name, &f->s->err);
		}
		kv_free(back);
	}
	return status;
}

int status_show_file(struct status *s, const char *path)
{
	struct file f = {.s = s};
	int status =
	    report_file_open(&f.saved, s->cli->registry, path, &s->err);

	if (status != KV_OK) {
		return status;
	}
	status = add_ways_back(&f);
	if (status == KV_OK && s->conf != NULL && s->only != NULL &&
	    conf_find_route(s->conf, s->only) == NULL) {
		status = status_no_route(s);
	}
	if (status != KV_OK) {
		report_file_close(&f.saved);
		return status;
	}
	ask_agent(&f);
	if (f.agent != NULL && report_has_idle_route(&f.saved)) {
		/* A standby may just have replaced its routes' rows. */
		report_file_close(&f.saved);
		status =
		    report_file_open(&f.saved, s->cli->registry, path, &s->err);
	}
	if (status != KV_OK) {
		json_decref(f.agent);
		return status;
	}
	f.saved.conf = s->conf;
	index_names(&f);
	status = s->conf != NULL ? show_configured(&f) : show_all(&f);
	if (status == KV_OK && s->conf != NULL && s->only == NULL &&
	    status_is_plain(s)) {
		status = show_unconfigured(&f);
	}
	key_table_clear(&f.names);
	json_decref(f.agent);
	report_file_close(&f.saved);
	return status;
}

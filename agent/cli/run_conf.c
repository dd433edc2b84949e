/* run_conf.c: applies the configuration file to the agent of `kvmirror run`.
 *
 * SIGHUP reads the file again:
 *   1. Load the file and open the routes that are new or changed. If one cannot
 *      be opened, close them again and log the error: nothing has changed.
 *   2. Close the routes that were removed or changed.
 *   3. When all of these are closed, start the new ones. Two routes with the
 *      same ledger must not run at the same time, as they would undo each
 *      other's writes.
 * A route of which only its limits changed takes them over and goes on.
 */
#include "agent/cli/copy/earlier_sync.h"
#include "agent/cli/edits/warnings.h"
#include "agent/cli/out.h"
#include "agent/cli/run.h"
#include "agent/context/text/topic.h"
#include "agent/process/check.h"
#include "agent/process/cuts/clashes.h"
#include "agent/rules/slips.h"
#include "store/internal/login_retry.h"

/* What a reload does with one route of the file. */
struct step {
	struct agent_route *old;   /* runs with that name, or NULL */
	struct agent_route *fresh; /* opened by this reload, or NULL */
	char name[CONF_NAME_SIZE]; /* of `fresh` */
	bool same;		   /* `old` goes on: nothing changed */
};

static int reload(struct run *run, struct kv_err *err);

int run_add_route(struct run *run, struct conf_route *conf,
		  struct agent_route **out, struct kv_err *err)
{
	unsigned line = conf->line;
	char name[64];
	int status;

	(void)snprintf(name, sizeof(name), "%s", conf->name);
	status = agent_add(run->host.agent, conf, out, err);
	if (status != KV_OK) {
		(void)kv_wrap(err, "%s:%u: route '%s'", run->args->conf, line,
			      name);
	}
	return status;
}

int run_check_earlier_sync(const struct run *run, const struct conf *conf,
			   struct kv_err *err)
{
	struct earlier_sync e = {.registry = run->cli->registry,
				 .args = run->args,
				 .conf = conf,
				 .state_path = run->state_path,
				 .agent = run->host.agent,
				 .is_for_terminal =
				     progress_has_terminal() &&
				     announce_replaces_log(run->args, conf)};

	if (run->args->continue_sync && e.agent == NULL) {
		return earlier_sync_continue(&e, err);
	}
	earlier_sync_warn(&e);
	return KV_OK;
}

struct kv_hash run_hash_file(const char *path)
{
	struct {
		struct kv_hash so_far;
		char text[4096];
	} part = {0};
	struct stat sb;
	FILE *f = stat(path, &sb) == 0 && S_ISREG(sb.st_mode)
		      ? fopen(path, "re")
		      : NULL;

	for (size_t n = sizeof part.text; f != NULL && n == sizeof part.text;) {
		n = fread(part.text, 1, sizeof part.text, f);
		part.so_far = kv_hash(slice_of(&part, sizeof part.so_far + n));
	}
	if (f != NULL) {
		(void)fclose(f);
	}
	return part.so_far;
}

/* ---- reload -------------------------------------------------------------- */

/* Notes for `ctl reload` what happened to a route. */
static void note(struct run *run, const char *what, const struct agent_route *r)
{
	json_t *routes = json_object_get(run->answer, "routes");

	if (routes == NULL) {
		return;
	}
	if (json_object_get(routes, what) == NULL) {
		(void)json_object_set_new(routes, what, json_array());
	}
	(void)json_array_append_new(json_object_get(routes, what),
				    json_string(agent_conf(r)->name));
}

/* Notes for `ctl reload` which stores of a route it has changed. The route has
 * yet to find out what they are. */
static void note_stores(struct run *run, const struct step *s)
{
	bool source, target;

	if (run->answer == NULL || s->old == NULL || s->fresh == NULL) {
		return;
	}
	source = agent_store_differs(s->old, s->fresh, AGENT_SOURCE);
	target = agent_store_differs(s->old, s->fresh, AGENT_TARGET);
	if (source || target) {
		(void)json_object_set_new(
		    json_object_get(run->answer, "store_change"),
		    agent_conf(s->fresh)->name,
		    json_pack("{s:s?, s:s?}", "source",
			      source ? "unknown" : NULL, "target",
			      target ? "unknown" : NULL));
	}
}

/* Starts the routes that the reload has opened. All that it removed or changed
 * are closed. */
static void start_fresh(struct run *run)
{
	for (size_t i = 0; i < run->n_steps; i++) {
		struct step *s = &run->steps[i];

		/* A cutover may have replaced the route. */
		if (s->fresh != NULL &&
		    agent_find(run->host.agent, s->name) == s->fresh) {
			agent_start(s->fresh);
		}
	}
	agent_update_shared(run->host.agent);
	kv_free(run->steps);
	run->steps = NULL;
	run->n_steps = 0;
}

static void gone_cb(void *ctx)
{
	struct run *run = ctx;

	run->leaving--;
	/* On SIGTERM the agent closes the new routes as well. */
	if (run->leaving > 0 || run->stopping) {
		return;
	}
	start_fresh(run);
	if (run->reload_again) {
		struct kv_err err = {0};

		run->reload_again = false;
		(void)reload(run, &err);
	}
}

/* Tells the agent which routes the reload will close, so that they do not count
 * when a new one is checked against the others. steps NULL: none. */
static void flag_leaving(struct run *run, const struct step *steps, size_t n)
{
	struct agent_route *r = NULL;

	while ((r = agent_next(run->host.agent, r)) != NULL) {
		agent_set_leaving(r, steps != NULL);
	}
	for (size_t i = 0; steps != NULL && i < n; i++) {
		if (steps[i].same) {
			agent_set_leaving(steps[i].old, false);
		}
	}
}

/* Opens the routes that are new, changed or stuck. After an error all of them
 * are closed again. */
static int open_fresh(struct run *run, struct conf *conf, struct step *steps,
		      struct kv_err *err)
{
	struct clash *clashes = NULL;
	int status = KV_OK;
	size_t i;

	/* Those of the old file apply again if this one is refused. */
	agent_exchange_clashes(run->host.agent, &clashes);
	for (i = 0; i < conf->n_routes; i++) {
		struct conf_route *r = &conf->routes[i];

		(void)snprintf(steps[i].name, sizeof steps[i].name, "%s",
			       r->name);
		steps[i].old = agent_find(run->host.agent, r->name);
		steps[i].same = steps[i].old != NULL &&
				!agent_is_stuck(steps[i].old) &&
				conf_route_eq(r, agent_conf(steps[i].old));
	}
	flag_leaving(run, steps, conf->n_routes);
	for (i = 0; i < conf->n_routes && status == KV_OK; i++) {
		if (!steps[i].same) {
			status = run_add_route(run, &conf->routes[i],
					       &steps[i].fresh, err);
		}
	}
	for (i = 0; status != KV_OK && i < conf->n_routes; i++) {
		if (steps[i].fresh != NULL) {
			agent_remove(steps[i].fresh, NULL, NULL);
		}
	}
	if (status != KV_OK) {
		flag_leaving(run, NULL, 0);
		agent_exchange_clashes(run->host.agent, &clashes);
	}
	clashes_free(clashes);
	return status;
}

static void close_gone(struct run *run)
{
	struct agent_route *r = agent_next(run->host.agent, NULL);

	while (r != NULL) {
		struct agent_route *next = agent_next(run->host.agent, r);

		if (agent_is_leaving(r)) {
			const char *name = agent_conf(r)->name;
			bool removed;

			run->leaving++;
			/* It is freed in a later task. */
			agent_remove(r, gone_cb, run);
			removed = agent_find(run->host.agent, name) == NULL;
			LOG_INFO(removed ? "route removed" : "route changed",
				 LOG_S("route", name));
			note(run, removed ? "removed" : "restarted", r);
		}
		r = next;
	}
}

static void take_live(struct run *run, struct agent_route *r,
		      const struct conf_route *fresh)
{
	struct conf_route before = *agent_conf(r), copy = before;

	agent_take_live(r, fresh);
	if (conf_route_take_live(&copy, &before, agent_conf(r))) {
		note(run, "updated", r);
	}
}

/* In a pair and at a shared target, the order of the routes decides whose value
 * a key has. */
static void take_order(struct run *run, const struct step *steps, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (steps[i].same && (agent_update_preference(steps[i].old) ||
				      agent_is_reordered(steps[i].old))) {
			LOG_INFO("route reordered",
				 LOG_S("route", steps[i].name));
			note(run, "reordered", steps[i].old);
		}
	}
}

/* The new file is accepted: closes, changes and starts routes. */
static void apply_steps(struct run *run, struct step *steps,
			const struct conf *conf)
{
	size_t n = conf->n_routes;

	ERGO(n > 0, steps != NULL);
	for (size_t i = 0; i < n; i++) {
		note_stores(run, &steps[i]);
	}
	close_gone(run);
	for (size_t i = 0; i < n; i++) {
		agent_rank(steps[i].same ? steps[i].old : steps[i].fresh,
			   (unsigned)i);
		if (steps[i].same) {
			take_live(run, steps[i].old, &conf->routes[i]);
		}
		if (steps[i].fresh != NULL && steps[i].old == NULL) {
			note(run, "added", steps[i].fresh);
			LOG_INFO(
			    "route added",
			    LOG_S("route", agent_conf(steps[i].fresh)->name));
		}
	}
	take_order(run, steps, n);
	run->steps = steps;
	run->n_steps = n;
	if (run->leaving == 0) {
		start_fresh(run);
	}
}

/* Refuses a file with another `state`: an agent cannot change its state file.
 */
static int check_state(const struct run *run, const struct conf *conf,
		       struct kv_err *err)
{
	char *path = NULL;
	int status = cli_state_path(run->cli, run->args, conf, &path, err);

	if (status == KV_OK && strcmp(path, run->state_path) != 0) {
		status = kv_fail(err, KV_BAD_ARGUMENT,
				 "%s: the state file changed from %s to %s, "
				 "which requires a restart",
				 run->args->conf, run->state_path, path);
	}
	kv_free(path);
	return status;
}

/* Opens the listeners whose settings have changed. */
static int prepare_endpoint(struct run *run, const struct conf *conf,
			    struct endpoint_change **out, struct kv_err *err)
{
	struct conf_listen admin, health;
	int status = cli_listen_of(run->args, conf, &admin, &health, err);

	*out = NULL;
	if (status == KV_OK) {
		status =
		    endpoint_prepare(run->endpoint, &admin, &health, out, err);
	}
	conf_listen_clear(&admin);
	conf_listen_clear(&health);
	return status;
}

static int check_switches(struct run *run, const struct conf *conf,
			  struct kv_err *err)
{
	struct clash *clashes = agent_find_clashes(run->host.agent, conf);
	int status = clashes == NULL
			 ? KV_OK
			 : clash_refuse(clashes, run->args->conf, err);

	clashes_free(clashes);
	return status;
}

/* Call this before the agent takes the routes of `conf`. */
static int check_edits(struct run *run, const struct conf *conf,
		       json_t *warnings, struct kv_err *err)
{
	for (size_t i = 0; i < conf->n_routes; i++) {
		const struct conf_route *r = &conf->routes[i];
		struct kv_err slip = {0};

		if (slips_check(r, &slip) != KV_OK) {
			(void)kv_wrap(&slip, "the route is refused, and copies "
					     "nothing");
			(void)warnings_add(warnings, r->name, slip.text);
		}
	}
	return ledgers_check(&run->ledgers, conf, run->host.agent, warnings,
			     err);
}

/* A route with a slip logs that itself. */
static void report_warnings(struct run *run, json_t *warnings)
{
	ledgers_log(&run->ledgers, warnings);
	if (run->answer != NULL) {
		(void)json_object_set(run->answer, "warnings", warnings);
	}
}

/* Reads the file again. The error is logged, too. */
static int reload(struct run *run, struct kv_err *err)
{
	struct conf *conf = NULL;
	struct step *steps = NULL;
	struct endpoint_change *listeners = NULL;
	struct kv_hash file = run_hash_file(run->args->conf);
	json_t *warnings;
	struct cli_log log;
	int status;

	if (run->leaving > 0) {
		run->reload_again = true;
		return KV_OK;
	}
	notify_reloading();
	login_retry_request();
	warnings = json_array();
	status = cli_load_conf(run->cli, run->args->conf, &conf, err);
	if (status == KV_OK) {
		status = check_state(run, conf, err);
	}
	if (status == KV_OK) {
		status = cli_log_of(run->args, conf, &log, err);
	}
	if (status == KV_OK) {
		status = prepare_endpoint(run, conf, &listeners, err);
	}
	if (status == KV_OK) {
		status = run_check_earlier_sync(run, conf, err);
	}
	if (status == KV_OK) {
		status = check_switches(run, conf, err);
	}
	if (status == KV_OK) {
		status = check_edits(run, conf, warnings, err);
	}
	if (status == KV_OK) {
		agent_add_ways_back(run->host.agent, conf);
		steps = kv_calloc(conf->n_routes, sizeof(*steps));
		status = open_fresh(run, conf, steps, err);
	}
	if (status == KV_OK) {
		run->file = file;
		cli_log_set(&log); /* not for a file that is refused */
		report_warnings(run, warnings);
		endpoint_commit(run->endpoint, listeners);
		apply_steps(run, steps, conf);
		steps = NULL;
		LOG_INFO("configuration read again",
			 LOG_S("file", run->args->conf),
			 LOG_U("routes", conf->n_routes));
		topic_say("Reloaded %s.", run->args->conf);
	} else {
		endpoint_abort(listeners);
		LOG_ERROR("configuration refused, going on with the old one",
			  LOG_S("error", err->text));
	}
	endpoint_loaded(run->endpoint, status == KV_OK ? NULL : err);
	service_reloaded(&run->service);
	json_decref(warnings);
	kv_free(steps);
	conf_free(conf);
	return status;
}

void run_reload_asked_cb(struct agent *a, void *ctx)
{
	struct kv_err err = {0};

	(void)a;
	(void)reload(ctx, &err);
}

void run_file_changed_cb(void *ctx)
{
	struct kv_err err = {0};

	(void)reload(ctx, &err);
}

/* Whoever asks over HTTP wants to know how it went. */
int run_reload_cb(void *ctx, json_t *answer, struct kv_err *err)
{
	struct run *run = ctx;
	struct kv_hash before = run->file;
	int status;

	if (run->leaving > 0) {
		return kv_fail(err, KV_REFUSED,
			       "reload: routes from the previous reload are "
			       "still closing; try again in a few seconds");
	}
	run->answer = answer;
	status = reload(run, err);
	run->answer = NULL;
	(void)json_object_set_new(answer, "file", json_string(run->args->conf));
	(void)json_object_set_new(
	    answer, "file_changed",
	    json_boolean(!kv_hash_eq(&before, &run->file)));
	return status == KV_OK
		   ? status
		   : kv_wrap(err, "reload refused, nothing applied");
}

/* cmd_run.c: `kvmirror run`: runs all routes of a file until SIGTERM.
 *
 * SIGHUP reads the file again:
 *   1. Load the file and open the routes that are new or changed. If one cannot
 *      be opened, close them again and log the error: nothing has changed.
 *   2. Close the routes that were removed or changed.
 *   3. When all of these are closed, start the new ones. Two routes with the
 * same ledger must not run at the same time, as they would undo each other's
 *      writes.
 * A route of which only its limits changed takes them over and goes on.
 */
#include <signal.h>

#include "agent/admin/endpoint.h"
#include "agent/cli/announce.h"
#include "agent/cli/cli.h"
#include "agent/cli/copy/earlier_sync.h"
#include "agent/cli/out.h"
#include "agent/cli/service.h"
#include "agent/context/topic.h"
#include "agent/cutover/cutover.h"
#include "agent/process/check.h"
#include "agent/process/host.h"
#include "agent/report/build_info.h"
#include "state/summary.h"
#include "store/base/hash.h"

/* How long to wait for the state file: longer than an agent takes to stop. */
#define STATE_WAIT_MS 15000
#define STATE_POLL_MS 100

/* What a reload does with one route of the file. */
struct step {
	struct agent_route *old;   /* runs with that name, or NULL */
	struct agent_route *fresh; /* opened by this reload, or NULL */
	char name[CONF_NAME_SIZE]; /* of `fresh` */
	bool same;		   /* `old` goes on: nothing changed */
};

struct run {
	const struct cli *cli;
	struct cli_args *args;
	char *state_path;
	struct host host;
	struct endpoint *endpoint;
	struct conf_listen admin, health; /* at the start */
	struct conf *conf; /* loaded at the start; the agent has its routes */
	bool stopping;
	struct announce announce;
	struct service service;
	size_t leaving;	    /* routes that a reload is closing */
	struct step *steps; /* of that reload, which then starts the others */
	size_t n_steps;
	bool reload_again;   /* SIGHUP came during a reload */
	struct kv_hash file; /* of the text that was accepted last */
	json_t *answer;	     /* during `ctl reload`; else NULL */
};

static int reload(struct run *run, struct kv_err *err);

static int add_route(struct run *run, struct conf_route *conf,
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

/* Routes that were cut over run in the other direction, which the file does not
 * have. */
static int add_ways_back(struct run *run, struct conf *conf, struct kv_err *err)
{
	int status = agent_add_ways_back(run->host.agent, conf, err);

	return status == KV_OK ? status : kv_wrap(err, "%s", run->args->conf);
}

/* Call this before the agent takes the routes of `conf`. */
static int check_earlier_sync(const struct run *run, const struct conf *conf,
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

/* ---- reload -------------------------------------------------------------- */

/* All zeros if the file cannot be read. A pipe is left to the parser. */
static struct kv_hash hash_file(const char *path)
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

/* Opens the routes that are new or changed. After an error all of them are
 * closed again. */
static int open_fresh(struct run *run, struct conf *conf, struct step *steps,
		      struct kv_err *err)
{
	int status = KV_OK;
	size_t i;

	for (i = 0; i < conf->n_routes; i++) {
		struct conf_route *r = &conf->routes[i];

		(void)snprintf(steps[i].name, sizeof steps[i].name, "%s",
			       r->name);
		steps[i].old = agent_find(run->host.agent, r->name);
		steps[i].same = steps[i].old != NULL &&
				conf_route_eq(r, agent_conf(steps[i].old));
	}
	flag_leaving(run, steps, conf->n_routes);
	for (i = 0; i < conf->n_routes && status == KV_OK; i++) {
		if (!steps[i].same) {
			status = add_route(run, &conf->routes[i],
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
	}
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

static void warn_of_rollback(const struct conf *conf)
{
	for (size_t i = 0; i < conf->n_routes; i++) {
		const struct conf_route *r = &conf->routes[i];
		struct kv_err warning = {0};

		if (check_rollback_is_set(r, &warning) != KV_OK) {
			LOG_WARN("check this route", LOG_S("route", r->name),
				 LOG_S("reason", warning.text));
		}
	}
}

/* Reads the file again. The error is logged, too. */
static int reload(struct run *run, struct kv_err *err)
{
	struct conf *conf = NULL;
	struct step *steps = NULL;
	struct endpoint_change *listeners = NULL;
	struct kv_hash file = hash_file(run->args->conf);
	struct cli_log log;
	int status;

	if (run->leaving > 0) {
		run->reload_again = true;
		return KV_OK;
	}
	notify_reloading();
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
		status = check_earlier_sync(run, conf, err);
	}
	if (status == KV_OK) {
		status = add_ways_back(run, conf, err);
	}
	if (status == KV_OK) {
		steps = kv_calloc(conf->n_routes, sizeof(*steps));
		status = open_fresh(run, conf, steps, err);
	}
	if (status == KV_OK) {
		run->file = file;
		cli_log_set(&log); /* not for a file that is refused */
		warn_of_rollback(conf);
		endpoint_commit(run->endpoint, listeners);
		apply_steps(run, steps, conf);
		steps = NULL;
		LOG_INFO("configuration read again",
			 LOG_S("file", run->args->conf),
			 LOG_U("routes", conf->n_routes));
	} else {
		endpoint_abort(listeners);
		LOG_ERROR("configuration refused, going on with the old one",
			  LOG_S("error", err->text));
	}
	endpoint_loaded(run->endpoint, status == KV_OK ? NULL : err);
	service_reloaded(&run->service);
	kv_free(steps);
	conf_free(conf);
	return status;
}

static void reload_asked_cb(struct agent *a, void *ctx)
{
	struct kv_err err = {0};

	(void)a;
	(void)reload(ctx, &err);
}

static void file_changed_cb(void *ctx)
{
	struct kv_err err = {0};

	(void)reload(ctx, &err);
}

/* Whoever asks over HTTP wants to know how it went. */
static int reload_cb(void *ctx, json_t *answer, struct kv_err *err)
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

static void stopping_cb(void *ctx)
{
	struct run *run = ctx;

	run->stopping = true;
	announce_stop(&run->announce);
	service_stop(&run->service);
	if (run->endpoint != NULL) {
		endpoint_drain(run->endpoint);
	}
}

/* ---- start --------------------------------------------------------------- */

static int listen_cb(struct agent *a, void *ctx, struct kv_err *err)
{
	struct run *run = ctx;
	struct endpoint_params p = {.agent = a,
				    .state_path = run->state_path,
				    .conf_path = run->args->conf,
				    .admin = &run->admin,
				    .health = &run->health,
				    .reload = reload_cb,
				    .ctx = run};

	return endpoint_open(&p, &run->endpoint, err);
}

static void unlisten_cb(void *ctx)
{
	struct run *run = ctx;

	endpoint_close(run->endpoint);
}

static int start(struct run *run, struct kv_err *err)
{
	struct agent_params p = {
	    .hooks = &cutover_hooks,
	    .registry = run->cli->registry,
	    .state_path = run->state_path,
	    .follow = true,
	    .patient = true,
	    .reload = true,
	    .reload_asked = reload_asked_cb,
	    .stopping = stopping_cb,
	    .ctx = run,
	};
	struct agent_route *r = NULL;
	size_t i;
	int status;

	PRE(run->conf != NULL);
	status =
	    check_state_outside(p.registry, p.state_path, run->conf->routes,
				run->conf->n_routes, err);
	if (status == KV_OK) {
		status = check_earlier_sync(run, run->conf, err);
	}
	if (status == KV_OK) {
		status = host_open(&run->host, &p, err);
	}
	if (status == KV_OK) {
		status = add_ways_back(run, run->conf, err);
	}
	for (i = 0; status == KV_OK && i < run->conf->n_routes; i++) {
		status = add_route(run, &run->conf->routes[i], &r, err);
	}
	if (status != KV_OK) {
		return status;
	}
	if (!run->args->quiet) {
		announce_start(&run->announce, run->host.agent, ANNOUNCE_RUN,
			       run->state_path,
			       announce_replaces_log(run->args, run->conf));
	}
	LOG_STEP("started", LOG_S("version", build_version()),
		 LOG_S("file", run->args->conf),
		 LOG_S("state", run->state_path),
		 LOG_U("routes", run->conf->n_routes));
	for (r = NULL; (r = agent_next(run->host.agent, r)) != NULL;) {
		agent_start(r);
	}
	endpoint_ready(run->endpoint);
	run->service.agent = run->host.agent;
	run->service.conf_path = run->args->watch ? run->args->conf : NULL;
	run->service.reload = file_changed_cb;
	run->service.ctx = run;
	service_start(&run->service);
	return KV_OK;
}

static int prepare(struct run *run, struct kv_err *err)
{
	int status;

	if (run->args->conf == NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "run: no configuration file given; usage: "
			       "kvmirror run -c FILE");
	}
	(void)stat(run->args->conf, &run->service.conf_was);
	run->file = hash_file(run->args->conf);
	status = cli_load_conf(run->cli, run->args->conf, &run->conf, err);
	if (status == KV_OK) {
		status = cli_apply_log(run->args, run->conf, err);
	}
	if (status == KV_OK) {
		warn_of_rollback(run->conf);
		status = cli_state_path(run->cli, run->args, run->conf,
					&run->state_path, err);
	}
	if (status == KV_OK) {
		status = cli_listen_of(run->args, run->conf, &run->admin,
				       &run->health, err);
	}
	return status;
}

/* Before the agent handles SIGHUP and SIGUSR1, they would end the process. They
 * are blocked until the routes run, and handled then. */
static void block_signals(bool block)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGHUP);
	(void)sigaddset(&set, SIGUSR1);
	(void)sigprocmask(block ? SIG_BLOCK : SIG_UNBLOCK, &set, NULL);
}

/* Waits while another process has the state file: a new pod may start before
 * the old one has stopped. That one may have our ports, too, so nothing listens
 * yet. False: a signal has ended the wait. */
static bool await_state(const char *path)
{
	const struct timespec pause = {.tv_nsec = STATE_POLL_MS * 1000000L};
	bool in_use = false, stopped = false;
	sigset_t stops;

	if (state_is_in_use(path, &in_use, NULL) != KV_OK || !in_use) {
		return true;
	}
	/* Process 1 of a container would ignore them by default. */
	(void)sigemptyset(&stops);
	(void)sigaddset(&stops, SIGTERM);
	(void)sigaddset(&stops, SIGINT);
	(void)sigprocmask(SIG_BLOCK, &stops, NULL);
	LOG_WARN("state file is in use, waiting for it", LOG_S("state", path),
		 LOG_U("timeout_ms", STATE_WAIT_MS));
	for (int ms = 0; in_use && !stopped && ms < STATE_WAIT_MS;
	     ms += STATE_POLL_MS) {
		in_use =
		    state_is_in_use(path, &in_use, NULL) == KV_OK && in_use;
		/* Also when it is free: an agent closes its ports last. */
		stopped = sigtimedwait(&stops, NULL, &pause) > 0;
	}
	(void)sigprocmask(SIG_UNBLOCK, &stops, NULL);
	return !stopped;
}

int cmd_run(const struct cli *cli, struct cli_args *args)
{
	struct run run = {
	    .cli = cli,
	    .args = args,
	    .host = {.listen = listen_cb, .unlisten = unlisten_cb}};
	struct kv_err err = {0};
	int code = CLI_OK, status;

	block_signals(true);
	status = prepare(&run, &err);
	if (status == KV_OK && !await_state(run.state_path)) {
		LOG_STEP("stopped");
	} else if (status != KV_OK || start(&run, &err) != KV_OK) {
		code = cli_error(&err);
	} else {
		block_signals(false);
		host_run(&run.host);
		LOG_STEP("stopped");
		if (agent_state_lost(run.host.agent, &err)) {
			code = cli_error(&err);
		}
	}
	host_close(&run.host);
	conf_listen_clear(&run.admin);
	conf_listen_clear(&run.health);
	kv_free(run.steps);
	conf_free(run.conf);
	kv_free(run.state_path);
	return code;
}

/* cmd_run.c: `kvmirror run`: runs all routes of a file until SIGTERM.
 * run_conf.c reloads the file. */
#include <signal.h>

#include "agent/cli/out.h"
#include "agent/cli/run.h"
#include "agent/context/text/topic.h"
#include "agent/cutover/cutover.h"
#include "agent/process/check.h"
#include "agent/report/build_info.h"
#include "state/summary.h"

/* How long to wait for the state file: longer than an agent takes to stop. */
#define STATE_WAIT_MS 15000
#define STATE_POLL_MS 100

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

static int listen_cb(struct agent *a, void *ctx, struct kv_err *err)
{
	struct run *run = ctx;
	struct endpoint_params p = {.agent = a,
				    .state_path = run->state_path,
				    .conf_path = run->args->conf,
				    .admin = &run->admin,
				    .health = &run->health,
				    .reload = run_reload_cb,
				    .ctx = run};

	return endpoint_open(&p, &run->endpoint, err);
}

static void unlisten_cb(void *ctx)
{
	struct run *run = ctx;

	endpoint_close(run->endpoint);
}

/* Fails only for a mistake that the file has by itself, whatever was switched.
 */
static int add_routes(struct run *run, struct kv_err *err)
{
	struct agent *a = run->host.agent;
	int status = KV_OK;

	agent_note_clashes(a, run->conf);
	agent_add_ways_back(a, run->conf);
	for (size_t i = 0; status == KV_OK && i < run->conf->n_routes; i++) {
		struct conf_route *route = &run->conf->routes[i];
		struct agent_route *r;

		if (route->way_back) {
			r = agent_find(a, agent_base_name(a, route->name));
			(void)agent_add_anyway(r, route);
		} else {
			status = run_add_route(run, route, &r, err);
		}
	}
	return status;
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
	    .reload_asked = run_reload_asked_cb,
	    .stopping = stopping_cb,
	    .ctx = run,
	};
	struct agent_route *r = NULL;
	int status;

	PRE(run->conf != NULL);
	status =
	    check_state_outside(p.registry, p.state_path, run->conf->routes,
				run->conf->n_routes, err);
	if (status == KV_OK) {
		status = run_check_earlier_sync(run, run->conf, err);
	}
	if (status == KV_OK) {
		ledgers_load(&run->ledgers, p.registry, p.state_path);
		status = ledgers_check_at_start(&run->ledgers, run->conf, err);
	}
	if (status == KV_OK) {
		status = host_open(&run->host, &p, err);
	}
	if (status == KV_OK) {
		status = add_routes(run, err);
	}
	if (status != KV_OK) {
		return status;
	}
	if (!run->args->quiet) {
		/* cli_log_set() filters the log, also after a reload. */
		announce_start(&run->announce, run->host.agent, ANNOUNCE_RUN,
			       run->state_path, false);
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
	run->service.reload = run_file_changed_cb;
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
	run->file = run_hash_file(run->args->conf);
	status = cli_load_conf(run->cli, run->args->conf, &run->conf, err);
	if (status == KV_OK) {
		status = cli_apply_log(run->args, run->conf, err);
	}
	if (status == KV_OK) {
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
	ledgers_free(&run.ledgers);
	kv_free(run.steps);
	conf_free(run.conf);
	kv_free(run.state_path);
	return code;
}

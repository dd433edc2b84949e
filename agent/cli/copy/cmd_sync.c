/* cmd_sync.c: `kvmirror sync`: runs one route, given on the command line, until
 * its first copy is done or, with --follow, until SIGTERM. With -c, see
 * sync_routes.c.
 *
 *   agent (one route) --changed--> DONE, HELD, FAILED --> report, exit code
 *                     --plan-----> a line for each key (--dry-run)
 */
#include "agent/admin/endpoint.h"
#include "agent/cli/copy/snapshot_place.h"
#include "agent/cli/copy/sync_pass.h"
#include "agent/cli/copy/sync_routes.h"
#include "agent/cli/state_path.h"
#include "agent/cutover/cutover.h"
#include "agent/process/check.h"
#include "agent/process/host.h"

struct sync {
	struct cli_args *args;
	char *state_path;   /* NULL with args->is_stateless */
	char *saves_beside; /* without a state file, or NULL */
	struct host host;
	struct endpoint *endpoint; /* NULL without --follow */
	struct out out;
	struct sync_pass pass;
};

/* ---- while it goes ------------------------------------------------------ */

static void changed_cb(struct agent_route *r, void *ctx)
{
	struct sync *s = ctx;

	if (oneshot_changed(&s->pass.shot, r)) {
		agent_stop(s->host.agent);
	}
}

static void stopping_cb(void *ctx)
{
	struct sync *s = ctx;

	announce_stop(&s->pass.announce);
	if (s->endpoint != NULL) {
		endpoint_drain(s->endpoint);
	}
}

static void plan_cb(struct agent_route *r, const struct route_plan *p,
		    void *ctx)
{
	struct sync *s = ctx;

	(void)r;
	sync_pass_note_key(&s->pass, p);
}

/* ---- the start ---- */

static int listen_cb(struct agent *a, void *ctx, struct kv_err *err)
{
	struct sync *s = ctx;
	struct conf_listen admin, health;
	struct endpoint_params p = {.agent = a,
				    .state_path = s->state_path,
				    .admin = &admin,
				    .health = &health};
	int status;

	if (!s->args->follow) {
		return KV_OK;
	}
	status = cli_listen_of(s->args, NULL, &admin, &health, err);
	if (status == KV_OK) {
		status = endpoint_open(&p, &s->endpoint, err);
	}
	conf_listen_clear(&admin);
	conf_listen_clear(&health);
	return status;
}

static void unlisten_cb(void *ctx)
{
	struct sync *s = ctx;

	endpoint_close(s->endpoint);
}

static int start(struct sync *s, const struct cli *cli, struct kv_err *err)
{
	struct agent_params p = {
	    .hooks = &cutover_hooks,
	    .registry = cli->registry,
	    .state_path = s->state_path,
	    .state_flags = 0,
	    .follow = s->args->follow,
	    .dry_run = s->args->dry_run,
	    .keep_others = true,
	    .is_not_old_store = s->args->is_not_old_store,
	    .timeout_ms = s->args->follow ? 0 : s->args->timeout_ms,
	    .changed = changed_cb,
	    .plan = plan_cb,
	    .stopping = stopping_cb,
	    .ctx = s,
	};
	struct agent_route *route;
	int status = KV_OK;

	if (s->args->is_stateless) {
		p.state_flags = STATE_MEMORY | STATE_SPILLS;
		p.saves_beside = s->saves_beside = state_path_of_restores();
	} else if (s->args->dry_run) {
		p.state_flags = sync_dry_run_flags(s->state_path);
	} else {
		status = check_state_outside(cli->registry, s->state_path,
					     &s->args->route, 1, err);
	}
	if (status == KV_OK) {
		status = host_open(&s->host, &p, err);
	}
	if (status != KV_OK) {
		return status;
	}
	status = agent_add(s->host.agent, &s->args->route, &route, err);
	if (status != KV_OK) {
		return status;
	}
	s->pass = (struct sync_pass){
	    .args = s->args, .state_path = s->state_path, .out = &s->out};
	sync_pass_begin(&s->pass, s->host.agent);
	agent_start(route);
	if (s->endpoint != NULL) {
		endpoint_ready(s->endpoint);
	}
	return KV_OK;
}

/* Checks the command line and completes the route. */
static int prepare(struct sync *s, const struct cli *cli, struct kv_err *err)
{
	bool needs_state = s->args->follow || s->args->state != NULL;
	int status;

	if (s->args->is_stateless && needs_state) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "sync: --stateless cannot be combined with "
			       "--follow or --state");
	}
	status = cli_route_of_args(cli, s->args, err);
	if (status == KV_OK && s->args->follow && s->args->dry_run) {
		status =
		    kv_fail(err, KV_BAD_ARGUMENT,
			    "sync: --dry-run and --follow cannot be combined");
	}
	if (status == KV_OK) {
		status = cli_apply_log(s->args, NULL, err);
	}
	if (status == KV_OK && s->args->restores) {
		status =
		    snapshot_check_place(cli->registry, &s->args->route, err);
	}
	if (status == KV_OK) {
		status =
		    cli_state_path(cli, s->args, NULL, &s->state_path, err);
	}
	return status;
}

static int sync_uris(const struct cli *cli, struct cli_args *args)
{
	struct sync s = {
	    .args = args,
	    .host = {.listen = listen_cb, .unlisten = unlisten_cb}};
	struct kv_err err = {0};
	int code;

	out_init(&s.out);
	if (prepare(&s, cli, &err) != KV_OK || start(&s, cli, &err) != KV_OK) {
		code = cli_error(&err);
	} else {
		host_run(&s.host);
		code = sync_pass_report(&s.pass);
	}
	host_close(&s.host);
	sync_pass_free(&s.pass);
	kv_free(s.state_path);
	kv_free(s.saves_beside);
	return out_finish(&s.out, code);
}

int cmd_sync(const struct cli *cli, struct cli_args *args)
{
	int code = cli_check_uris_or_file(args);

	if (code != CLI_OK) {
		return code;
	}
	return args->conf != NULL ? sync_routes(cli, args)
				  : sync_uris(cli, args);
}

/* diff_repair.c: `diff --repair` runs a route once, after it has differed. */
#include "agent/cli/copy/diff_repair.h"

#include <unistd.h>

#include "agent/cli/announce.h"
#include "agent/cli/copy/oneshot.h"
#include "agent/cli/state_path.h"
#include "agent/cli/summary.h"
#include "agent/cutover/cutover.h"
#include "agent/process/host.h"
#include "conf/suggest.h"

struct repair {
	struct oneshot shot;
	struct announce announce;
	enum conf_delete wanted_deletes; /* before the lack of a state file */
};

static void changed_cb(struct agent_route *r, void *ctx)
{
	struct repair *repair = ctx;

	if (oneshot_changed(&repair->shot, r)) {
		agent_stop(repair->shot.agent);
	}
}

static void plan_cb(struct agent_route *r, const struct route_plan *p,
		    void *ctx)
{
	struct repair *repair = ctx;

	(void)r;
	oneshot_note_key(&repair->shot, p);
}

static void stopping_cb(void *ctx)
{
	struct repair *repair = ctx;

	announce_stop(&repair->announce);
}

/* Says that extra keys stay for lack of a state file. Returns the exit code. */
static int report_kept(const struct repair *repair, const struct cli_args *args)
{
	const struct conf_route *conf = &repair->shot.conf;
	uint64_t n = repair->shot.last.foreign;
	bool wants_all = repair->wanted_deletes == CONF_DELETE_ALL;
	char keys[64], *route;
	int code;

	if (n == 0 || conf->delete_policy == repair->wanted_deletes) {
		return CLI_OK;
	}
	route = args->conf != NULL ? kv_asprintf(" of route %s", conf->name)
				   : kv_strdup("");
	code = cli_complain(
	    wants_all ? CLI_DIFFERENT : CLI_OK,
	    "diff: repair: kept %s%s, because a repair deletes nothing without "
	    "a state file; %s, use kvmirror sync%s",
	    summary_count(keys, sizeof keys, n, "extra key", "extra keys"),
	    route,
	    wants_all ? "to delete such keys" : "to mirror future deletes",
	    args->conf != NULL ? suggest_switch_options()
			       : " (or sync -c for a file of routes)");
	kv_free(route);
	return code;
}

static int repair_report(struct repair *repair, const struct cli_args *args)
{
	const struct oneshot *shot = &repair->shot;
	const struct route_status *st = &shot->last;
	struct kv_err err = {0};
	char keys[64];
	int code;

	if (!shot->done) {
		return cli_complain(CLI_FAILED,
				    "diff: the repair was interrupted by a "
				    "signal; run the same command to continue");
	}
	if (oneshot_failed(shot, &err) || agent_state_lost(shot->agent, &err)) {
		(void)kv_wrap(&err, "diff: repair");
		cli_advise(&err);
		return cli_error(&err);
	}
	announce_result(&repair->announce, st);
	oneshot_warn(shot);
	code = oneshot_report(shot);
	if (st->held != NULL || st->phase == ROUTE_HELD) {
		return cli_complain(CLI_DIFFERENT, "diff: repair: held: %s",
				    st->held == NULL ? "reason unknown"
						     : st->held);
	}
	if (report_kept(repair, args) != CLI_OK) {
		code = CLI_DIFFERENT;
	}
	LOG_INFO("repaired", LOG_U("written", st->written),
		 LOG_U("index", st->end_index));
	if (st->quarantine > 0) {
		return cli_complain(
		    CLI_DIFFERENT, "diff: repair: %s could not be copied",
		    summary_count(keys, sizeof keys, st->quarantine, "key",
				  "keys"));
	}
	return code;
}

/* Is there a state file? Without one, a key that the source lacks may belong to
 * somebody else, and a repair deletes nothing. */
static bool has_state(const char *state_path)
{
	return state_path != NULL && access(state_path, F_OK) == 0;
}

int diff_check_repair(const char *state_path, struct kv_err *err)
{
	struct state *state = NULL;
	int status;

	if (!has_state(state_path)) {
		return KV_OK;
	}
	status = state_open(state_path, 0, &state, err);
	if (status != KV_OK) {
		return kv_wrap(err, "diff: cannot repair");
	}
	state_close(state);
	return KV_OK;
}

int diff_repair(const struct cli *cli, const struct cli_args *args,
		struct conf_route *conf, const char *state_path)
{
	struct repair repair = {.shot = {.timeout_ms = args->timeout_ms,
					 .args = args,
					 .command = "diff: repair"},
				.wanted_deletes = conf->delete_policy};
	char *saves_beside = state_path_of_restores();
	unsigned spills = args->is_stateless ? STATE_SPILLS : 0;
	struct agent_params p = {
	    .hooks = &cutover_hooks,
	    .registry = cli->registry,
	    .state_path = state_path,
	    .state_flags = has_state(state_path) ? 0 : STATE_MEMORY | spills,
	    .saves_beside = saves_beside,
	    .only_route = conf->name,
	    .repair = true,
	    .keep_others = args->conf == NULL,
	    .is_not_old_store = args->is_not_old_store,
	    .timeout_ms = args->timeout_ms,
	    .changed = changed_cb,
	    .plan = plan_cb,
	    .stopping = stopping_cb,
	    .ctx = &repair,
	};
	struct host host = {0};
	struct kv_err err = {0};
	struct agent_route *r;
	int code;

	if (!has_state(state_path) && conf->ha_ttl_ms == 0 && !args->restores &&
	    !args->loads_export) {
		conf->delete_policy = CONF_DELETE_NEVER;
	}

	if (host_open(&host, &p, &err) != KV_OK) {
		kv_free(saves_beside);
		(void)kv_wrap(&err, "diff: cannot repair");
		return cli_error(&err);
	}
	repair.shot.agent = host.agent;
	if (agent_add(repair.shot.agent, conf, &r, &err) != KV_OK) {
		code = cli_error(&err);
	} else {
		oneshot_mute_log(&repair.shot);
		announce_start(&repair.announce, repair.shot.agent,
			       ANNOUNCE_PASS, state_path,
			       announce_replaces_log(args, NULL));
		agent_start(r);
		host_run(&host);
		code = repair_report(&repair, args);
		oneshot_report_replaced(&repair.shot);
		announce_restore_log(&repair.announce);
	}
	host_close(&host);
	oneshot_free(&repair.shot);
	kv_free(saves_beside);
	return code;
}

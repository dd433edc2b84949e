/* cmd_cutover.c: `kvmirror cutover` and `failover`: checks the arguments, and
 * starts one in the agent. cutover_wait.c then waits for its end. The cutover
 * goes on if this command is killed. */
#include <inttypes.h>

#include "agent/cli/switch/cutover_finish.h"
#include "agent/cli/switch/cutover_wait.h"
#include "agent/cli/switch/interrupt.h"
#include "agent/cli/switch/result_text.h"
#include "agent/cli/switch/saved_values.h"
#include "store/base/files/path.h"
#include "store/base/text/shown.h"

static json_t *order_of(const struct cutover_watch *w)
{
	const struct cli_args *a = w->args;
	char quiet[32], timeout[32];
	json_t *with = a->n_args > 1 ? json_array() : NULL;

	if (w->kind != CUTOVER_PLANNED) {
		return json_pack(
		    "{s:b, s:o*, s:b, s:b, s:b, s:s?, s:o*}",
		    cutover_kind_name(w->kind), 1, "failover",
		    failover_ends_rehearsal(a) ? json_true() : NULL, "back",
		    a->back, "dry_run", a->dry_run, "force", a->force, "save",
		    w->save, "checks_file",
		    watch_checks_file(w) ? json_true() : NULL);
	}
	(void)snprintf(quiet, sizeof quiet, "%" PRIu64 "ms", a->quiet_ms);
	(void)snprintf(timeout, sizeof timeout, "%" PRIu64 "ms", a->timeout_ms);
	for (size_t i = 1; i < a->n_args; i++) {
		/* A name that is no text is null, which the agent refuses. */
		json_t *name = json_string(a->args[i]);

		(void)json_array_append_new(with,
					    name == NULL ? json_null() : name);
	}
	return json_pack("{s:b, s:b, s:b, s:b, s:s, s:s, s:o*, s:o*}", "back",
			 a->back, "dry_run", a->dry_run, "freezes",
			 a->freeze != NULL, "accept", a->accept, "quiet", quiet,
			 "timeout", timeout, "with", with, "without_mark",
			 a->without_mark ? json_true() : NULL);
}

/* --finish and --forget stop no writers, and have one direction. */
static bool has_clashing_options(const struct cli_args *a)
{
	if (a->finish && a->forget) {
		return true;
	}
	if (!a->finish && !a->forget) {
		return false;
	}
	return a->back || a->freeze != NULL;
}

static int check_options(const struct cutover_watch *w, struct kv_err *err)
{
	const struct cli_args *a = w->args;

	if (has_clashing_options(a)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "cutover: %s cannot be combined with --back, "
			       "--freeze or %s",
			       a->finish ? "--finish" : "--forget",
			       a->finish ? "--forget" : "--finish");
	}
	if (a->save != NULL && (!a->rejoin || a->save[0] == '\0')) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "failover: --save needs --rejoin and a file name");
	}
	if (w->save != NULL && !slice_is_utf8(slice_str(w->save))) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "failover: --save: the path is not valid UTF-8");
	}
	if (w->save != NULL && w->save[0] != '/') {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "failover: --save: the folder of that file does not exist");
	}
	return KV_OK;
}

/* Finds the agent. KV_NOT_REACHABLE or KV_TIMED_OUT: none answers. If the
 * command can do without one, it does not wait long for a frozen one. */
static int find_agent(struct cutover_watch *w, bool optional,
		      struct kv_err *err)
{
	int status = admin_client_find(&w->client, w->cli, w->args, err);

	if (status == KV_OK && optional) {
		w->client.timeout_ms = w->args->timeout_given
					   ? w->args->timeout_ms
					   : SWITCH_PROBE_MS;
		status = watch_call(w, 0, "cutover", NULL, NULL, err);
		status = status != KV_OK && w->client.code == 0
			     ? KV_NOT_REACHABLE
			     : KV_OK;
		w->client.timeout_ms = w->args->timeout_ms;
	}
	return status;
}

static int check_routes_are_open(struct cutover_watch *w)
{
	int code = CLI_OK;

	for (size_t i = 0; i < w->args->n_args; i++) {
		if (result_report_open_error(&w->out, watch_cutover(w, i))) {
			code = CLI_FAILED;
		}
	}
	return code;
}

/* `is_last`: no other route follows, so one wait covers all of them. */
static int run(struct cutover_watch *w, bool is_last)
{
	const struct cli_args *a = w->args;
	bool optional = w->kind != CUTOVER_PLANNED && a->conf != NULL;
	struct kv_err err = {0};
	int status = check_options(w, &err);

	if (status == KV_OK) {
		status = find_agent(w, optional, &err);
	}
	if (status == KV_NOT_REACHABLE && optional) {
		struct cutover_order order = {.kind = w->kind,
					      .is_named_failover =
						  failover_ends_rehearsal(a),
					      .back = a->back,
					      .dry_run = a->dry_run,
					      .force = a->force,
					      .save = w->save};

		return failover_alone(w->cli, a, &order, &w->out);
	}
	if (status == KV_NOT_REACHABLE && w->kind != CUTOVER_PLANNED) {
		return cli_complain(
		    CLI_FAILED,
		    "%.400s; with -c FILE this command needs no agent",
		    err.text);
	}
	interrupt_catch("cutover");
	if (status == KV_OK && a->finish) {
		return cutover_finish_route(&w->client, &w->out, a, a->args[0]);
	}
	if (status == KV_OK) {
		status = watch_call(w, 0, "cutover", order_of(w),
				    &w->answers[0], &err);
	}
	if (status != KV_OK) {
		/* The agent has said why not. */
		int code = cli_error(&err);

		return w->client.code == 409 ? CLI_DIFFERENT : code;
	}
	status = watch_wait_for_end(w);
	if (status == CLI_OK && is_last) {
		watch_outwait_other_agents(w);
	}
	if (status == CLI_OK) {
		status = check_routes_are_open(w);
	}
	if (status == CLI_OK &&
	    saved_values_are_expected(watch_cutover(w, 0))) {
		watch_report_saved_values(w);
	}
	return status;
}

static int command(const struct cli *cli, const struct cli_args *args,
		   enum cutover_kind kind, bool is_last)
{
	struct cutover_watch w = {
	    .cli = cli,
	    .args = args,
	    .kind = kind,
	    .save = args->save == NULL ? NULL : path_absolute(args->save)};
	int code;

	out_init(&w.out);
	code = run(&w, is_last);
	for (size_t i = 0; i < args->n_args; i++) {
		json_decref(w.answers[i]);
	}
	kv_free(w.save);
	admin_client_close(&w.client);
	return out_finish(&w.out, code);
}

/* --finish or --forget for one of the routes. */
static int command_for(const struct cli *cli, const struct cli_args *args,
		       size_t route)
{
	struct cli_args one = *args;

	one.n_args = 1;
	one.args[0] = args->args[route];
	return command(cli, &one,
		       args->forget ? CUTOVER_FORGET : CUTOVER_PLANNED,
		       route + 1 == args->n_args);
}

/* Reports the problems of all routes, and returns the highest exit code. */
static int check_each(const struct cli *cli, const struct cli_args *args)
{
	int worst = CLI_OK;

	for (size_t i = 0; i < args->n_args; i++) {
		int code = command_for(cli, args, i);

		if (is_interrupted() && i + 1 < args->n_args) {
			return cli_complain(CLI_DIFFERENT, "interrupted");
		}
		worst = KV_MAX(worst, code);
	}
	return worst;
}

/* Neither command can be undone, so all routes pass a dry run before the first
 * is changed. */
static int change_each(const struct cli *cli, const struct cli_args *args)
{
	struct cli_args check = *args;
	int code = CLI_OK;

	check.dry_run = true;
	check.is_precheck = true;
	if (args->n_args > 1) {
		code = check_each(cli, &check);
	}
	if (code != CLI_OK || is_interrupted()) {
		return cli_complain(KV_MAX(code, CLI_DIFFERENT),
				    "no route was changed");
	}
	for (size_t i = 0; code == CLI_OK && i < args->n_args; i++) {
		code = command_for(cli, args, i);
		if (code == CLI_DIFFERENT && i > 0) {
			code = CLI_FAILED; /* 1 says that nothing has changed */
		}
		if ((code != CLI_OK || is_interrupted()) &&
		    i + 1 < args->n_args) {
			code = cli_complain(code == CLI_OK ? CLI_FAILED : code,
					    "stopped at route %s; the routes "
					    "after it are unchanged",
					    args->args[i]);
		}
	}
	return code;
}

static int check_names(const struct cli_args *args)
{
	char word[SHOWN_MAX];

	for (size_t i = 0; i < args->n_args; i++) {
		for (size_t k = 0; k < i; k++) {
			if (strcmp(args->args[i], args->args[k]) == 0) {
				return cli_complain(
				    CLI_USAGE, "%s: route %s is named twice",
				    args->command->name,
				    shown_word(args->args[i], word));
			}
		}
	}
	return CLI_OK;
}

int cmd_cutover(const struct cli *cli, struct cli_args *args)
{
	if (check_names(args) != CLI_OK) {
		return CLI_USAGE;
	}
	if (!args->finish && !args->forget) {
		return command(cli, args, CUTOVER_PLANNED, true);
	}
	return args->dry_run ? check_each(cli, args) : change_each(cli, args);
}

/* `failover --forget` is another name for `cutover --forget`. */
static int forget_failover(const struct cli *cli, struct cli_args *args)
{
	if (args->rejoin) {
		return cli_complain(CLI_USAGE,
				    "failover: use either --forget, which ends "
				    "a rehearsal and overwrites the target, or "
				    "--rejoin, which overwrites the old store");
	}
	if (args->back || args->force || args->save != NULL) {
		return cli_complain(CLI_USAGE,
				    "failover: --forget cannot be combined "
				    "with --back, --force or --save");
	}
	if (args->all || args->n_args == 0) {
		return cli_complain(
		    CLI_USAGE, "failover: --forget needs the names of routes%s",
		    args->all ? " instead of --all" : "");
	}
	return cmd_cutover(cli, args);
}

int cmd_failover(const struct cli *cli, struct cli_args *args)
{
	if (args->forget) {
		return forget_failover(cli, args);
	}
	if (check_names(args) != CLI_OK) {
		return CLI_USAGE;
	}
	if (!failover_is_single(args)) {
		return failover_many(cli, args);
	}
	return command(cli, args,
		       args->rejoin ? CUTOVER_REJOIN : CUTOVER_FAILOVER, true);
}

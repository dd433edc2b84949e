/* cutover_wait.c: polls the agent until a cutover or failover has ended, and
 * finds out the result even if the agent restarts.
 *
 *   POST .../cutover --> GET .../cutover again and again --> the result
 *                            `-- frozen: false --> runs --freeze COMMAND,
 *                                                  then POST {"frozen":true}
 *   Ctrl-C, a lost terminal --> POST .../cancel --> the route goes on
 *
 * With several routes, the first one takes the POSTs, and each is asked for its
 * own progress.
 */
#include "agent/cli/switch/cutover_wait.h"

#include <unistd.h>

#include "agent/cli/clock.h"
#include "agent/cli/status/status_int.h"
#include "agent/cli/switch/interrupt.h"
#include "agent/cli/switch/result_text.h"
#include "agent/cli/switch/saved_values.h"
#include "agent/cli/waiting.h"
#include "conf/suggest.h"
#include "store/base/files/path.h"
#include "store/base/text/shell_word.h"

/* A failover that takes the lead elsewhere switches within this time. A second
 * cutover takes longer, and is not waited for. */
#define CONTEST_MS 3000
/* How long --forget waits for the route to save what it replaces. */
#define SAVING_MS 10000

#define SUPERSEDED                                                         \
	"the result is unknown, because another command has been started " \
	"for the route since"

int watch_call(struct cutover_watch *w, size_t route, const char *what,
	       json_t *body, json_t **out, struct kv_err *err)
{
	char *path = admin_route_path(w->args->args[route], what);
	json_t *answer = NULL;
	int status;

	status = body == NULL
		     ? admin_client_get(&w->client, path, &answer, err)
		     : admin_client_post(&w->client, path, body, &answer, err);
	kv_free(path);
	if (status == KV_OK && out != NULL) {
		json_decref(*out);
		*out = answer;
	} else {
		json_decref(answer);
	}
	return status;
}

/* ---- stopping the writers ---- */

/* Runs the command once FREEZE has begun, and tells the agent when it has
 * ended. If it fails, nothing is switched. */
static void freeze(struct cutover_watch *w)
{
	struct kv_err err = {0};

	if (w->args->freeze == NULL || w->must_cancel || watch_is_off(w) ||
	    watch_step(w) == CUTOVER_LOOK) {
		return;
	}
	if (json_flag_of(watch_cutover(w, 0), "frozen")) {
		w->told =
		    true; /* perhaps by an earlier command that was killed */
		return;
	}
	if (w->freezer.state == FREEZER_IDLE) {
		w->freeze_ms = cli_now_ms();
	}
	if (freezer_poll(&w->freezer, w->args->freeze, &err) != KV_OK) {
		(void)cli_complain(CLI_FAILED, "%s", err.text);
		w->must_cancel = true;
	}
	w->told = w->freezer.state != FREEZER_IDLE;
	if (w->freezer.state == FREEZER_DONE) {
		/* Repeated until the agent reports it. */
		(void)watch_call(w, 0, "cutover",
				 json_pack("{s:b}", "frozen", 1), NULL, &err);
	}
}

/* ---- the file of a rejoin ---- */

/* An agent on this host may still see other files than we do. The default file
 * needs no check, as it is beside the state file. */
bool watch_checks_file(const struct cutover_watch *w)
{
	return w->save != NULL && w->client.socket != NULL;
}

/* Tells the agent which file we see, once it has written it. */
static void look_for_file(struct cutover_watch *w)
{
	const char *path = json_text_of(watch_cutover(w, 0), "saved_file");
	char id[PATH_FILE_ID_MAX];
	struct kv_err err = {0};

	if (watch_checks_file(w) && path[0] != '\0' && !w->must_cancel &&
	    !w->has_checked_file) {
		w->has_checked_file =
		    watch_call(
			w, 0, "cutover",
			json_pack("{s:s}", "file_seen", path_file_id(path, id)),
			NULL, &err) == KV_OK;
	}
}

/* One route cancels its group, except in a dry run. The agent refuses if the
 * cutover has ended or is switching. */
static void cancel(struct cutover_watch *w)
{
	struct kv_err err = {0};

	(void)watch_call(w, watch_find(w, "running"), "cancel", json_object(),
			 NULL, &err);
	w->canceled = w->client.code != 0 && !w->args->dry_run;
}

/* ---- waiting ---- */

/* The first route's answer has those of its group, unless the agent has
 * forgotten the group. */
static int ask_peer(struct cutover_watch *w, size_t i, struct kv_err *err)
{
	json_t *answer = json_object_get(
	    json_object_get(w->answers[0], "peers"), w->args->args[i]);

	if (answer == NULL) {
		return watch_call(w, i, "cutover", NULL, &w->answers[i], err);
	}
	json_decref(w->answers[i]);
	w->answers[i] = json_incref(answer);
	return KV_OK;
}

static int ask(struct cutover_watch *w, struct kv_err *err)
{
	int status = KV_OK;

	if (w->client.curl == NULL) {
		status = admin_client_find(&w->client, w->cli, w->args, err);
	}
	if (status == KV_OK) {
		status = watch_call(
		    w, 0, w->args->n_args > 1 ? "cutover?peers=1" : "cutover",
		    NULL, &w->answers[0], err);
	}
	for (size_t i = 1; status == KV_OK && i < w->args->n_args; i++) {
		status = ask_peer(w, i, err);
	}
	return status;
}

static int explain_absence(const struct cutover_watch *w, struct kv_err *err)
{
	if (w->told) {
		return kv_wrap(
		    err, "the cutover may still be running; " KEEP_STOPPED,
		    suggest_options());
	}
	return kv_wrap(err,
		       "the cutover may still be running, and `kvmirror "
		       "status%s` will show the result",
		       suggest_options());
}

/* Gets fresh answers for all routes, and waits for an agent that is away. */
static int refresh(struct cutover_watch *w, bool at_once, struct kv_err *err)
{

	for (;; at_once = false) {
		if (!at_once) {
			cli_sleep_ms(SWITCH_PAUSE_MS);
		}
		kv_err_clear(err);
		if (ask(w, err) == KV_OK) {
			w->heard_ms = cli_now_ms();
			return KV_OK;
		}
		/* Otherwise it is the agent that enforces --timeout. */
		if (w->freezer.state == FREEZER_RUNS &&
		    cli_now_ms() - w->freeze_ms > w->args->timeout_ms) {
			freezer_end(&w->freezer);
			w->must_cancel = true;
		}
		if (cli_now_ms() - w->heard_ms > SWITCH_AWAY_MS) {
			/* Whatever the last error was, the outcome is unknown.
			 */
			err->status = KV_UNKNOWN_OUTCOME;
			return explain_absence(w, err);
		}
		/* It may answer at another socket when it is back. */
		admin_client_close(&w->client);
		w->client = (struct admin_client){0};
	}
}

/* Do all routes know their direction, and agree on it? */
static bool agree_on_direction(const struct cutover_watch *w, bool *cut)
{
	for (size_t i = 0; i < w->args->n_args; i++) {
		bool is_cut =
		    strcmp(json_text_of(w->answers[i], "phase"), "CUT") == 0;

		if (json_is_false(json_object_get(w->answers[i], "settled")) ||
		    (i > 0 && is_cut != *cut)) {
			return false;
		}
		*cut = is_cut;
	}
	return true;
}

/* A mark that the dead agent has sent may still be on its way. The mark that
 * decides for a group is sent after those of all other routes. */
static bool may_still_switch(const struct cutover_watch *w)
{
	return !w->args->dry_run && !watch_any(w, "died_before_switch");
}

/* The agent has begun anew, and knows of no cutover. If it was killed in the
 * switch, it learns the direction from the marks. */
static int end_after_restart(struct cutover_watch *w)
{
	struct kv_err err = {0};
	bool cut = false;

	if (w->kind != CUTOVER_PLANNED) {
		watch_show_result(w, "failed", "the agent has exited");
		return cli_complain(CLI_FAILED,
				    "the agent was restarted; repeat the "
				    "command, which is safe");
	}
	for (uint64_t since = cli_now_ms(); !agree_on_direction(w, &cut);) {
		if (refresh(w, false, &err) != KV_OK) {
			return cli_error(&err);
		}
		if (cli_now_ms() - since > SWITCH_AWAY_MS) {
			watch_show_result(w, "failed", "the agent has exited");
			return cli_complain(
			    CLI_FAILED,
			    "the agent was restarted, and cannot read the "
			    "primary marks yet; " KEEP_STOPPED,
			    suggest_options());
		}
	}
	if (cut == w->args->back && may_still_switch(w)) {
		watch_show_result(w, "failed", "the agent has exited");
		return cli_complain(CLI_FAILED,
				    "the result is unknown: the agent was "
				    "restarted; " MARK_MAY_ARRIVE,
				    suggest_options());
	}
	if (cut == w->args->back) {
		watch_show_result(w, "aborted", "the agent has exited");
		return cli_complain(
		    CLI_DIFFERENT,
		    "cutover aborted: the agent was restarted; %s running%s",
		    w->args->n_args == 1 ? "the route keeps"
					 : "all routes keep",
		    watch_advice(w));
	}
	if (!w->args->json) {
		out_text(&w->out,
			 "switched; the agent has been restarted since then\n");
	}
	watch_show_result(w, "done", NULL);
	return CLI_OK;
}

/* The result in the agent's answer is that of another command. */
static int end_superseded(struct cutover_watch *w)
{
	watch_show_result(w, "failed",
			  "another command has been started since");
	if (w->args->dry_run) {
		return cli_complain(CLI_FAILED,
				    SUPERSEDED "; repeat the dry run");
	}
	return cli_complain(CLI_FAILED, SUPERSEDED "; " KEEP_STOPPED,
			    suggest_options());
}

static int end_overtaken(struct cutover_watch *w, const char *reason)
{
	watch_show_result(w, "failed", reason);
	return cli_complain(CLI_FAILED, "cutover failed: %s; " KEEP_STOPPED,
			    reason, suggest_options());
}

/* The cutover was aborted, perhaps because another process has switched the
 * route. The writers may return to the old store only if none has. */
static int end_contested(struct cutover_watch *w)
{
	uint64_t since_ms = cli_now_ms();
	struct kv_err err = {0};

	while (!watch_has_switched(w)) {
		uint64_t waited_ms = cli_now_ms() - since_ms;
		bool cut = false;

		if (watch_all(w, "leads")) {
			return watch_show_end(w);
		}
		if (waited_ms >= CONTEST_MS && agree_on_direction(w, &cut)) {
			return watch_show_end(w);
		}
		if (waited_ms >= SWITCH_AWAY_MS) {
			return end_overtaken(
			    w, "another agent has taken the route over, and "
			       "this one cannot read the primary marks");
		}
		if (refresh(w, false, &err) != KV_OK) {
			return cli_error(&err);
		}
		if (watch_is_superseded(w) || watch_has(w, "")) {
			return end_overtaken(
			    w, "the agent no longer reports its result");
		}
	}
	return end_overtaken(
	    w, "another command has switched the route meanwhile");
}

static bool is_running(struct cutover_watch *w)
{
	return !watch_is_superseded(w) && watch_has(w, "running") &&
	       !watch_has(w, "");
}

int watch_wait_for_end(struct cutover_watch *w)
{
	struct kv_err err = {0};
	int status = KV_OK;

	/* Through `kubectl exec` or ssh without a terminal, Ctrl-C ends only
	 * the client. */
	if (w->kind == CUTOVER_PLANNED && !w->args->dry_run && !w->args->json &&
	    !(isatty(STDIN_FILENO) && isatty(STDOUT_FILENO))) {
		out_text(&w->out,
			 "Ctrl-C may not reach this command; to "
			 "cancel the cutover, run: kvmirror ctl cancel %s%s\n",
			 LONG_ROUTE_WORD(w->args->args[0]), suggest_options());
		out_flush(&w->out);
	}
	w->heard_ms = cli_now_ms();
	if (w->args->n_args > 1) {
		status = refresh(w, true, &err);
	}
	while (status == KV_OK && is_running(w)) {
		w->must_cancel = w->must_cancel || is_interrupted();
		if (!w->must_cancel) {
			watch_show_steps(w);
		}
		if (!w->args->json) {
			waiting_say(
			    json_text_of(watch_cutover(w, 0), "retrying"),
			    &w->said_waiting);
		}
		freeze(w);
		look_for_file(w);
		if (w->must_cancel && !w->canceled) {
			cancel(w);
		}
		status = refresh(w, false, &err);
	}
	freezer_end(&w->freezer);
	if (status != KV_OK) {
		return cli_error(&err);
	}
	if (watch_is_superseded(w)) {
		return end_superseded(w);
	}
	if (watch_has(w, "")) {
		return end_after_restart(w);
	}
	return watch_is_contested(w) ? end_contested(w) : watch_show_end(w);
}

void watch_outwait_other_agents(struct cutover_watch *w)
{
	uint64_t end_ms = cli_now_ms() + MARKS_TRUST_MS;

	if (w->kind == CUTOVER_REJOIN || w->args->dry_run) {
		return;
	}
	out_flush(&w->out);
	for (uint64_t now = cli_now_ms(); now < end_ms; now = cli_now_ms()) {
		cli_sleep_ms(end_ms - now);
	}
}

void watch_report_saved_values(struct cutover_watch *w)
{
	json_t *answer = json_incref(w->answers[0]);
	uint64_t end_ms = cli_now_ms() + SAVING_MS;
	struct kv_err err = {0};

	w->client.timeout_ms = SWITCH_PROBE_MS;
	while (ask(w, &err) == KV_OK && !watch_is_superseded(w) &&
	       watch_has(w, "done")) {
		json_decref(answer);
		answer = json_incref(w->answers[0]);
		if (!json_flag_of(answer, "starting") || is_interrupted() ||
		    cli_now_ms() >= end_ms) {
			break;
		}
		cli_sleep_ms(SWITCH_PAUSE_MS);
	}
	saved_values_print(&w->out, json_object_get(answer, "cutover"),
			   result_has(answer, "phase", "FOLLOWING"));
	json_decref(answer);
}

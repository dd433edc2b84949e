/* sync_pass.c: shows the progress and the result of one route of `sync`. */
#include "agent/cli/copy/sync_pass.h"

#include <inttypes.h>

#include "agent/cli/copy/restore_report.h"
#include "agent/cli/state_path.h"
#include "agent/cli/status/status_int.h"
#include "agent/cli/summary.h"
#include "agent/context/text/scheme.h"
#include "agent/cutover/cutover_keys.h"
#include "agent/report/report.h"
#include "agent/route/health.h"
#include "agent/rules/no_keys.h"
#include "agent/write/replaced/bring_back.h"
#include "conf/suggest.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/time_text.h"

unsigned sync_dry_run_flags(const char *state_path)
{
	struct state *state = NULL;
	struct kv_err err = {0};
	int status = state_open(state_path, STATE_READ, &state, &err);

	state_close(state);
	/* The agent reports any other error. */
	return status == KV_KEY_NOT_FOUND ? STATE_MEMORY : STATE_READ;
}

/* ---- while it runs ---- */

static enum announce_kind kind_of_run(const struct cli_args *args)
{
	if (args->dry_run) {
		return ANNOUNCE_PLAN;
	}
	return args->follow ? ANNOUNCE_FOLLOW : ANNOUNCE_PASS;
}

void sync_pass_begin(struct sync_pass *s, struct agent *agent)
{
	const struct cli_args *args = s->args;
	bool replaces_log = announce_replaces_log(args, s->file);

	s->label = s->route != NULL ? kv_asprintf("sync: %s", s->route)
				    : kv_strdup("sync");
	s->shot = (struct oneshot){.agent = agent,
				   .follow = args->follow,
				   .args = args,
				   .command = s->label,
				   .timeout_ms = args->timeout_ms};
	plan_out_init(&s->plan, s->out, args->json, s->route);
	oneshot_mute_log(&s->shot);
	if (!args->quiet) {
		announce_start(&s->announce, agent, kind_of_run(args),
			       s->state_path, replaces_log);
		announce_only_route(&s->announce, s->route);
	} else if (!args->follow && replaces_log) {
		announce_only_errors();
	}
}

void sync_pass_note_key(struct sync_pass *s, const struct route_plan *p)
{
	oneshot_note_key(&s->shot, p);
	if (!s->args->dry_run) {
		return;
	}
	progress_hide(&s->announce.line);
	plan_out_line(&s->plan, p);
	if (!out_ok(s->out)) {
		agent_stop(s->shot.agent);
	}
}

/* ---- the end ------------------------------------------------------------- */

/* Adds the members that a run and a dry run have in common. */
static void add_restore_json(const struct sync_pass *s, json_t *object)
{
	json_add_uint(object, "left_to_clients", s->shot.spared);
	if (s->shot.not_copied != NULL) {
		json_object_set(object, "not_copied", s->shot.not_copied);
	}
	if (s->args->dry_run && s->shot.findings != NULL) {
		json_object_set(object, "findings", s->shot.findings);
	}
	restore_report_json(&s->shot.last.restored, object);
	if (s->args->restores) {
		json_t *at = json_add_object(object, "at");
		char when[TIME_TEXT_MAX];

		json_add_uint(at, "revision", s->shot.last.past.revision);
		json_add_text(
		    at, "time",
		    s->shot.last.restored.has_file
			? time_text_ms(s->shot.last.past.time_ms, when)
			: NULL);
	}
}

static void make_result(struct sync_pass *s, uint64_t index)
{
	const struct route_status *st = &s->shot.last;
	json_t *object = json_object();

	json_add_uint(object, "index", index);
	json_add_text(object, "phase", route_phase_name(st->phase));
	json_add_uint(object, "scanned", st->scanned);
	json_add_uint(object, "written", st->written);
	json_add_uint(object, "written_bytes", st->written_bytes);
#define X(name, help) json_add_uint(object, #name, st->counters.name);
	STATE_COUNTER_MAP(X)
#undef X
	json_add_uint(object, "quarantine", st->quarantine);
	json_add_uint(object, "foreign", st->foreign);
	json_add_uint(object, "held_keys", st->held_keys);
	json_add_uint(object, "left_out", st->left_out);
	json_add_text(object, "no_keys_reason", route_no_keys_warning(st));
	json_add_uint(object, "made_lasting", st->made_persistent);
	json_add_uint(object, "skipped_leased", st->skipped);
	report_dropped(object, &st->dropped);
	json_add_uint(object, "yielded", st->conflicts_open);
	json_add_text(object, "held", st->held);
	json_add_text(object, "state", s->state_path);
	(void)json_object_set_new(object, "replaced",
				  oneshot_replaced(&s->shot));
	add_restore_json(s, object);
	if (s->args->dry_run) {
		plan_out_sum_json(&s->plan, object);
		json_add_uint(object, "would_save", st->would_save);
	}
	s->result = object;
}

static void report_index(struct sync_pass *s, uint64_t index)
{
	if (s->args->json) {
		make_result(s, index);
		return;
	}
	if (s->out->terminal) {
		return; /* only scripts have a use for it */
	}
	if (s->route == NULL) {
		out_text(s->out, "index %" PRIu64 "\n", index);
	} else if (!s->args->quiet) { /* cron mails any output */
		out_text(s->out, "%s\tindex %" PRIu64 "\n", s->route, index);
	}
}

static void print_plan(struct sync_pass *s)
{
	const struct route_status *st = &s->shot.last;
	json_t *object;

	plan_out_end(&s->plan, st->held != NULL);
	if (!s->args->json) {
		plan_out_sum(&s->plan);
	} else if (st->held != NULL) {
		make_result(s, st->saved);
	} else {
		object = json_object();
		plan_out_sum_json(&s->plan, object);
		json_add_uint(object, "would_save", st->would_save);
		json_add_text(object, "held", NULL);
		report_dropped(object, &st->dropped);
		add_restore_json(s, object);
		s->result = object;
	}
}

static bool is_kind(const json_t *finding, enum finding_kind kind)
{
	return strcmp(json_text_of(finding, "kind"), finding_name(kind)) == 0;
}

/* Prints the findings that no other line states. Returns whether one blocks
 * keys. */
static bool print_findings(const struct sync_pass *s)
{
	bool blocks = false;
	const json_t *f;
	size_t i;

	json_array_foreach(s->shot.findings, i, f)
	{
		bool is_in_plan =
		    is_kind(f, FINDING_CONFLICT) || is_kind(f, FINDING_FOREIGN);

		blocks = blocks || is_kind(f, FINDING_OCCUPIED) ||
			 is_kind(f, FINDING_UNLISTED);
		if (!is_in_plan && !is_kind(f, FINDING_LEFT_OUT)) {
			(void)cli_complain(CLI_OK, "%s: warning: %s", s->label,
					   json_text_of(f, "text"));
		}
	}
	return blocks;
}

/* Prints the totals of a dry run. Returns the exit code that the run would
 * have. */
static int report_plan(struct sync_pass *s)
{
	const struct route_status *st = &s->shot.last;
	uint64_t quarantine = s->plan.n[RECONCILE_QUARANTINE];
	char keys[64];
	int code;

	print_plan(s);
	out_flush(s->out);
	code = print_findings(s) ? CLI_DIFFERENT : CLI_OK;
	if (oneshot_report(&s->shot) != CLI_OK) {
		code = CLI_DIFFERENT;
	}
	if (st->held != NULL) {
		return cli_complain(CLI_DIFFERENT, "%s: held: %s", s->label,
				    st->held);
	}
	if (st->would_save > 0 && s->args->is_stateless &&
	    !state_path_of_restores_is_writable()) {
		code = cli_complain(
		    CLI_DIFFERENT,
		    "%s: %s of the target cannot be saved, and would stay; set "
		    "XDG_STATE_HOME to a writable directory, or add "
		    "--keep-replaced off to replace values without saving them",
		    s->label,
		    summary_count(keys, sizeof keys, st->would_save, "value",
				  "values"));
	} else if (st->would_save > 0 && !s->args->quiet && !s->args->json) {
		(void)cli_complain(
		    CLI_OK, "%s: %s of the target would be saved and replaced",
		    s->label,
		    summary_count(keys, sizeof keys, st->would_save, "value",
				  "values"));
	}
	if (quarantine > 0) {
		return cli_complain(CLI_DIFFERENT, "%s: %s cannot be copied",
				    s->label,
				    summary_count(keys, sizeof keys, quarantine,
						  "key", "keys"));
	}
	return code;
}

/* Says which keys were not copied, and why. Returns the exit code. */
static int report_not_copied(struct sync_pass *s)
{
	const struct route_status *st = &s->shot.last;
	char keys[64];
	int code = oneshot_report(&s->shot);

	if (st->quarantine > 0) {
		const char *count = summary_count(
		    keys, sizeof keys, st->quarantine, "key", "keys");

		if (s->args->is_stateless) {
			code = cli_complain(CLI_DIFFERENT,
					    "%s: %s could not be copied",
					    s->label, count);
		} else {
			code = cli_complain(
			    CLI_DIFFERENT,
			    "%s: %s could not be copied; see "
			    "kvmirror status%s%s%s --list quarantine",
			    s->label, count, s->route != NULL ? " " : "",
			    s->route != NULL ? ROUTE_WORD(s->route) : "",
			    suggest_options());
		}
	}
	return code;
}

/* Has the route never had a key to copy, and must the pass fail for that? */
static bool lacks_keys(const struct sync_pass *s)
{
	const struct route_status *st = &s->shot.last;

	if (!refuses_no_keys(&s->shot.conf) || st->restored.matches > 0) {
		return false; /* a restore may bring back only directories */
	}
	if (s->args->dry_run) {
		return st->source_is_empty &&
		       !has_had_keys(&st->counters, st->keys + st->quarantine);
	}
	return route_no_keys_warning(st) != NULL;
}

/* Returns the exit code, which was `code` so far. */
static int report_no_keys(const struct sync_pass *s, int code)
{
	const struct route_status *st = &s->shot.last;
	/* These have more exact messages. */
	bool is_explained =
	    code != CLI_OK && (s->args->restores || st->left_out > 0);

	if (!lacks_keys(s) || is_explained) {
		return code;
	}
	return cli_complain(
	    CLI_DIFFERENT, "%s: %s; to accept an empty source, use %s",
	    s->label,
	    st->foreign > 0 ? ONLY_TARGET_KEYS_WARNING : NO_KEYS_WARNING,
	    allow_empty_text(&s->shot.conf));
}

/* Says which keys the source's URI leaves out. Returns the exit code, which was
 * `code` so far. */
static int report_left_out(const struct sync_pass *s, int code)
{
	const struct route_status *st = &s->shot.last;

	if (st->left_out == 0) {
		return code;
	}
	return cli_complain(CLI_DIFFERENT, "%s: %s", s->label,
			    st->left_out_text);
}

static int report_held(const struct sync_pass *s)
{
	const char *reason = s->shot.last.held;
	struct out err = {.f = stderr};
	int code = cli_complain(CLI_DIFFERENT, "%s: held: %s", s->label,
				reason == NULL ? "reason unknown" : reason);

	if (s->shot.last.held_for == WAIT_DELETES_HELD && lacks_keys(s)) {
		return code; /* the reason has the only remedies */
	}
	status_print_advice(&err, s->shot.advice);
	if (s->file != NULL) {
		(void)cli_complain(
		    CLI_OK,
		    "%s: other remedies need an agent; `kvmirror status` lists "
		    "them after you start kvmirror run%s",
		    s->label, suggest_switch_options());
	}
	return code;
}

/* Fails if a store needs a person although the pass has succeeded. `run` shows
 * that in its status, but nobody watches that of a job. */
static int check_stores(const struct sync_pass *s, struct kv_err *err)
{
	const struct cutover_keys *changed = &s->old_store.changed;
	const struct route_status *st = &s->shot.last;
	char keys[64], names[200];

	if (changed->n > 0) {
		return kv_fail(
		    err, KV_REFUSED,
		    "other clients have changed %s at the old store, such as "
		    "%s; move those clients to the primary, and make both "
		    "stores agree on these keys",
		    summary_count(keys, sizeof keys, changed->n, "key", "keys"),
		    cutover_name_keys(changed, names, sizeof names));
	}
	if (s->old_store.unchecked[0] != '\0') {
		return kv_fail(err, KV_REFUSED,
			       "the old store was not checked for other "
			       "clients' changes: %s",
			       s->old_store.unchecked);
	}
	if (st->changed_variables.is_used && st->extra > 0 &&
	    s->shot.conf.delete_policy == CONF_DELETE_OWNED) {
		return kv_fail(
		    err, KV_REFUSED,
		    "the target keeps %s that the source lacks, because the "
		    "ledger was dropped; no later pass deletes or reports such "
		    "keys, so delete the obsolete ones that kvmirror status "
		    "%s%s --list foreign shows",
		    summary_count(keys, sizeof keys, st->extra, "key", "keys"),
		    ROUTE_WORD(s->route), suggest_options());
	}
	if (s->shot.has_doubtful_store) {
		return kv_fail(err, KV_REFUSED, "%s",
			       s->shot.last.health.reason);
	}
	return KV_OK;
}

/* The route has ended without an error. Were all keys copied? */
static int report_done(struct sync_pass *s)
{
	const struct route_status *st = &s->shot.last;
	int code;

	announce_result(&s->announce, st);
	if (s->args->dry_run) {
		code = report_left_out(s, report_plan(s));
		return st->held != NULL ? code : report_no_keys(s, code);
	}
	oneshot_warn(&s->shot);
	if (st->held != NULL || st->phase == ROUTE_HELD) {
		(void)oneshot_report(&s->shot);
		(void)report_left_out(s, CLI_OK);
		if (s->args->json) {
			make_result(s, st->saved);
		}
		return report_held(s);
	}
	code = report_left_out(s, report_not_copied(s));
	code = report_no_keys(s, code);
	report_index(s, st->end_index);
	return code;
}

static int report_error(struct sync_pass *s)
{
	struct kv_err *err = &s->err;
	int code = cli_exit_code(err->status);

	if (s->is_left_out) {
		(void)kv_wrap(err, "left out");
		code = CLI_DIFFERENT;
	} else if (kv_err_has(err, KV_TAG_DOCUMENT)) {
		code = CLI_DIFFERENT;
	} else {
		cli_advise(err);
	}
	(void)kv_wrap(err, "%s", s->label);
	(void)cli_error(err);
	return code;
}

static int report_outcome(struct sync_pass *s)
{
	int signum = agent_signal(s->shot.agent);

	if (s->err.status != KV_OK || oneshot_failed(&s->shot, &s->err) ||
	    agent_state_lost(s->shot.agent, &s->err)) {
		return report_error(s);
	}
	if (s->shot.done) {
		int code = report_done(s);

		if (s->file != NULL && s->shot.last.held == NULL &&
		    check_stores(s, &s->err) != KV_OK) {
			(void)kv_wrap(&s->err, "%s", s->label);
			return cli_complain(CLI_DIFFERENT, "%s", s->err.text);
		}
		return code;
	}
	if (signum != 0 && s->args->follow) {
		report_index(s, s->shot.last.saved);
		return CLI_OK;
	}
	if (signum != 0) {
		(void)kv_fail(
		    &s->err, KV_CANCELED,
		    "interrupted by a signal (%s); run the same command "
		    "to continue where it stopped",
		    strsignal(signum));
		return report_error(s);
	}
	return CLI_FAILED; /* standard output failed: out_finish says so */
}

/* A pass that repeats a held one drops no ledger, but needs the same advice. */
static const char *variables_for_state(const struct sync_pass *s)
{
	const struct conf_variables *ends = s->shot.conf.variables;
	const struct route_status *st = &s->shot.last;

	if (st->changed_variables.is_used || !st->doubts_first_copy) {
		return st->changed_variables.not_in_state;
	}
	if (ends[MARK_TARGET].not_in_state[0] != '\0') {
		return ends[MARK_TARGET].not_in_state;
	}
	return ends[MARK_SOURCE].not_in_state;
}

static void advise_state_for_each_site(const struct sync_pass *s)
{
	const char *variables = variables_for_state(s);

	if (variables[0] == '\0') {
		return;
	}
	(void)cli_complain(
	    CLI_OK,
	    "%s: the route loses its ledger with each new value of %s; if the "
	    "job serves several sites, use %s in `state` too%s",
	    s->label, variables, variables,
	    s->shot.last.doubts_first_copy
		? ". Check the source first: with a new state file, only "
		  "`rollback: strict` holds this copy. Afterwards, delete the "
		  "obsolete keys that `kvmirror diff` shows as extra at each "
		  "site"
		: "");
}

/* Each route of a file has a result, even if it has failed. */
static void add_route_json(struct sync_pass *s, int code)
{
	if (s->result == NULL) {
		s->result = json_object();
	}
	json_add_text(s->result, "route", s->route);
	json_add_uint(s->result, "exit_code", (uint64_t)code);
	json_add_text(s->result, "error",
		      s->err.status != KV_OK ? s->err.text : NULL);
}

static void offer_undelete(const struct sync_pass *s,
			   const struct latest_deletes *d, const char *offer,
			   const char *option)
{
	char *command;

	if (d->keys == 0 || s->args->quiet || s->args->follow) {
		return;
	}
	if (scheme_is(s->shot.conf.source, "file")) {
		return; /* it cannot be written */
	}
	command = bring_back_deletes(&s->shot.conf, d);
	(void)cli_complain(CLI_OK, "%s: %s", s->label, offer);
	(void)fprintf(stderr, "  %s%s\n", command, option);
	kv_free(command);
}

int sync_pass_report(struct sync_pass *s)
{
	int code = report_outcome(s);
	bool has_run = s->shot.conf.name != NULL;

	if (s->args->json && s->route != NULL) {
		add_route_json(s, code);
	}
	if (s->result != NULL) {
		out_json(s->out, s->result);
		s->result = NULL;
	}
	out_flush(s->out);
	advise_state_for_each_site(s);
	if (has_run) {
		oneshot_report_replaced(&s->shot);
		offer_undelete(s, &s->shot.last.deletes,
			       "If the source's deletes were a mistake, this "
			       "brings the keys back there:",
			       "");
		offer_undelete(s, &s->shot.last.doubted,
			       "If the source was restored, this brings the "
			       "replaced values back there:",
			       " --overwrite");
	}
	return code;
}

void sync_pass_free(struct sync_pass *s)
{
	oneshot_free(&s->shot);
	plan_out_free(&s->plan);
	cutover_clear_keys(&s->old_store.changed);
	kv_free(s->label);
	*s = (struct sync_pass){0};
}

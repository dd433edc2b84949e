/* cmd_sync.c: `kvmirror sync`: runs one route, given on the command line, until
 * its first copy is done or, with --follow, until SIGTERM.
 *
 *   agent (one route) --changed--> DONE, HELD, FAILED --> report, exit code
 *                     --plan-----> a line for each key (--dry-run)
 */
#include <inttypes.h>
#include <signal.h>

#include "agent/admin/endpoint.h"
#include "agent/cli/announce.h"
#include "agent/cli/cli.h"
#include "agent/cli/copy/oneshot.h"
#include "agent/cli/copy/plan_out.h"
#include "agent/cli/copy/restore_report.h"
#include "agent/cli/copy/snapshot_place.h"
#include "agent/cli/out.h"
#include "agent/cli/state_path.h"
#include "agent/cli/status/status_int.h"
#include "agent/cli/summary.h"
#include "agent/cutover/cutover.h"
#include "agent/process/check.h"
#include "agent/process/host.h"
#include "agent/report/report.h"
#include "agent/route/health.h"
#include "conf/suggest.h"
#include "store/base/text/time_text.h"

struct sync {
	struct cli_args *args;
	char *state_path;   /* NULL with args->is_stateless */
	char *saves_beside; /* without a state file, or NULL */
	struct host host;
	struct endpoint *endpoint; /* NULL without --follow */
	struct out out;
	struct announce announce;
	struct oneshot shot;
	struct plan_out plan; /* --dry-run */
};

/* ---- while it goes ------------------------------------------------------ */

static void changed_cb(struct agent_route *r, void *ctx)
{
	struct sync *s = ctx;

	oneshot_changed(&s->shot, r);
}

static void stopping_cb(void *ctx)
{
	struct sync *s = ctx;

	announce_stop(&s->announce);
	if (s->endpoint != NULL) {
		endpoint_drain(s->endpoint);
	}
}

/* ---- a dry run ----------------------------------------------------------*/

static void plan_cb(struct agent_route *r, const struct route_plan *p,
		    void *ctx)
{
	struct sync *s = ctx;

	(void)r;
	oneshot_note_key(&s->shot, p);
	if (!s->args->dry_run) {
		return;
	}
	progress_hide(&s->announce.line);
	plan_out_line(&s->plan, p);
	if (!out_ok(&s->out)) {
		agent_stop(s->host.agent);
	}
}

/* ---- the end ------------------------------------------------------------- */

/* Adds the members that a run and a dry run have in common. */
static void add_restore_json(const struct sync *s, json_t *object)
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

static void report_json(struct sync *s, uint64_t index)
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
	out_json(&s->out, object);
}

static void report_index(struct sync *s, uint64_t index)
{
	if (s->args->json) {
		report_json(s, index);
	} else if (!s->out.terminal) { /* only scripts have a use for it */
		out_text(&s->out, "index %" PRIu64 "\n", index);
	}
}

static void print_plan(struct sync *s)
{
	const struct route_status *st = &s->shot.last;
	json_t *object;

	plan_out_end(&s->plan, st->held != NULL);
	if (!s->args->json) {
		plan_out_sum(&s->plan);
	} else if (st->held != NULL) {
		report_json(s, st->saved);
	} else {
		object = json_object();
		plan_out_sum_json(&s->plan, object);
		json_add_uint(object, "would_save", st->would_save);
		json_add_text(object, "held", NULL);
		report_dropped(object, &st->dropped);
		add_restore_json(s, object);
		out_json(&s->out, object);
	}
}

static bool is_kind(const json_t *finding, enum finding_kind kind)
{
	return strcmp(json_text_of(finding, "kind"), finding_name(kind)) == 0;
}

/* Prints the findings that no other line states. Returns whether one blocks
 * keys. */
static bool print_findings(const struct sync *s)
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
			(void)cli_complain(CLI_OK, "sync: warning: %s",
					   json_text_of(f, "text"));
		}
	}
	return blocks;
}

/* Prints the totals of a dry run. Returns the exit code that the run would
 * have. */
static int report_plan(struct sync *s)
{
	const struct route_status *st = &s->shot.last;
	uint64_t quarantine = s->plan.n[RECONCILE_QUARANTINE];
	char keys[64];
	int code;

	print_plan(s);
	out_flush(&s->out);
	code = print_findings(s) ? CLI_DIFFERENT : CLI_OK;
	if (oneshot_report(&s->shot, s->args, "sync") != CLI_OK) {
		code = CLI_DIFFERENT;
	}
	if (st->held != NULL) {
		return cli_complain(CLI_DIFFERENT, "sync: held: %s", st->held);
	}
	if (st->would_save > 0 && !s->args->quiet && !s->args->json) {
		(void)cli_complain(
		    CLI_OK,
		    "sync: %s of the target would be saved and replaced",
		    summary_count(keys, sizeof keys, st->would_save, "value",
				  "values"));
	}
	if (quarantine > 0) {
		return cli_complain(CLI_DIFFERENT, "sync: %s cannot be copied",
				    summary_count(keys, sizeof keys, quarantine,
						  "key", "keys"));
	}
	return code;
}

/* Says which keys were not copied, and why. Returns the exit code. */
static int report_not_copied(struct sync *s)
{
	const struct route_status *st = &s->shot.last;
	char keys[64];
	int code = oneshot_report(&s->shot, s->args, "sync");

	if (st->quarantine > 0) {
		const char *count = summary_count(
		    keys, sizeof keys, st->quarantine, "key", "keys");

		if (s->args->is_stateless) {
			code =
			    cli_complain(CLI_DIFFERENT,
					 "sync: %s could not be copied", count);
		} else {
			code =
			    cli_complain(CLI_DIFFERENT,
					 "sync: %s could not be copied; see "
					 "kvmirror status%s --list quarantine",
					 count, suggest_options());
		}
	}
	return code;
}

static void warn_of_prefix_value(const struct route_status *st)
{
	char bytes[32];

	if (st->left_out_value > 0) {
		(void)cli_complain(
		    CLI_OK,
		    "sync: the value of the prefix itself is left out (%s); "
		    "use --prefix-value copy to include it",
		    summary_bytes(bytes, sizeof bytes, st->left_out_value));
	}
}

/* A restore, and keys that the URI leaves out, have more exact messages. */
static void warn_of_no_keys(const struct sync *s)
{
	const struct route_status *st = &s->shot.last;
	const char *warning = route_no_keys_warning(st);

	if (warning != NULL && !s->args->restores && st->left_out == 0) {
		(void)cli_complain(CLI_OK, "sync: %s", warning);
	}
}

/* Says which keys the source's URI leaves out. Returns the exit code, which was
 * `code` so far. */
static int report_left_out(const struct route_status *st, int code)
{
	if (st->left_out == 0) {
		return code;
	}
	return cli_complain(CLI_DIFFERENT, "sync: %s", st->left_out_text);
}

static int report_held(const struct sync *s)
{
	const char *reason = s->shot.last.held;
	struct out err = {.f = stderr};
	int code = cli_complain(CLI_DIFFERENT, "sync: held: %s",
				reason == NULL ? "reason unknown" : reason);

	status_print_advice(&err, s->shot.advice);
	return code;
}

/* The route has ended without an error. Were all keys copied? */
static int report_done(struct sync *s)
{
	const struct route_status *st = &s->shot.last;
	int code;

	announce_result(&s->announce, st);
	if (s->args->dry_run) {
		return report_left_out(st, report_plan(s));
	}
	warn_of_prefix_value(st);
	warn_of_no_keys(s);
	oneshot_warn(&s->shot, "sync");
	if (st->held != NULL || st->phase == ROUTE_HELD) {
		(void)oneshot_report(&s->shot, s->args, "sync");
		(void)report_left_out(st, CLI_OK);
		if (s->args->json) {
			report_json(s, st->saved);
		}
		return report_held(s);
	}
	code = report_left_out(st, report_not_copied(s));
	report_index(s, st->end_index);
	return code;
}

static int report(struct sync *s)
{
	int signum = agent_signal(s->host.agent);
	struct kv_err err = {0};

	if (oneshot_failed(&s->shot, &err) ||
	    agent_state_lost(s->host.agent, &err)) {
		(void)kv_wrap(&err, "sync");
		if (kv_err_has(&err, KV_TAG_DOCUMENT)) {
			return cli_complain(CLI_DIFFERENT, "%s", err.text);
		}
		cli_advise(&err);
		return cli_error(&err);
	}
	if (s->shot.done) {
		return report_done(s);
	}
	if (signum != 0 && s->args->follow) {
		report_index(s, s->shot.last.saved);
		return CLI_OK;
	}
	if (signum != 0) {
		return cli_complain(
		    CLI_FAILED,
		    "sync: interrupted by a signal (%s); run the same command "
		    "to continue where it stopped",
		    strsignal(signum));
	}
	return CLI_FAILED; /* standard output failed: out_finish says so */
}

/* How a dry run opens the state, as it must not write to it: read only or, when
 * the route never ran, an empty state in memory. */
static int plan_flags(const struct sync *s, unsigned *flags, struct kv_err *err)
{
	struct arena arena;
	struct state *state = NULL;
	struct state_summary *rows = NULL;
	size_t n = 0, i;
	int status = state_open(s->state_path, STATE_READ, &state, err);

	*flags = STATE_MEMORY;
	if (status == KV_KEY_NOT_FOUND) {
		kv_err_clear(err);
		return KV_OK;
	}
	if (status != KV_OK) {
		return status;
	}
	arena_init(&arena);
	status = state_summaries(state, &arena, &rows, &n, err);
	for (i = 0; i < n; i++) {
		if (strcmp(rows[i].name, s->args->route.name) == 0) {
			*flags = STATE_READ;
		}
	}
	arena_free(&arena);
	state_close(state);
	return status;
}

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

static enum announce_kind kind_of_run(const struct cli_args *args)
{
	if (args->dry_run) {
		return ANNOUNCE_PLAN;
	}
	return args->follow ? ANNOUNCE_FOLLOW : ANNOUNCE_PASS;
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
		status = plan_flags(s, &p.state_flags, err);
	} else {
		status = check_state_outside(cli->registry, s->state_path,
					     &s->args->route, 1, err);
	}
	if (status == KV_OK) {
		status = host_open(&s->host, &p, err);
	}
	if (status == KV_OK && p.dry_run &&
	    (p.state_flags & STATE_MEMORY) != 0) {
		status =
		    agent_note_route(s->host.agent, s->args->route.name, err);
	}
	if (status != KV_OK) {
		return status;
	}
	s->shot = (struct oneshot){.agent = s->host.agent,
				   .follow = s->args->follow,
				   .is_stateless = s->args->is_stateless,
				   .timeout_ms = s->args->timeout_ms};
	status = agent_add(s->host.agent, &s->args->route, &route, err);
	if (status != KV_OK) {
		return status;
	}
	oneshot_mute_log(&s->shot);
	if (!s->args->quiet) {
		announce_start(&s->announce, s->host.agent,
			       kind_of_run(s->args), s->state_path,
			       announce_replaces_log(s->args, NULL));
	} else if (!s->args->follow && announce_replaces_log(s->args, NULL)) {
		announce_only_errors();
	}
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

int cmd_sync(const struct cli *cli, struct cli_args *args)
{
	struct sync s = {
	    .args = args,
	    .host = {.listen = listen_cb, .unlisten = unlisten_cb}};
	struct kv_err err = {0};
	int code;

	out_init(&s.out);
	plan_out_init(&s.plan, &s.out, args->json);
	if (prepare(&s, cli, &err) != KV_OK || start(&s, cli, &err) != KV_OK) {
		code = cli_error(&err);
	} else {
		host_run(&s.host);
		code = report(&s);
		out_flush(&s.out);
		oneshot_report_replaced(&s.shot, "sync");
	}
	host_close(&s.host);
	oneshot_free(&s.shot);
	kv_free(s.state_path);
	kv_free(s.saves_beside);
	plan_out_free(&s.plan);
	return out_finish(&s.out, code);
}

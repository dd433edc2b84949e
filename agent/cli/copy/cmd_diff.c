/* cmd_diff.c: `kvmirror diff`: compares the two stores of one route, or of each
 * route of a file, and prints what differs. With --repair an agent then runs
 * the route once, if something differed.
 *
 *   a route: state (--owned, read only) -> stores -> diff -> lines
 *            --repair and something differs: agent with this one route
 */
#include <inttypes.h>
#include <signal.h>
#include <unistd.h>

#include "agent/cli/announce.h"
#include "agent/cli/cli.h"
#include "agent/cli/copy/diff_out.h"
#include "agent/cli/copy/diff_repair.h"
#include "agent/cli/copy/sharers.h"
#include "agent/cli/copy/snapshot_place.h"
#include "agent/cli/out.h"
#include "agent/cli/progress.h"
#include "agent/cli/state_path.h"
#include "agent/cli/store/store_print.h"
#include "agent/cli/summary.h"
#include "agent/cli/waiting.h"
#include "agent/cutover/cutover.h"
#include "agent/process/ha/journal_load.h"
#include "agent/process/loop.h"
#include "agent/read/diff.h"
#include "agent/read/excluded_files.h"
#include "agent/read/prefix/nesting.h"
#include "agent/report/no_route.h"
#include "agent/route/identity/fingerprint.h"
#include "agent/route/login_hint.h"
#include "agent/route/route_lease.h"
#include "agent/rules/no_keys.h"
#include "agent/rules/slips.h"
#include "agent/survey/survey.h"
#include "agent/upkeep/backup/restore_place.h"
#include "agent/upkeep/left_out.h"
#include "state/summary.h"
#include "store/internal/acls.h"

struct job {
	const struct cli *cli;
	struct cli_args *args;
	const char *label;	 /* name of the route in the file, or NULL */
	bool is_one_of_many;	 /* text names the route, too */
	const struct conf *file; /* the file; NULL: SOURCE TARGET was given */
	struct conf_route *conf;
	const struct conf_route *sharer; /* see sharers.h */
	const char *state_path;
	struct out *out;
	struct loop loop;
	struct store *source;
	struct store *target;
	struct worker *worker;
	struct state *state;
	int64_t route;
	bool ran_without_deletes; /* its ledger was made with `delete: never` */
	/* The route's state file, if it has one and lists several servers. */
	struct state *survey_state;
	struct survey_ends surveys;
	struct diff *diff;
	struct progress progress;
	struct left_out left_out; /* what the source's URI leaves out */
	struct diff_out lines;
	uint64_t equal;
	bool different;
	bool has_changed_key;
	bool source_has_keys;
	bool stopped; /* by a signal */
	struct kv_err err;
};

/* ---- comparing ----------------------------------------------------------- */

static bool found_cb(void *ctx, const struct diff_entry *e)
{
	struct job *j = ctx;

	j->different = true;
	j->has_changed_key |= e->kind == DIFF_CHANGED;
	j->source_has_keys |= e->source.present;
	progress_hide(&j->progress);
	diff_out_line(&j->lines, e);
	if (e->source.unreadable) {
		(void)explain_unreadable("diff", j->source, e->source_key);
	} else if (e->target.unreadable) {
		(void)explain_unreadable("diff", j->target, e->key);
	}
	return out_ok(j->out);
}

static void worker_closed_cb(void *ctx)
{
	struct job *j = ctx;

	state_close(j->state);
	j->state = NULL;
}

/* Closes all that is open. The loop then has nothing to do and ends. */
static void diff_closed_cb(void *ctx)
{
	struct job *j = ctx;

	j->diff = NULL;
	survey_leave(&j->surveys);
	if (j->source != NULL) {
		store_close(j->source, NULL, NULL);
	}
	if (j->target != NULL) {
		store_close(j->target, NULL, NULL);
	}
	if (j->worker != NULL) {
		worker_close(j->worker, worker_closed_cb, j);
	} else {
		state_close(j->state);
		j->state = NULL;
	}
}

static void left_out_cb(struct left_out *b)
{
	struct job *j = kv_container_of(b, struct job, left_out);

	diff_close(j->diff, diff_closed_cb, j);
	j->diff = NULL;
}

static void end_cb(void *ctx, const struct kv_err *err)
{
	struct job *j = ctx;

	progress_stop(&j->progress);
	j->err = *err;
	j->equal = diff_equal(j->diff);
	j->source_has_keys |= j->equal > 0;
	if (j->left_out.busy) {
		left_out_cancel(&j->left_out);
	} else if (err->status == KV_OK) {
		left_out_find(&j->left_out, j->source,
			      diff_source_is_empty(j->diff), left_out_cb);
	} else {
		left_out_cb(&j->left_out);
	}
}

static void signal_cb(void *ctx, int signum)
{
	struct job *j = ctx;

	if (j->stopped) {
		_exit(128 + signum);
	}
	j->stopped = true;
	if (j->diff != NULL) {
		struct kv_err err = {0};

		(void)kv_fail(&err, KV_CANCELED, "interrupted by a signal (%s)",
			      strsignal(signum));
		end_cb(j, &err);
	}
}

static void retries_cb(void *ctx, struct kv_err *err)
{
	const struct job *j = ctx;

	login_hint_add_side(err, j->conf->source, j->conf->target);
	waiting_log(diff_trouble(j->diff), err);
}

static bool text_cb(void *ctx, char *buf, size_t cap)
{
	struct job *j = ctx;
	struct copy_progress p = {0};
	struct merge_progress m;
	char text[SUMMARY_MAX];

	if (j->diff == NULL) {
		return false;
	}
	if (waiting_line(diff_trouble(j->diff), diff_silent_ms(j->diff),
			 j->source, j->target, buf, cap)) {
		return true;
	}
	diff_progress(j->diff, &m);
	p.keys = m.keys;
	p.total = m.total;
	p.keys_per_s = m.keys_per_s;
	p.left_s = merge_seconds_left(m.keys, m.total, m.keys_per_s);
	summary_progress(&p, text, sizeof text);
	(void)snprintf(buf, cap, "Comparing: %s", text);
	return true;
}

static int open_worker(struct job *j)
{
	j->worker = worker_open(j->loop.sched, "state");
	return j->worker == NULL
		   ? kv_fail(&j->err, KV_NO_MEMORY,
			     "cannot start a thread for the state file")
		   : KV_OK;
}

/* Opens a state in memory. With `escape: percent` the order of keys changes,
 * and they are sorted there. */
static int open_scratch(struct job *j)
{
	int status = state_open("", STATE_MEMORY, &j->state, &j->err);

	return status == KV_OK ? open_worker(j) : status;
}

/* Sets j->route, if j->state has the route. */
static int find_ledger(struct job *j)
{
	struct arena arena = {0};
	struct state_summary *row = NULL;
	int status =
	    state_summary_of(j->state, j->conf->name, &arena, &row, &j->err);

	if (status == KV_OK && row != NULL) {
		j->route = row->route;
		j->ran_without_deletes =
		    fingerprint_never_deletes(row->filters);
	}
	arena_free(&arena);
	return status;
}

/* Opens the ledger for --owned. With `ha` it comes from the journal, if there
 * is one, because the state file may be out of date. The file is only read: an
 * agent may be writing. */
static int open_ledger(struct job *j)
{
	if (j->conf->ha_ttl_ms != 0 &&
	    (state_open("", STATE_MEMORY, &j->state, &j->err) != KV_OK ||
	     journal_load(j->cli->registry, j->conf, j->state,
			  j->args->timeout_ms, &j->err) != KV_OK ||
	     find_ledger(j) != KV_OK)) {
		return kv_wrap(&j->err, "--owned");
	}
	if (j->route != 0) {
		return open_worker(j);
	}
	state_close(j->state);
	j->state = NULL;
	if (state_open(j->state_path, STATE_READ, &j->state, &j->err) !=
	    KV_OK) {
		return kv_wrap(&j->err, "--owned needs the state file");
	}
	if (find_ledger(j) != KV_OK) {
		return j->err.status;
	}
	return j->route != 0
		   ? open_worker(j)
		   : kv_fail(&j->err, KV_KEY_NOT_FOUND,
			     "--owned: %s has no record of route '%s'; has "
			     "the route run yet?",
			     j->state_path, j->conf->name);
}

static int open_state(struct job *j)
{
	if (j->args->owned) {
		return open_ledger(j);
	}
	return j->conf->escape == CONF_ESCAPE_PERCENT ? open_scratch(j) : KV_OK;
}

/* The ledger of an earlier run shows which ACLs need not be read. Without one,
 * all of them are. */
static int borrow_ledger(struct job *j)
{
	struct state_summary *row = NULL;
	struct arena arena = {0};
	struct state *state = NULL;
	struct kv_err ignored;
	char *stores, *filters;

	if (j->state != NULL || j->state_path == NULL ||
	    !store_copies_acls(j->target) ||
	    state_open(j->state_path, STATE_READ, &state, &ignored) != KV_OK) {
		return KV_OK;
	}
	route_fingerprint(j->conf, j->source, j->target, &stores, &filters);
	if (state_summary_of(state, j->conf->name, &arena, &row, &ignored) ==
		KV_OK &&
	    row != NULL && strcmp(row->stores, stores) == 0) {
		j->route = row->route;
		j->state = state;
	} else {
		state_close(state);
	}
	kv_free(stores);
	kv_free(filters);
	arena_free(&arena);
	return j->route != 0 ? open_worker(j) : KV_OK;
}

/* Keeps the comparison to the servers that are the stores of the route. If the
 * state file cannot tell which they are, all servers must agree. */
static void join_surveys(struct job *j)
{
	struct survey_home home = {j->cli->registry, j->loop.sched,
				   &j->survey_state, NULL};
	struct kv_err err;

	survey_join(&j->surveys, &home, j->conf);
	if (survey_roster(&j->surveys, SURVEY_SOURCE) == NULL &&
	    survey_roster(&j->surveys, SURVEY_TARGET) == NULL) {
		return;
	}
	if (j->state_path != NULL &&
	    state_open(j->state_path, STATE_READ, &j->survey_state, &err) !=
		KV_OK) {
		j->survey_state = NULL;
	}
}

static int open_store(struct job *j, const char *side, const char *uri,
		      struct store **out)
{
	struct conf_route pass = *j->conf;
	struct leases_flags flags;
	int status;

	/* Both stores have to show which keys are short. */
	pass.is_file_pass = !pass.is_once;
	status = leases_open_flags(j->cli->registry, &pass, &flags, &j->err);
	if (status == KV_OK) {
		flags.target |= STORE_LEASE_TTLS;
		status =
		    store_open(j->cli->registry, j->loop.sched, uri,
			       out == &j->source ? flags.source : flags.target,
			       out, &j->err);
	}

	if (status == KV_KEY_NOT_FOUND) {
		j->err.status = KV_BAD_ARGUMENT;
	}
	return status == KV_OK ? KV_OK : kv_wrap(&j->err, "%s", side);
}

/* Refuses to repair a route of a pair: a repair runs one route only, and would
 * undo what somebody changed at its target. */
static int check_one_way(struct job *j)
{
	for (size_t i = 0; j->file != NULL && i < j->file->n_routes; i++) {
		const struct conf_route *r = &j->file->routes[i];

		/* A route that was repaired has given its strings to the agent.
		 */
		if (r->name == NULL || !store_is_named(j->source, r->target) ||
		    !store_is_named(j->target, r->source)) {
			continue;
		}
		return kv_fail(
		    &j->err, KV_BAD_ARGUMENT,
		    "--repair: routes %s and %s are a pair, and a one-way "
		    "repair would lose changes made on the other side; use "
		    "kvmirror run, which copies in both directions",
		    j->label, r->name);
	}
	return KV_OK;
}

/* Are the copies of deleted keys meant to stay? A `diff` of two URIs need not
 * repeat the --delete of its `sync`. */
static bool keeps_deleted_keys(const struct job *j)
{
	return j->conf->delete_policy == CONF_DELETE_NEVER ||
	       (j->file == NULL && j->ran_without_deletes);
}

static int open_all(struct job *j)
{
	static const int signums[] = {SIGTERM, SIGINT};
	struct diff_params p;
	int status = loop_signals(&j->loop, signums, KV_COUNT(signums),
				  signal_cb, j, &j->err);

	if (status == KV_OK) {
		status = slips_check(j->conf, &j->err);
	}
	if (status == KV_OK) {
		status = open_state(j);
	}
	if (status == KV_OK) {
		status = open_store(j, "source", j->conf->source, &j->source);
	}
	if (status == KV_OK) {
		status = open_store(j, "target", j->conf->target, &j->target);
	}
	if (status == KV_OK && !j->conf->way_back) {
		status = restore_check_place(j->source, j->target, &j->err);
	}
	if (status == KV_OK) {
		nesting_guard(j->conf, j->source);
		marks_hide(j->conf, j->source, j->target);
		excluded_files_hide(j->conf, j->source);
		join_surveys(j);
		status = borrow_ledger(j);
	}
	if (status == KV_OK && j->args->repair) {
		status = check_one_way(j);
	}
	if (status != KV_OK) {
		return status;
	}
	p = (struct diff_params){.sched = j->loop.sched,
				 .source = j->source,
				 .target = j->target,
				 .conf = j->conf,
				 .owned = j->args->owned,
				 .with_held = !keeps_deleted_keys(j),
				 .with_outdated = true,
				 .ignores_short =
				     j->conf->leases == CONF_LEASES_KEEP,
				 .with_unlisted = !j->args->owned,
				 .worker = j->worker,
				 .state = j->state,
				 .route = j->route,
				 .timeout_ms = j->args->timeout_ms,
				 .found = found_cb,
				 .retries = retries_cb,
				 .end = end_cb,
				 .ctx = j};
	j->diff = diff_open(&p);
	return KV_OK;
}

static int compare(struct job *j)
{
	int status = loop_open(&j->loop, &j->err);

	if (status != KV_OK) {
		return status;
	}
	if (open_all(j) == KV_OK) {
		progress_start(&j->progress, j->loop.sched, text_cb, j);
		diff_start(j->diff);
	} else {
		diff_closed_cb(j);
	}
	loop_close(&j->loop);
	state_close(j->survey_state);
	j->survey_state = NULL;
	return j->err.status;
}

/* ---- the command --------------------------------------------------------- */

/* Says what of the source was not compared. Returns the exit code for it. */
static int report_left_out(const struct job *j)
{
	const char *route = j->is_one_of_many ? j->label : "";
	const char *colon = j->is_one_of_many ? ": " : "";

	if (j->left_out.names > 0) {
		return cli_complain(CLI_DIFFERENT, "diff: %s%s%s", route, colon,
				    j->left_out.text);
	}
	return CLI_OK;
}

static bool state_shows_keys(const struct job *j)
{
	struct state *state = NULL;
	struct state_summary *row = NULL;
	struct arena arena = {0};
	struct kv_err err = {0};
	bool has_keys = false;

	if (j->state_path == NULL ||
	    state_open(j->state_path, STATE_READ, &state, &err) != KV_OK) {
		return false;
	}
	if (state_summary_of(state, j->conf->name, &arena, &row, &err) ==
		KV_OK &&
	    row != NULL) {
		has_keys = has_had_keys(&row->checkpoint.counters,
					row->keys + row->quarantine);
	}
	arena_free(&arena);
	state_close(state);
	return has_keys;
}

static void warn_of_no_keys(const struct job *j)
{
	bool is_in_sum = !j->different && progress_has_terminal();

	if (j->source_has_keys || j->left_out.names > 0 || is_in_sum ||
	    j->conf->allow_empty == CONF_ALLOW_EMPTY_YES ||
	    state_shows_keys(j)) {
		return;
	}
	(void)cli_complain(
	    CLI_OK,
	    "diff: %s%sthe source has no keys to compare; " NO_KEYS_ADVICE,
	    j->is_one_of_many ? j->label : "", j->is_one_of_many ? ": " : "");
}

/* A repair runs one route alone. Could it destroy another route's values? */
static bool repair_harms_others(const struct job *j)
{
	if (j->sharer == NULL) {
		return false;
	}
	if (j->conf->delete_policy == CONF_DELETE_ALL) {
		return true;
	}
	/* An earlier route overrides keys, which --owned does not show. */
	return j->sharer < j->conf && (j->has_changed_key || j->args->owned);
}

static int handle_differences(struct job *j)
{
	if (j->args->repair && repair_harms_others(j)) {
		return cli_complain(
		    CLI_USAGE,
		    "diff: --repair: route %s shares its target, and could "
		    "replace or delete the other routes' values; start the "
		    "agent, and use `ctl reconcile`",
		    j->label);
	}
	if (j->args->repair) {
		return diff_repair(j->cli, j->args, j->conf, j->state_path);
	}
	if (j->sharer != NULL && !j->args->owned) {
		return cli_complain(CLI_DIFFERENT,
				    "diff: route %s shares its target; --owned "
				    "leaves out the other routes' keys",
				    j->label);
	}
	return CLI_DIFFERENT;
}

/* Compares and perhaps repairs one route. A repair takes the strings of
 * j->conf. */
static int run_job(struct job *j)
{
	int code, differs;

	j->lines = (struct diff_out){.out = j->out,
				     .json = j->args->json,
				     .route = j->label,
				     .names_route = j->is_one_of_many};
	if (compare(j) != KV_OK) {
		if (j->is_one_of_many) {
			(void)kv_wrap(&j->err, "%s", j->label);
		}
		(void)kv_wrap(&j->err, "diff");
		login_hint_add_side(&j->err, j->conf->source, j->conf->target);
		cli_advise(&j->err);
		return cli_error(&j->err);
	}
	code = report_left_out(j);
	warn_of_no_keys(j);
	diff_out_sum(&j->lines, j->equal);
	if (!j->different || !out_ok(j->out)) {
		return code;
	}
	differs = handle_differences(j);
	return KV_MAX(code, differs);
}

static int check_repair(struct job *j)
{
	return j->args->repair ? diff_check_repair(j->state_path, &j->err)
			       : KV_OK;
}

static int run_pair(struct job *j)
{
	char *path = NULL;
	int code;

	if (cli_route_of_args(j->cli, j->args, &j->err) != KV_OK ||
	    snapshot_check_place(j->cli->registry, &j->args->route, &j->err) !=
		KV_OK ||
	    cli_state_path(j->cli, j->args, NULL, &path, &j->err) != KV_OK) {
		code = cli_error(&j->err);
	} else {
		j->conf = &j->args->route;
		j->state_path = path;
		code =
		    check_repair(j) == KV_OK ? run_job(j) : cli_error(&j->err);
	}
	kv_free(path);
	return code;
}

/* If `name` is the reverse route of one in the file, adds it to `conf`. */
static int add_way_back(struct job *j, struct conf *conf, const char *name)
{
	const struct conf_route *forward = conf_find_reversed(conf, name);

	if (forward == NULL || conf_find_route(conf, name) != NULL) {
		return KV_OK;
	}
	/* Only the agent knows whether this direction may write. */
	if (j->args->repair) {
		return kv_fail(&j->err, KV_BAD_ARGUMENT,
			       "diff: --repair: %s is a reverse route, which "
			       "only the agent repairs; use `ctl reconcile`",
			       name);
	}
	return conf_add_way_back(conf, forward->name, &j->err);
}

static int run_routes(struct job *base, struct conf *conf, const char *only)
{
	const struct conf_route **sharers =
	    sharers_find(base->cli->registry, conf);
	int worst = CLI_OK;
	bool found = false;
	size_t i;

	for (i = 0; i < conf->n_routes && out_ok(base->out); i++) {
		struct job j = *base;
		int code;

		if (only != NULL && strcmp(conf->routes[i].name, only) != 0) {
			continue;
		}
		found = true;
		j.conf = &conf->routes[i];
		j.label = j.conf->name;
		j.is_one_of_many = only == NULL && conf->n_routes > 1;
		j.file = conf;
		j.sharer = sharers[i];
		if (!progress_has_terminal() ||
		    !announce_replaces_log(j.args, NULL)) {
			LOG_INFO("comparing", LOG_S("route", j.label));
		}
		code = run_job(&j);
		worst = KV_MAX(worst, code);
		if (j.stopped) {
			break;
		}
	}
	kv_free(sharers);
	if (!found) {
		(void)no_route_in_conf(conf, only, &base->err);
		return cli_error(&base->err);
	}
	return worst;
}

static int run_file(struct job *j)
{
	const char *only = j->args->n_args > 0 ? j->args->args[0] : NULL;
	struct conf *conf = NULL;
	char *path = NULL;
	int code;

	if (cli_load_conf(j->cli, j->args->conf, &conf, &j->err) != KV_OK ||
	    cli_state_path(j->cli, j->args, conf, &path, &j->err) != KV_OK ||
	    (only != NULL && add_way_back(j, conf, only) != KV_OK)) {
		code = cli_error(&j->err);
	} else {
		j->state_path = path;
		code = check_repair(j) != KV_OK ? cli_error(&j->err)
						: run_routes(j, conf, only);
	}
	conf_free(conf);
	kv_free(path);
	return code;
}

int cmd_diff(const struct cli *cli, struct cli_args *args)
{
	struct out out;
	struct job j = {.cli = cli, .args = args, .out = &out};
	int code = cli_check_uris_or_file(args);

	out_init(&out);
	if (code == CLI_OK && cli_apply_log(args, NULL, &j.err) != KV_OK) {
		code = cli_error(&j.err);
	} else if (code == CLI_OK) {
		code = args->conf != NULL ? run_file(&j) : run_pair(&j);
	}
	return out_finish(&out, code);
}

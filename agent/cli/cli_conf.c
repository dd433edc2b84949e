/* cli_conf.c: what commands take from the configuration file or, without one,
 * from the command line: routes, the path of the state file, the log settings.
 *
 *   -c FILE ----------> conf_check --> URIs checked --> struct conf
 *   SOURCE TARGET, ... --------------> URIs checked --> struct conf_route
 */
#include "agent/cli/announce.h"
#include "agent/cli/cli.h"
#include "agent/cli/cli_int.h"
#include "agent/cli/edits/sync_file.h"
#include "agent/cli/state_path.h"
#include "agent/context/text/topic.h"
#include "agent/process/agent.h"
#include "agent/process/check.h"
#include "agent/read/prefix/slashes.h"
#include "agent/route/login_hint.h"
#include "agent/rules/slips.h"
#include "conf/suggest.h"
#include "store/base/files/input.h"
#include "store/history.h"
#include "store/internal/export.h"
#include "store/internal/source.h"
#include "store/uri.h"

/* Warns of valid URIs that are unlikely to copy what the user expects. */
static void warn_of_uris(const struct cli *cli, const struct conf_route *r,
			 bool has_findings)
{
	struct store *source = NULL, *target = NULL;
	char text[KV_ERR_TEXT_MAX];

	login_hint_warn(r->source);
	login_hint_warn(r->target);
	if (!has_findings && r->target != NULL &&
	    store_name(cli->registry, r->source, &source, NULL) == KV_OK &&
	    store_name(cli->registry, r->target, &target, NULL) == KV_OK &&
	    slashes_differ(source, target, text, sizeof text)) {
		LOG_WARN_ONCE("keys are renamed", LOG_S("route", r->name),
			      LOG_S("reason", text));
	}
	store_forget(source);
	store_forget(target);
}

static int check_use(const struct store *named, enum cli_use use,
		     struct kv_err *err)
{
	if (use == CLI_WRITES) {
		return store_check_writable(named, err);
	}
	if (use == CLI_FOLLOWS && store_is_stream(named)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s can be read only once, so it cannot be "
			       "followed; save it to a file",
			       input_name(store_uri(named)->path));
	}
	return KV_OK;
}

int cli_prepare_store(const struct cli *cli, const char *uri, enum cli_use use,
		      struct kv_err *err)
{
	struct store *named;
	struct slice text;
	int status = store_name(cli->registry, uri, &named, err);

	if (status == KV_OK) {
		status = check_use(named, use, err);
	}
	if (status == KV_OK && store_is_stream(named)) {
		status = input_of_stream(store_uri(named)->path, &text, err);
	}
	store_forget(named);
	return status;
}

/* Notes what kind of source a single pass has. An export is often replaced by
 * an unrelated or older one under the same name. */
static void note_source(const struct store *named, struct cli_args *args)
{
	bool has_default_state = args->state == NULL && !args->is_stateless;
	bool copies = args->command->bit == SYNC || args->repair;

	args->restores = store_is_past(named);
	if (args->restores || (has_default_state && store_is_stream(named))) {
		args->is_stateless = true;
	} else if (has_default_state && copies) {
		args->is_stateless = args->loads_export =
		    store_is_export(named);
	}
}

/* Checks one URI of a route. `once` is given for the source of a single pass.
 * Only that may be a view of the past, which is then noted there. */
static int check_uri(const struct cli *cli, const char *uri, enum cli_use use,
		     struct cli_args *once, struct kv_err *err)
{
	struct store *named;
	int status = store_name(cli->registry, uri, &named, err);

	if (status == KV_OK) {
		status = check_use(named, use, err);
	}
	if (status == KV_OK && once != NULL) {
		note_source(named, once);
	} else if (status == KV_OK && store_is_past(named)) {
		status = kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "%s a read-only view that never changes; "
		    "use it only as the SOURCE argument of `diff`, or of "
		    "`sync` without --follow",
		    store_is_snapshot(named) ? "a snapshot is" : "at= opens");
	}
	store_forget(named);
	return status;
}

static int check_uris(const struct cli *cli, const char *path,
		      const struct conf *conf, struct conf_route *r,
		      struct conf_mistakes *all, struct kv_err *err)
{
	const char *const sides[] = {"source", "target"};
	const char *const uris[] = {r->source, r->target};
	const enum cli_use uses[] = {CLI_FOLLOWS, CLI_WRITES};
	int status = KV_OK;

	for (size_t i = 0; i < KV_COUNT(sides) && status == KV_OK; i++) {
		status = check_uri(cli, uris[i], uses[i], NULL, err);
		if (status != KV_OK) {
			conf_hide(conf, err);
			r->has_mistake = true;
			(void)kv_wrap(err, "%s:%u: route '%s': %s", path,
				      r->line, r->name, sides[i]);
			status = conf_mistake(all, status, err);
		}
	}
	if (status == KV_OK && !r->has_mistake && cli->warns_of_uris) {
		warn_of_uris(cli, r, false);
	}
	return status;
}

int cli_load_conf(const struct cli *cli, const char *path, struct conf **out,
		  struct kv_err *err)
{
	return cli_check_conf(cli, path, NULL, out, err);
}

int cli_check_conf(const struct cli *cli, const char *path,
		   struct conf_mistakes *all, struct conf **out,
		   struct kv_err *err)
{
	int status = conf_check(path, all, out, err);

	if (status == KV_OK) {
		conf_drop_mistaken(*out);
		for (size_t i = 0; i < (*out)->n_routes && status == KV_OK;
		     i++) {
			status = check_uris(cli, path, *out, &(*out)->routes[i],
					    all, err);
		}
		conf_drop_mistaken(*out);
		if (status == KV_OK) {
			check_assign_prefix_values(cli->registry, *out);
			status = check_ha(cli->registry, *out, path, all, err);
		}
	} else {
		/* Also a file that cannot be read is an error of the user. */
		err->status = KV_BAD_ARGUMENT;
		status = KV_BAD_ARGUMENT;
	}
	if (status != KV_OK) {
		conf_free(*out);
		*out = NULL;
	}
	return status;
}

/* Checks SOURCE and TARGET, and only then waits for their pipes. */
static int prepare_stores(const struct cli *cli, struct cli_args *args,
			  struct kv_err *err)
{
	const struct conf_route *r = &args->route;
	bool compares = args->command->bit == DIFF && !args->repair;
	enum cli_use source = r->is_once ? CLI_READS_ONCE : CLI_FOLLOWS;
	enum cli_use target = compares ? CLI_READS_ONCE : CLI_WRITES;

	if (check_uri(cli, r->source, source, r->is_once ? args : NULL, err) !=
	    KV_OK) {
		return kv_wrap(err, "source");
	}
	if (r->target != NULL &&
	    check_uri(cli, r->target, target, NULL, err) != KV_OK) {
		return kv_wrap(err, "target");
	}
	if (cli_prepare_store(cli, r->source, source, err) != KV_OK) {
		return kv_wrap(err, "source");
	}
	if (compares &&
	    cli_prepare_store(cli, r->target, target, err) != KV_OK) {
		return kv_wrap(err, "target");
	}
	return KV_OK;
}

int cli_check_uris_or_file(const struct cli_args *args)
{
	const char *command = args->command->name;

	if (args->conf == NULL && args->n_args != 2) {
		return cli_complain(
		    CLI_USAGE,
		    "%s: arguments are missing: give SOURCE TARGET, or -c FILE "
		    "[ROUTE]; see kvmirror %s --help",
		    command, command);
	}
	if (args->conf != NULL && args->n_args > 1) {
		return cli_complain(CLI_USAGE,
				    "%s: with -c FILE, give at most one ROUTE",
				    command);
	}
	if (args->conf != NULL && args->route_given) {
		return cli_complain(CLI_USAGE,
				    "%s: with -c FILE, route settings must "
				    "be in the file, not in options",
				    command);
	}
	return CLI_OK;
}

int cli_route_of_args(const struct cli *cli, struct cli_args *args,
		      struct kv_err *err)
{
	struct conf_route *r = &args->route;
	bool once = (args->command->bit & (SYNC | DIFF | INSPECT)) != 0 &&
		    !args->follow;
	bool has_findings = args->dry_run || args->command->bit == INSPECT;
	int status;

	PRE(args->n_args == 2 || args->command->bit == INSPECT);
	r->is_once = once;
	status = conf_route_set(r, "name", "sync", err);
	if (status == KV_OK) {
		status = conf_route_set(r, "source", args->args[0], err);
	}
	if (status == KV_OK && args->n_args == 2) {
		status = conf_route_set(r, "target", args->args[1], err);
	}
	if (status == KV_OK) {
		status = slips_check(r, err);
	}
	if (status != KV_OK) {
		return status;
	}
	status = prepare_stores(cli, args, err);
	if (status == KV_OK) {
		warn_of_uris(cli, r, has_findings);
	}
	/* Neither expects a ledger, so neither has lost one. */
	r->has_delete |= args->is_stateless || args->command->bit != SYNC;
	return status;
}

static int state_path(const struct cli *cli, const struct cli_args *args,
		      const struct conf *conf, char **out, struct kv_err *err)
{
	*out = NULL;
	if (args->state != NULL) {
		*out = kv_strdup(args->state);
		return KV_OK;
	}
	if (conf != NULL && conf->state != NULL) {
		*out = state_path_named(args->conf, conf->state);
		return KV_OK;
	}
	if (conf != NULL) {
		return state_path_of_conf(
		    args->conf,
		    (args->command->bit & (STATUS | CONTROL | UNDELETE)) != 0,
		    out, err);
	}
	return sync_file_choose(cli, args, out, err);
}

int cli_state_path(const struct cli *cli, const struct cli_args *args,
		   const struct conf *conf, char **out, struct kv_err *err)
{
	static bool told; /* a reload may name another file, and is refused */
	int status;

	if (args->is_stateless) {
		*out = NULL;
		if (args->owned) {
			return kv_fail(
			    err, KV_BAD_ARGUMENT, "diff: %s; remove --owned",
			    args->restores
				? "a view (at=) or a snapshot has no state file"
				: "a pipe or an export has no state "
				  "file without --state");
		}
		if (args->state != NULL) {
			LOG_WARN("--state is ignored: a view (at=) has no "
				 "state file, nor has a snapshot");
		}
		return KV_OK;
	}
	status = state_path(cli, args, conf, out, err);
	if (status == KV_OK && !told &&
	    (args->command->bit & (RUN | SYNC | DIFF)) != 0) {
		told = true;
		suggest_set_files(args->conf, *out);
	}
	return status;
}

/* An option, if it was given. Its name begins with the section. */
static int take_listen(const char *option, struct conf_listen *to,
		       const char *name, const char *text, struct kv_err *err)
{
	struct kv_err inner;
	int status =
	    text == NULL ? KV_OK : conf_listen_set(to, name, text, err);

	if (status == KV_OK) {
		return KV_OK;
	}
	inner = *err;
	return kv_fail(err, status, "--%s%s", option,
		       inner.text + strcspn(inner.text, ":"));
}

int cli_listen_of(const struct cli_args *args, const struct conf *conf,
		  struct conf_listen *admin, struct conf_listen *health,
		  struct kv_err *err)
{
	const struct conf_listen none = {0};
	const struct {
		const char *option;
		struct conf_listen *to;
		const char *name;
		const char *text;
	} options[] = {
	    {"admin-socket", admin, "socket", args->admin_socket},
	    {"admin-listen", admin, "listen", args->admin_listen},
	    {"admin-token-file", admin, "token_file", args->admin_token_file},
	    {"health-listen", health, "listen", args->health_listen},
	};
	int status = KV_OK;

	conf_listen_copy(conf == NULL ? &none : &conf->admin, admin);
	conf_listen_copy(conf == NULL ? &none : &conf->health, health);
	for (size_t i = 0; i < KV_COUNT(options) && status == KV_OK; i++) {
		status = take_listen(options[i].option, options[i].to,
				     options[i].name, options[i].text, err);
	}
	if (status == KV_OK) {
		unsigned line;

		status = conf_listen_check(admin, health, &line, err);
		if (status != KV_OK && line > 0) {
			(void)kv_wrap(err, "%s:%u", args->conf, line);
		}
	}
	return status;
}

int cli_log_of(const struct cli_args *args, const struct conf *conf,
	       struct cli_log *out, struct kv_err *err)
{
	int status = KV_OK;

	*out = (struct cli_log){.level = LOG_LEVEL_INFO,
				.format = LOG_FORMAT_TEXT,
				.format_given = args->log_format != NULL};
	if (conf != NULL) {
		out->level = conf->log_level;
		out->format = conf->log_format;
		out->format_given = out->format_given || conf->log_format_given;
	}
	out->uses_sentences = args->command->bit == RUN &&
			      progress_has_terminal() &&
			      announce_replaces_log(args, conf);
	if (args->quiet && out->level != LOG_LEVEL_ERROR) {
		out->level = LOG_LEVEL_WARN;
	}
	if (args->log_level != NULL) {
		status = conf_log_level(args->log_level, &out->level, err);
	}
	if (status == KV_OK && args->log_format != NULL) {
		status = conf_log_format(args->log_format, &out->format, err);
	}
	return status;
}

void cli_log_set(const struct cli_log *log)
{
	if (log->uses_sentences) {
		topic_use_sentences(progress_say_above);
	} else {
		topic_set_log_level(log->level);
	}
	if (log->format_given) {
		log_set_format(log->format);
	}
}

int cli_apply_log(const struct cli_args *args, const struct conf *conf,
		  struct kv_err *err)
{
	struct cli_log log;
	int status = cli_log_of(args, conf, &log, err);

	if (status == KV_OK) {
		cli_log_set(&log);
	}
	return status;
}

/* cmd_status.c: `kvmirror status`: shows routes, lists of keys, or one key.
 *
 *   --state, -c, SOURCE TARGET: one state file;  no argument: all files of the
 *   default folder;  --admin: an agent, wherever it runs;  only ROUTE: the
 *   agent that runs with a file of the default folder
 *
 *   the file, its agent --> JSON objects --> --json: one object, or one a line
 *                                        --> else: text
 */
#include <curl/curl.h>
#include <errno.h>
#include <stdlib.h>

#include "agent/cli/clock.h"
#include "agent/cli/state_path.h"
#include "agent/cli/status/status_members.h"
#include "agent/report/no_route.h"
#include "agent/report/report.h"
#include "conf/suggest.h"
#include "state/state.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/shown.h"

/* ---- what the result is made of ---- */

/* What is said about the process, for --json. With several agents, or none, it
 * is null. */
static const char *const process_members[] = {
    "version", "pid", "started_ms", "state", "config", "config_error"};

void status_take_process(struct status *s, const json_t *agent)
{
	s->n_agents++;
	for (size_t i = 0; i < KV_COUNT(process_members); i++) {
		const char *name = process_members[i];
		json_t *value = json_object_get(agent, name);

		json_object_set_new(s->object, name,
				    value == NULL || s->n_agents > 1
					? json_null()
					: json_incref(value));
	}
}

void status_add_route(struct status *s, json_t *route, json_t *reverse)
{
	if (text(json_object_get(route, "overview"), "reverse") != NULL) {
		json_array_append(s->reverses, reverse);
	}
	json_array_append_new(s->routes, route);
}

void status_note_standby(struct status *s, const json_t *route)
{
	const json_t *ha = json_object_get(route, "ha");
	const char *name = json_text_of(route, "name");

	if (json_text_of(ha, "error")[0] != '\0') {
		s->code = cli_complain(
		    CLI_FAILED, "%s: this agent's copy may be out of date: %s",
		    name, json_text_of(ha, "error"));
	} else if (strcmp(json_text_of(ha, "role"), "standby") == 0) {
		(void)cli_complain(
		    CLI_OK,
		    "%s: this agent is a standby; it shows the journal of %s",
		    name, json_text_of(ha, "leader"));
	}
}

void status_note_doubt(struct status *s, const char *name, uint64_t keys)
{
	if (keys == 0 || strcmp(s->args->list, "held") != 0) {
		return;
	}
	(void)cli_complain(CLI_OK,
			   "%s: %" PRIu64
			   " %s for your decision; kvmirror diff lists %s",
			   name, keys, plural(keys, "key waits", "keys wait"),
			   plural(keys, "it", "them"));
}

bool status_lists_foreign(const struct status *s)
{
	return s->args->list != NULL && strcmp(s->args->list, "foreign") == 0;
}

void status_note_foreign_age(const json_t *route)
{
	const char *name = word(route, "name");
	const char *since = "the last full comparison";
	char when[TIME_TEXT_MAX];
	char *advice;

	if (is_phase(route, "RECONCILING")) {
		(void)cli_complain(CLI_OK,
				   "%s: this list is incomplete until the full "
				   "comparison ends",
				   name);
		return;
	}
	if (number(route, "compared_ms") != 0) {
		since = time_text(number(route, "compared_ms"), when);
	}
	if (is_phase(route, "FOLLOWING")) {
		advice = kv_asprintf(
		    "to update it, run kvmirror ctl verify %s --wait%s",
		    ROUTE_WORD(name), suggest_options());
	} else {
		advice =
		    kv_strdup("kvmirror diff shows the current extra keys");
	}
	(void)cli_complain(CLI_OK, "%s: this list is as of %s; %s", name, since,
			   advice);
	kv_free(advice);
}

/* Prints an entry or a key as JSON. Routes of different files have the same
 * name (`sync`): the file tells them apart. */
static void show_object(struct status *s, json_t *object)
{
	if (s->file != NULL) {
		json_add_text(object, "state", s->file);
	}
	out_json(&s->out, object);
}

void status_add_page(struct status *s, const json_t *page, bool named)
{
	json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(page, "entries"), i, entry)
	{
		if (s->args->json) {
			show_object(s, json_incref(entry));
			continue;
		}
		if (s->file != NULL) {
			out_text(&s->out, "%s\t", s->file);
		}
		if (named) {
			out_text(
			    &s->out, "%s\t",
			    json_string_value(json_object_get(entry, "route")));
		}
		status_print_entry(&s->out, s->args->list, entry);
		s->has_entries = true;
	}
}

/* Does the state file have anything about the key? */
static bool is_in_state(const json_t *known)
{
	const char *row = json_string_value(json_object_get(known, "ledger"));

	return row == NULL || strcmp(row, "none") != 0 ||
	       json_is_string(json_object_get(known, "quarantine")) ||
	       json_flag_of(known, "foreign") || json_flag_of(known, "held") ||
	       json_object_get(known, "deleted") != NULL;
}

static bool has_deletes(const json_t *known)
{
	return json_array_size(json_object_get(known, "deletes")) > 0 ||
	       json_flag_of(known, "held_below");
}

static bool is_known(const json_t *known)
{
	return is_in_state(known) || has_deletes(known);
}

/* Shows the answer of --key. Takes over `known`. */
static void add_key(struct status *s, json_t *known)
{
	if (s->args->json) {
		show_object(s, known);
		return;
	}
	if (is_in_state(known) || !has_deletes(known)) {
		status_print_key(&s->out, known);
	}
	status_print_deletes(s, known);
	if (s->file != NULL) {
		out_text(&s->out, "  state: %s\n", s->file);
	}
	json_decref(known);
}

int status_show_key(struct status *s,
		    int (*read)(void *ctx, struct slice key, json_t **known),
		    void *ctx)
{
	const char *typed = s->args->key;
	json_t *known = NULL, *other = NULL;
	int n = 0, status = read(ctx, slice_str(typed), &known);
	char *key = NULL;

	if (status == KV_OK && !is_known(known) && strchr(typed, '%') != NULL) {
		key = curl_easy_unescape(NULL, typed, 0, &n);
		status = key == NULL
			     ? kv_fail(&s->err, KV_NO_MEMORY, "out of memory")
			     : read(ctx, slice_of(key, (size_t)n), &other);
	}
	if (status == KV_OK) {
		bool decoded = other != NULL && is_known(other);

		add_key(s, json_incref(decoded ? other : known));
	}
	curl_free(key);
	json_decref(known);
	json_decref(other);
	return status;
}

/* ---- files ---- */

/* Shows all state files of the default folder. After an error in one of them,
 * the next one follows. */
static int show_folder(struct status *s)
{
	struct state_files files;
	int status = state_files_list(&files, &s->err);

	if (files.errnum != 0 && files.errnum != ENOENT) {
		status = kv_fail(&s->err, KV_DENIED, "%s: cannot be read: %s",
				 files.folder, strerror(files.errnum));
	}
	for (size_t i = 0; i < files.n; i++) {
		s->file = files.n > 1 ? files.paths[i] : NULL;
		suggest_set(&(struct suggest_agent){.state = files.paths[i]});
		if (status_show_file(s, files.paths[i]) != KV_OK) {
			s->code = cli_error(&s->err);
			kv_err_clear(&s->err);
		}
	}
	s->file = NULL;
	if (status == KV_OK && files.n == 0 && !s->args->json) {
		out_text(&s->out,
			 "no state files in %s\n"
			 "If the state file is elsewhere, add -c FILE or "
			 "--state FILE.\n",
			 files.folder);
	}
	state_files_free(&files);
	return status;
}

static bool names_agent(const struct cli_args *a)
{
	return a->conf != NULL || a->state != NULL || a->admin != NULL;
}

static int show(struct status *s)
{
	char *path;
	int status;

	if (s->args->admin != NULL) {
		return status_show_remote(s);
	}
	if (s->conf == NULL && s->args->state == NULL && s->args->n_args == 0) {
		return show_folder(s);
	}
	if (s->only != NULL && !names_agent(s->args)) {
		status = admin_find_state(s->cli, s->args, &path, &s->err);
	} else {
		status =
		    cli_state_path(s->cli, s->args, s->conf, &path, &s->err);
	}
	if (status == KV_OK) {
		if (s->args->conf == NULL) {
			suggest_set(&(struct suggest_agent){.state = path});
		}
		json_add_text(s->object, "state", path);
		status = status_show_file(s, path);
	}
	kv_free(path);
	return status;
}

/* ---- the command ---- */

static bool looks_like_uri(const char *argument)
{
	return strchr(argument, ':') != NULL;
}

static int check_args(struct status *s)
{
	struct cli_args *a = s->args;
	struct kv_err *err = &s->err;
	char shown[SHOWN_MAX];

	if (a->admin != NULL &&
	    (a->conf != NULL || a->state != NULL || a->n_args > 1)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "status: give --admin URL [ROUTE], or name a "
			       "state file, not both");
	}
	if (a->list != NULL && !report_has_list(a->list)) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "status: --list %s, expected conflicts, "
		    "quarantine, foreign, held, differences or replaced",
		    shown_word(a->list, shown));
	}
	if (a->list != NULL && a->key != NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "status: give --list or --key, not both");
	}
	if (a->key != NULL && a->key[0] != '/' && strcmp(a->key, ".") != 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "status: --key %s: a key begins with '/' and is "
			       "relative to the store's prefix",
			       shown_word(a->key, shown));
	}
	if (a->n_args == 2 && a->conf != NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "status: give -c FILE [ROUTE] or SOURCE TARGET, "
			       "not both");
	}
	if (a->n_args == 1) {
		s->only = a->args[0];
	}
	if (a->n_args == 1 && !names_agent(a) && looks_like_uri(s->only)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "status: give SOURCE and TARGET, or a ROUTE");
	}
	return KV_OK;
}

/* May the configuration have that route? The state file tells whether a route
 * NAME-back runs, see status_file.c. */
static bool may_be_configured(const struct conf *conf, const char *name)
{
	size_t n = strlen(name);

	return conf_find_route(conf, name) != NULL ||
	       (n > 5 && strcmp(name + n - 5, "-back") == 0);
}

int status_no_route(struct status *s)
{
	return no_route_in_conf(s->conf, s->only, &s->err);
}

/* The configuration file is wrong. If an agent still runs with the older one,
 * prints the error and shows the state file as --state would: whoever has
 * spoiled the file wants to see what that has done. */
static int load_failed(struct status *s)
{
	struct kv_err err = {0};
	bool in_use = false;

	if (s->err.status != KV_BAD_ARGUMENT || s->args->state != NULL ||
	    admin_state_of_conf(s->cli, s->args, &s->state, &err) != KV_OK ||
	    state_is_in_use(s->state, &in_use, &err) != KV_OK || !in_use) {
		return s->err.status;
	}
	s->code = cli_error(&s->err);
	kv_err_clear(&s->err);
	s->args->state = s->state;
	return KV_OK;
}

/* `status` opens no store, so it does not need the variables that only the
 * agent may have, whether in ${NAME} or in env:NAME. */
static bool load_without_variables(struct status *s)
{
	if (!kv_err_has(&s->err, KV_TAG_VARIABLE) ||
	    conf_load_lenient(s->args->conf, &s->conf, NULL) != KV_OK) {
		return false;
	}
	kv_err_clear(&s->err);
	return true;
}

static int prepare(struct status *s)
{
	int status = check_args(s);

	if (status == KV_OK && s->args->conf != NULL &&
	    cli_load_conf(s->cli, s->args->conf, &s->conf, &s->err) != KV_OK &&
	    !load_without_variables(s)) {
		status = load_failed(s);
	}
	if (status == KV_OK && s->conf != NULL && s->only != NULL &&
	    !may_be_configured(s->conf, s->only)) {
		status = status_no_route(s);
	}
	return status;
}

static void make_object(struct status *s)
{
	s->reverses = json_array();
	s->object = json_object();
	s->routes = json_add_array(s->object, "routes");
	for (size_t i = 0; i < KV_COUNT(process_members); i++) {
		json_add_text(s->object, process_members[i], NULL);
	}
	json_add_uint(s->object, "now_ms", cli_wall_ms());
}

static void finish_text(struct status *s)
{
	status_print_screen(&s->out, s->object, s->reverses, s->args->verbose);
	print_line(&s->out, "",
		   "the agent is still using its previous configuration",
		   s->object, "config_error");
}

/* The status refers to the list of saved values, not to the command. */
static void finish_list(struct status *s)
{
	if (s->out.terminal && s->has_entries &&
	    strcmp(s->args->list, "replaced") == 0) {
		out_text(&s->out,
			 "To see the command that brings values back, use "
			 "--verbose instead of --list replaced. A rehearsal's "
			 "values have none.\n");
	}
}

int cmd_status(const struct cli *cli, struct cli_args *args)
{
	struct status s = {.cli = cli, .args = args};
	int code;

	out_init(&s.out);
	make_object(&s);
	if (prepare(&s) != KV_OK || show(&s) != KV_OK) {
		code = cli_error(&s.err);
	} else if (status_is_plain(&s) && args->json) {
		out_json(&s.out, json_incref(s.object));
		code = s.code;
	} else {
		if (status_is_plain(&s)) {
			finish_text(&s);
		} else {
			finish_list(&s);
		}
		code = s.code;
	}
	json_decref(s.object);
	json_decref(s.reverses);
	key_table_clear(&s.shown_deletes);
	conf_free(s.conf);
	kv_free(s.state);
	return out_finish(&s.out, code);
}

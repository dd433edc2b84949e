/* failover_show.c: the result of a failover, a rejoin or --forget as text. */
#include <inttypes.h>

#include "agent/cli/switch/failover.h"
#include "store/base/text/shown.h"
#include "store/base/text/time_text.h"

/* Prints `lead`, and up to `most` keys of the list. */
static void print_keys(struct out *o, const json_t *list, const char *lead,
		       size_t most)
{
	const json_t *entry;
	struct arena arena;
	size_t i;

	arena_init(&arena);
	json_array_foreach(json_object_get(list, "keys"), i, entry)
	{
		if (i < most) {
			out_text(o, "%s", i == 0 ? lead : ", ");
			out_key(o, json_get_key(entry, "key", &arena));
		}
	}
	arena_free(&arena);
}

void failover_print_keys(struct out *o, const json_t *list)
{
	print_keys(o, list, ", such as ", 3);
}

void failover_print_old_only(struct out *o, const json_t *c, const char *lead)
{
	const json_t *list = json_object_get(c, "old_only");
	uint64_t n = json_number_of(list, "count");

	if (json_is_null(list)) {
		out_text(o,
			 "%sit is unknown which keys only the source has; any "
			 "that were deleted at the target become live again\n",
			 lead);
	} else if (n > 0) {
		out_text(o,
			 "%s%" PRIu64 " %s, even if %s deleted at the target",
			 lead, n,
			 plural(n, "key that only the source has becomes live",
				"keys that only the source has become live"),
			 plural(n, "it was", "they were"));
		print_keys(o, list, n > CUTOVER_LISTED ? ", such as " : ": ",
			   CUTOVER_LISTED);
		out_text(o, "\n");
	}
}

void failover_print_unmarked(struct out *o, const struct cli_args *args,
			     const json_t *c)
{
	const char *why = json_text_of(c, "unmarked");

	if (why[0] != '\0' && strcmp(json_text_of(c, "result"), "done") == 0) {
		out_text(o, "%s, so only the state file knows of this switch",
			 why);
		if (!args->back) {
			out_text(o,
				 ": add `cut: yes` to route %s in the "
				 "configuration, so that it never writes even "
				 "if that file is lost",
				 json_text_of(c, "route"));
		}
		out_text(o, "\n");
	}
}

/* Prints "WHAT: 2 keys, such as /a, /b" unless the list is empty. */
static void print_list(struct out *o, const json_t *c, const char *name,
		       const char *what)
{
	const json_t *list = json_object_get(c, name);
	uint64_t n = json_number_of(list, "count");

	if (n > 0) {
		out_text(o, "%s: %" PRIu64 " %s", what, n,
			 plural(n, "key", "keys"));
		failover_print_keys(o, list);
		out_text(o, "\n");
	}
}

static uint64_t count_of(const json_t *c, const char *list)
{
	return json_number_of(json_object_get(c, list), "count");
}

static bool is_counted(const json_t *c)
{
	return json_is_integer(json_object_get(c, "found_keys"));
}

static const char *why_unknown(const json_t *c)
{
	if (json_text_of(c, "read_error")[0] != '\0') {
		return "it cannot be read";
	}
	if (!json_is_true(json_object_get(c, "state_known"))) {
		return "no state file knows the route";
	}
	if (count_of(c, "changed") > 0) {
		return "it was restored, or another client has written to it";
	}
	if (json_is_true(json_object_get(c, "source_went_back"))) {
		return "the old store was wiped or rolled back";
	}
	if (is_counted(c) && json_number_of(c, "found_keys") == 0) {
		return "it is empty";
	}
	return "the first copy has not finished, or the journal has a gap";
}

/* What was found at the new primary. */
static void print_count(struct out *o, const json_t *c)
{
	uint64_t found = json_number_of(c, "found_keys");

	if (is_counted(c)) {
		out_text(o, "it has %" PRIu64 " %s\n", found,
			 plural(found, "key", "keys"));
	}
	print_list(o, c, "missing", "copied to it, but missing");
	print_list(o, c, "changed", "copied to it, but with another value now");
	print_list(o, c, "left_alone",
		   "left alone since a cutover or a conflict, so missing or "
		   "out of date");
	if (json_text_of(c, "write_error")[0] != '\0') {
		out_text(o,
			 "warning: it refuses kvmirror's writes, and may "
			 "refuse those of the applications: %s\n",
			 json_text_of(c, "write_error"));
	}
}

static void print_facts(struct out *o, const json_t *c)
{
	uint64_t index = json_number_of(c, "complete_index");
	uint64_t complete_ms = json_number_of(c, "complete_ms");
	char when[TIME_TEXT_MAX] = "an unknown time";

	if (complete_ms != 0) {
		(void)time_text(complete_ms, when);
	}
	if (index != 0) {
		out_text(o,
			 "%s is complete up to index %" PRIu64
			 " of the old store, as of %s\n",
			 json_text_of(c, "primary"), index, when);
	} else if (count_of(c, "missing") > 0) {
		out_text(o, "%s is incomplete\n", json_text_of(c, "primary"));
	} else {
		out_text(o, "it is unknown how complete %s is: %s\n",
			 json_text_of(c, "primary"), why_unknown(c));
	}
	print_count(o, c);
	if (json_text_of(c, "stray_servers")[0] != '\0') {
		out_text(o,
			 "warning: %s; applications that reach a stray server "
			 "lose what they write\n",
			 json_text_of(c, "stray_servers"));
	}
	failover_print_old_only(o, c, "warning: ");
	print_list(o, c, "held", "held deletes, which a failover drops");
	print_list(o, c, "quarantined",
		   "quarantined, so missing or out of date");
	print_list(o, c, "expiring",
		   "on kvmirror's own lease, and will expire");
}

/* What a rejoin has done to the old store, or would do. */
static void print_rejoin(struct out *o, const json_t *c, bool done)
{
	const char *file = json_text_of(c, "saved_file");
	uint64_t saved = json_number_of(c, "saved_keys");

	if (!done) {
		print_list(o, c, "overwritten",
			   "to be saved and overwritten at the old store");
		print_list(o, c, "deleted",
			   "to be saved and deleted at the old store");
	}
	if (file[0] != '\0') {
		out_text(o, "saved %" PRIu64 " %s of the old store in %s\n",
			 saved, plural(saved, "key", "keys"), file);
	}
	print_list(
	    o, c, "clients",
	    "left alone, because they belong to other clients' sessions");
}

static bool has_text(const json_t *c, const char *name, const char *text)
{
	return strcmp(json_text_of(c, name), text) == 0;
}

/* What the route does to its target after --forget. */
static void print_forget(struct out *o, const json_t *c)
{
	bool overwrites =
	    has_text(c, "conflict", conf_conflict_name(CONF_SOURCE_WINS));
	bool deletes =
	    !has_text(c, "delete", conf_delete_name(CONF_DELETE_NEVER));
	const char *files = json_text_of(c, "saved_files");

	if (count_of(c, "overwritten") == 0) {
		out_text(o, "no value at the target will be overwritten\n");
	}
	print_list(o, c, "overwritten",
		   overwrites ? "to be overwritten at the target"
			      : "different at the target, and subject to the "
				"route's conflict policy");
	if (has_text(c, "delete", conf_delete_name(CONF_DELETE_ALL))) {
		print_list(o, c, "deleted", "to be deleted at the target");
	} else if (deletes) {
		print_list(o, c, "deleted",
			   "only at the target, and to be deleted if the route "
			   "has written them");
	}
	if (count_of(c, "overwritten") == 0 &&
	    (!deletes || count_of(c, "deleted") == 0)) {
		return;
	}
	if (files[0] == '\0') {
		out_text(o, "warning: these values are not saved, because "
			    "keep_replaced is off\n");
	} else {
		out_text(o,
			 "what applications have written there is saved first, "
			 "in %s\n",
			 files);
	}
}

static void print_findings(struct out *o, const json_t *c)
{
	const json_t *finding;
	size_t i;

	json_array_foreach(json_object_get(c, "findings"), i, finding)
	{
		out_text(o, "warning: %s\n", json_text_of(finding, "text"));
	}
}

static int exit_code_of(const json_t *c)
{
	if (has_text(c, "result", "done") || has_text(c, "result", "looked")) {
		return CLI_OK;
	}
	return has_text(c, "result", "aborted") ? CLI_DIFFERENT : CLI_FAILED;
}

static int complain(const struct cli_args *args, const json_t *c, int code)
{
	const char *kind = json_text_of(c, "kind");
	const char *reason = json_text_of(c, "reason");
	const char *verb = code == CLI_DIFFERENT ? "refused" : "failed";

	if (json_is_true(json_object_get(c, "outcome_unknown"))) {
		return cli_complain(
		    code,
		    "the result of the %s is unknown: %s; the primary mark may "
		    "still arrive, so repeat the command",
		    kind, reason);
	}
	if (args->is_precheck) {
		return cli_complain(code, "%s %s: route %s: %s", kind, verb,
				    json_text_of(c, "route"), reason);
	}
	return cli_complain(code, "%s %s: %s", kind, verb, reason);
}

int failover_show(struct out *o, const struct cli_args *args, json_t *c)
{
	const char *reason = json_text_of(c, "reason");
	int code = exit_code_of(c);
	bool done = has_text(c, "result", "done");
	bool fails_over = has_text(c, "kind", "failover");
	bool has_facts = (code == CLI_OK && reason[0] == '\0') ||
			 is_counted(c) ||
			 json_is_true(json_object_get(c, "state_known"));

	if (args->is_precheck && code == CLI_OK) {
		return code;
	}
	if (args->json) {
		out_json(o, json_incref(c));
		return code;
	}
	if (fails_over && has_facts) {
		print_facts(o, c);
		print_findings(o, c);
	}
	if (has_text(c, "kind", "rejoin")) {
		print_rejoin(o, c, done);
	}
	if (code != CLI_OK) {
		out_flush(o);
		return complain(args, c, code);
	}
	if (args->forget && json_object_get(c, "overwritten") != NULL) {
		print_forget(o, c);
	}
	if (reason[0] != '\0') {
		out_text(o, "%s\n", reason);
	} else if (done && fails_over) {
		out_text(o, "failed over: %s is primary, and route %s is cut\n",
			 json_text_of(c, "primary"), json_text_of(c, "route"));
	} else if (done) {
		out_text(
		    o, "%s\n",
		    args->forget
			? "forgotten: neither store is marked as primary"
			: "rejoined: the old store is a mirror of the primary");
	} else if (json_text_of(c, "unmarked")[0] != '\0') {
		out_text(o,
			 "%s, so only a running agent's state file would know "
			 "of the switch; grant access, set meta_prefix, or add "
			 "`cut: yes` afterwards\n",
			 json_text_of(c, "unmarked"));
	}
	out_text(o, "%s\n", json_text_of(c, "next"));
	failover_print_unmarked(o, args, c);
	return code;
}

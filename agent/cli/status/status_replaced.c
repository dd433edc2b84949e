/* status_replaced.c: the lines of a status about saved values. */
#include "agent/cli/status/status_int.h"
#include "agent/cli/status/status_members.h"
#include "agent/cli/summary.h"
#include "agent/report/replaced.h"
#include "agent/rules/advice/store_label.h"
#include "conf/suggest.h"
#include "state/saved_files.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/time_text.h"

#define RECENT_MS ((uint64_t)3600 * 1000) /* as long as its alert fires */
#define DAY_MS (24 * RECENT_MS)

static bool has_agent(const json_t *route)
{
	return !is_phase(route, "STOPPED") && !is_phase(route, "UNCONFIGURED");
}

uint64_t status_saved_values(const json_t *route)
{
	const json_t *replaced = json_object_get(route, "replaced");
	const json_t *files = json_object_get(replaced, "bring_back");
	bool has_more = number(replaced, "files") > json_array_size(files);

	if (text(replaced, "file") == NULL) {
		return 0;
	}
	if (has_more && !json_is_object(json_object_get(route, "ha"))) {
		return number(replaced, "values");
	}
	if (json_array_size(files) == 0) { /* the last file is a rehearsal's */
		return number(replaced, "file_values");
	}
	return report_count_values(files);
}

const char *status_saved_time(const json_t *file, const char *member,
			      char *when)
{
	(void)time_text(number(file, member), when);
	if (json_flag_of(file, "routine")) {
		when[strcspn(when, "T")] = '\0';
	}
	return when;
}

/* After two losses, the newest value of a key may be an application's default.
 */
static void warn_of_earlier(struct out *o, const json_t *file)
{
	if (text(file, "show_earlier") == NULL) {
		return;
	}
	out_text(o, "  some keys were saved more than once, and the command "
		    "brings back only their newest value\n");
	print_line(o, "  ",
		   "to see the earlier values (\"Earlier values\" in "
		   "reference/replaced-values.md brings them back)",
		   file, "show_earlier");
}

/* Is the command for the target shown beside that for the source? */
static bool shows_both_commands(const json_t *route)
{
	const json_t *replaced = json_object_get(route, "replaced");

	return strcmp(word(replaced, "overwrites"), "source") == 0 &&
	       !has_agent(route);
}

static void print_file(struct out *o, const json_t *route, const json_t *file)
{
	const char *store =
	    word(json_object_get(route, "replaced"), "overwrites");
	char values[SUMMARY_MAX], when[TIME_TEXT_MAX], label[2 * SUMMARY_MAX];

	(void)snprintf(label, sizeof label,
		       "if you need the %s of %s back (overwrites the %s)",
		       summary_count(values, sizeof values,
				     number(file, "file_values"), "value",
				     "values"),
		       status_saved_time(file, "file_ms", when), store);
	print_line(o, "  ", label, file, "command");
	if (shows_both_commands(route)) {
		print_line(o, "  ",
			   "or, if the route will not run again (overwrites "
			   "the target)",
			   file, "restore");
	}
	warn_of_earlier(o, file);
}

static void print_pause(struct out *o, const json_t *route)
{
	out_text(o, "  the route replaces them again until you have edited "
		    "the source's files\n");
	if (has_agent(route) && !is_phase(route, "PAUSED")) {
		out_text(o,
			 "  if you need them back sooner, first run: kvmirror "
			 "ctl pause %s%s\n",
			 LONG_ROUTE_WORD(word(route, "name")),
			 suggest_options());
	}
}

/* A test's value can stay at the target for any time before it is replaced. */
static void warn_of_rehearsal(struct out *o, const json_t *route)
{
	uint64_t ms =
	    number(json_object_get(route, "replaced"), "forgotten_ms");
	char when[TIME_TEXT_MAX];

	if (ms != 0 && status_saved_values(route) > 0) {
		out_text(o,
			 "  saved values may be from the rehearsal that ended "
			 "at %s; check them before you bring any back\n",
			 time_text(ms, when));
	}
}

static void warn_of_not_saved(struct out *o, const json_t *route)
{
	const json_t *not_saved = json_object_get(route, "not_saved");
	uint64_t skipped = number(not_saved, "skipped");
	uint64_t overwritten = number(not_saved, "overwritten");
	char values[SUMMARY_MAX], when[TIME_TEXT_MAX];

	if (skipped + overwritten == 0) {
		return;
	}
	out_text(o,
		 "  `undelete` lacks these values (the last at %s; see the "
		 "log):\n",
		 time_text(number(not_saved, "last_ms"), when));
	if (skipped > 0) {
		out_text(o, "    %s that could not be saved\n",
			 summary_count(values, sizeof values, skipped, "value",
				       "values"));
	}
	if (overwritten > 0) {
		out_text(o, "    %s that made room for newer ones\n",
			 summary_count(values, sizeof values, overwritten,
				       "old value", "old values"));
	}
}

static void print_commands(struct out *o, const json_t *route)
{
	const json_t *replaced = json_object_get(route, "replaced");
	const json_t *files = json_object_get(replaced, "bring_back");
	size_t n = json_array_size(files);
	char more[SUMMARY_MAX];

	warn_of_not_saved(o, route);
	warn_of_rehearsal(o, route);
	if (n > 0 && json_flag_of(replaced, "needs_pause")) {
		print_pause(o, route);
	}
	for (size_t i = 0; i < n; i++) {
		print_file(o, route, json_array_get(files, i));
	}
	if (number(replaced, "files") > n) {
		out_text(o,
			 "  to see the keys of %s: kvmirror status %s --list "
			 "replaced%s\n",
			 summary_count(
			     more, sizeof more, number(replaced, "files") - n,
			     n > 0 ? "more saved file" : "saved file",
			     n > 0 ? "more saved files" : "saved files"),
			 LONG_ROUTE_WORD(word(route, "name")),
			 suggest_options());
	}
}

static void print_elsewhere(struct out *o, const json_t *route)
{
	uint64_t all = number(json_object_get(route, "replaced"), "values");

	if (status_saved_values(route) < all &&
	    json_is_object(json_object_get(route, "ha"))) {
		out_text(o, "  other agents may have files of replaced values; "
			    "run status there\n");
	}
}

static void print_before_switch(struct out *o, const json_t *route)
{
	if (text(route, "replaced_command") == NULL) {
		return;
	}
	out_text(o,
		 "  to see the values saved before the switch, and their FILE: "
		 "kvmirror status %s --list replaced%s\n",
		 LONG_ROUTE_WORD(word(route, "name")), suggest_options());
	print_line(o, "  ",
		   "if you need them back, and they are not a rehearsal's "
		   "(overwrites the primary)",
		   route, "replaced_command");
}

void status_print_replaced(struct out *o, const json_t *route)
{
	print_commands(o, route);
	print_before_switch(o, route);
	print_elsewhere(o, route);
}

static void print_each(struct out *o, const json_t *files, const char *options)
{
	for (size_t i = 0; i < json_array_size(files); i++) {
		out_text(o, "      %s%s\n",
			 word(json_array_get(files, i), "command"), options);
	}
}

static void print_way_back(struct out *o, const json_t *route,
			   const json_t *files)
{
	char *source =
	    store_label(word(route, "source"), word(route, "target"));
	char values[SUMMARY_MAX];

	out_text(o, "  If %s lost data, bring back the %s (overwrites %s):\n",
		 source,
		 summary_count(values, sizeof values,
			       report_count_values(files), "replaced value",
			       "replaced values"),
		 source);
	print_each(o, files, " --dry-run");
	out_text(o, "      # Add --exclude for keys that applications have "
		    "changed since.\n");
	print_each(o, files, "");
	for (size_t i = 0; i < json_array_size(files); i++) {
		warn_of_earlier(o, json_array_get(files, i));
	}
	out_text(o,
		 "  This is shown for an hour, even if the values are back.\n");
	kv_free(source);
}

/* Then the new primary may lack the saved values. */
static bool has_failed_over_after_loss(const json_t *route)
{
	uint64_t saved_ms =
	    number(json_object_get(route, "replaced"), "file_ms");
	uint64_t switched_ms =
	    number(json_object_get(route, "primary"), "since_ms");

	return awaits_rejoin(route) && saved_ms + DAY_MS > switched_ms;
}

void status_print_rollback(struct out *o, const json_t *route)
{
	const json_t *replaced = json_object_get(route, "replaced");
	uint64_t ms = number(replaced, "rollback_ms");
	json_t *files;

	if (has_failed_over_after_loss(route)) {
		print_commands(o, route);
		return;
	}
	if (ms == 0 || number(route, "updated_ms") >= ms + RECENT_MS) {
		return;
	}
	if (json_flag_of(route, "holds_rollback")) {
		return; /* a person has chosen to discard these values */
	}
	if (number(route, "hold_saved") > 0 && has_agent(route)) {
		return; /* the ways out bring them back */
	}
	files = report_files_of_loss(replaced);
	if (json_array_size(files) > 0 &&
	    strcmp(word(replaced, "overwrites"), "source") == 0) {
		if (ms <= number(replaced, "forgotten_ms") +
			      SAVED_FILE_REHEARSAL_MS) {
			warn_of_rehearsal(o, route);
		}
		warn_of_not_saved(o, route);
		print_line(o, "  ", "warning", json_array_get(files, 0),
			   "warning");
		print_way_back(o, route, files);
	} else {
		print_commands(o, route);
	}
	print_elsewhere(o, route);
	json_decref(files);
}

/* replaced_out.c: says on standard error how many values a `sync` or a repair
 * has saved, and how to bring them back. */
#include "agent/cli/copy/replaced_out.h"

#include <inttypes.h>
#include <stdio.h>

#include "agent/cli/cli.h"
#include "agent/cli/summary.h"
#include "agent/report/json.h"
#include "store/base/text/shown.h"

#define PART_MAX 128

static void print_commands(const json_t *files, const char *member)
{
	for (size_t i = 0; i < json_array_size(files); i++) {
		(void)fprintf(stderr, "  %s\n",
			      json_text_of(json_array_get(files, i), member));
	}
}

/* Warns if the files do not have exactly the `n` values of this run. A value
 * that was lost twice counts twice in `n`, but is saved once. */
static void print_extent(const char *command, const json_t *replaced,
			 uint64_t n)
{
	const json_t *files = json_object_get(replaced, "bring_back");
	bool has_more =
	    json_number_of(replaced, "files") > json_array_size(files);
	uint64_t shown = 0;

	for (size_t i = 0; i < json_array_size(files); i++) {
		shown +=
		    json_number_of(json_array_get(files, i), "file_values");
	}
	if (shown < n && has_more) {
		(void)cli_complain(CLI_OK,
				   "%s: the saved values are in several files; "
				   "`status --list replaced` names those that "
				   "are not shown here",
				   command);
	} else if (shown > n) {
		(void)cli_complain(
		    CLI_OK,
		    "%s: the saved values include %" PRIu64
		    " from earlier runs, which would come back too",
		    command, shown - n);
	}
}

static void warn_of_earlier(const char *command, const json_t *files)
{
	for (size_t i = 0; i < json_array_size(files); i++) {
		const char *show =
		    json_text_of(json_array_get(files, i), "show_earlier");

		if (show[0] != '\0') {
			(void)cli_complain(
			    CLI_OK,
			    "%s: some keys were saved more than once, and only "
			    "their newest value would come back. To see the "
			    "earlier values:",
			    command);
			(void)fprintf(stderr, "  %s\n", show);
		}
	}
}

static void say_what_happened(uint64_t n, uint64_t deleted, bool has_refusals,
			      char buf[PART_MAX])
{
	char count[PART_MAX / 2];

	if (has_refusals) {
		(void)snprintf(
		    buf, PART_MAX,
		    "%s of the target %s saved, but not every write succeeded",
		    summary_count(count, sizeof count, n, "value", "values"),
		    plural(n, "was", "were"));
		return;
	}
	if (deleted == n) {
		(void)snprintf(
		    buf, PART_MAX, "Deleted %s",
		    summary_count(count, sizeof count, n, "key", "keys"));
		return;
	}
	(void)snprintf(buf, PART_MAX, "%s of the target %s saved and %s",
		       summary_count(count, sizeof count, n, "value", "values"),
		       plural(n, "was", "were"),
		       deleted > 0 ? "then overwritten or deleted"
				   : "replaced");
}

void replaced_out(const char *command, const json_t *replaced, uint64_t deleted,
		  bool has_refusals)
{
	const json_t *files = json_object_get(replaced, "bring_back");
	uint64_t n = json_number_of(replaced, "values");
	char what[PART_MAX];

	if (json_text_of(replaced, "file")[0] == '\0') {
		return;
	}
	say_what_happened(n, deleted, has_refusals, what);
	if (json_array_size(files) == 0) { /* they are a rehearsal's */
		(void)cli_complain(CLI_OK, "%s: %s; see %s", command, what,
				   json_text_of(replaced, "file"));
		return;
	}
	print_extent(command, replaced, n);
	warn_of_earlier(command, files);
	if (strcmp(json_text_of(replaced, "overwrites"), "source") == 0) {
		(void)cli_complain(CLI_OK,
				   "%s: %s. If the source should have %s too "
				   "(overwrites the source):",
				   command, what, plural(n, "it", "them"));
		print_commands(files, "command");
		(void)cli_complain(CLI_OK,
				   "%s: To undo until the route runs again "
				   "(overwrites the target):",
				   command);
	} else {
		bool runs_again = json_flag_of(replaced, "needs_pause");

		(void)cli_complain(
		    CLI_OK,
		    "%s: %s. To undo%s (overwrites the target):", command, what,
		    runs_again ? " until the route runs again" : "");
	}
	print_commands(files, "restore");
}

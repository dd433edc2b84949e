/* result_text.c: the parts that the texts of all switches share. */
#include "agent/cli/switch/result_text.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>

#include "agent/cutover/cutover.h"
#include "store/base/text/shown.h"

/* ---- members ---- */

bool result_has(const json_t *c, const char *member, const char *text)
{
	return strcmp(json_text_of(c, member), text) == 0;
}

uint64_t result_count(const json_t *c, const char *list)
{
	return json_number_of(json_object_get(c, list), "count");
}

const char *result_new_store(const json_t *c)
{
	return json_text_of(c, "primary_name");
}

const char *result_old_store(const json_t *c)
{
	return json_text_of(c, "other_name");
}

const json_t *result_finding(const json_t *c, const char *kind)
{
	const json_t *finding;
	size_t i;

	json_array_foreach(json_object_get(c, "findings"), i, finding)
	{
		if (result_has(finding, "kind", kind)) {
			return finding;
		}
	}
	return NULL;
}

/* ---- lines ---- */

void result_print_sentence(struct out *o, const char *lead, const char *text)
{
	if (text[0] != '\0') {
		out_text(o, "%s%c%s\n", lead, toupper((unsigned char)text[0]),
			 text + 1);
	}
}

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

void result_print_keys(struct out *o, const json_t *list)
{
	print_keys(o, list, ", such as ", 3);
}

void result_print_list(struct out *o, const json_t *c, const char *list,
		       const char *what, ...)
{
	uint64_t n = result_count(c, list);
	char label[KV_ERR_TEXT_MAX];
	va_list args;

	if (n == 0) {
		return;
	}
	va_start(args, what);
	(void)vsnprintf(label, sizeof label, what, args);
	va_end(args);
	out_text(o, "%s: %" PRIu64 " %s", label, n, plural(n, "key", "keys"));
	result_print_keys(o, json_object_get(c, list));
	out_text(o, "\n");
}

void result_print_old_only(struct out *o, const json_t *c, const char *lead)
{
	const json_t *list = json_object_get(c, "old_only");
	uint64_t n = json_number_of(list, "count");

	if (json_is_null(list)) {
		out_text(o,
			 "%sit is unknown which keys only %s has; any that "
			 "were deleted at %s become live again\n",
			 lead, result_new_store(c), result_old_store(c));
	} else if (n > 0) {
		out_text(o,
			 "%s%" PRIu64 " %s that only %s has %s deleted at %s",
			 lead, n, plural(n, "key", "keys"), result_new_store(c),
			 plural(n, "becomes live, even if it was",
				"become live, even if they were"),
			 result_old_store(c));
		print_keys(o, list, n > CUTOVER_LISTED ? ", such as " : ": ",
			   CUTOVER_LISTED);
		out_text(o, "\n");
	}
}

void result_print_unmarked(struct out *o, const struct cli_args *args,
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

static const char *text_of(const struct cli_args *args, const json_t *finding)
{
	if (args->verbose || result_has(finding, "brief", "")) {
		return json_text_of(finding, "text");
	}
	return json_text_of(finding, "brief");
}

void result_print_restart(struct out *o, const struct cli_args *args,
			  const json_t *c, const char *lead)
{
	result_print_sentence(o, lead,
			      text_of(args, result_finding(c, "revision")));
}

/* By result_print_restart, or among the ways out. */
static bool is_shown_later(const json_t *c, const json_t *finding)
{
	if (result_has(finding, "kind", "no_rejoin")) {
		return result_has(c, "result", "done");
	}
	return result_has(finding, "kind", "revision");
}

void result_print_findings(struct out *o, const struct cli_args *args,
			   const json_t *c)
{
	const json_t *finding;
	size_t i;

	json_array_foreach(json_object_get(c, "findings"), i, finding)
	{
		if (result_has(finding, "level", "blocking")) {
			out_text(o, "  Blocking: %s\n", text_of(args, finding));
		} else if (result_has(finding, "level", "accepted")) {
			out_text(o, "  Accepted: %s\n", text_of(args, finding));
		} else if (!is_shown_later(c, finding)) {
			result_print_sentence(o, "  ", text_of(args, finding));
		}
	}
}

bool result_report_open_error(struct out *o, const json_t *c)
{
	if (result_has(c, "open_error", "")) {
		return false;
	}
	out_flush(o);
	(void)cli_complain(CLI_FAILED,
			   "route %s has switched, but nothing is mirrored "
			   "until this is corrected: %s",
			   json_text_of(c, "route"),
			   json_text_of(c, "open_error"));
	return true;
}

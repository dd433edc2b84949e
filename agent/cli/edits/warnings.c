/* warnings.c: words and collects the warnings about an edit of a route. */
#include "agent/cli/edits/warnings.h"

#include "conf/suggest.h"
#include "store/base/files/path.h"
#include "store/base/text/shell_word.h"

json_t *warnings_add(json_t *warnings, const char *route, const char *text)
{
	json_t *warning = json_object();

	json_add_text(warning, "route", route);
	json_add_text(warning, "text", text);
	(void)json_array_append_new(warnings, warning);
	return warning;
}

static bool has_ledger_warning(const json_t *warnings, const char *route)
{
	for (size_t i = 0; i < json_array_size(warnings); i++) {
		const json_t *warning = json_array_get(warnings, i);

		if (json_object_get(warning, "command") != NULL &&
		    strcmp(json_text_of(warning, "route"), route) == 0) {
			return true;
		}
	}
	return false;
}

void warnings_add_ledger(json_t *warnings, const char *route,
			 const char *old_route)
{
	char *text, *command;
	json_t *warning;

	if (has_ledger_warning(warnings, route)) {
		return;
	}
	if (old_route == NULL) {
		text =
		    kv_strdup("it starts a new ledger, so " DELETED_KEYS_STAY);
	} else {
		text = kv_asprintf("it does not continue the ledger of route "
				   "'%s', so " DELETED_KEYS_STAY,
				   old_route);
	}
	command = kv_asprintf("kvmirror status %s%s --list foreign",
			      LONG_ROUTE_WORD(route), suggest_options());
	warning = warnings_add(warnings, route, text);
	json_add_text(warning, "command", command);
	json_add_text(warning, "old_route", old_route);
	kv_free(text);
	kv_free(command);
}

void warnings_add_rejoin(json_t *warnings, const char *route)
{
	char *text = kv_asprintf(
	    "with another `source` or `escape`, nothing is copied back "
	    "until the old store rejoins. Preview that with "
	    "kvmirror failover %s --rejoin --dry-run%s",
	    LONG_ROUTE_WORD(route), suggest_switch_options());

	(void)warnings_add(warnings, route, text);
	kv_free(text);
}

/* Not suggest_options(): during a reload, those are the options of `ctl`. */
char *warnings_review_command(const char *route, const char *state_path)
{
	char *absolute = path_absolute(state_path);
	char word[SUGGEST_MAX];
	char *command = kv_asprintf(
	    "kvmirror status %s --state %s --list foreign",
	    LONG_ROUTE_WORD(route), shell_word(absolute, word, sizeof word));

	kv_free(absolute);
	return command;
}

/* many_warnings.c: takes the lines that a single failover would print, so that
 * none is lost, and merges the equal ones. A repeated command cannot show them
 * again, because the switch may drop the ledger. */
#include "agent/cli/switch/many_warnings.h"

#include <stdlib.h>

#include "agent/cli/switch/failover_facts.h"
#include "agent/cli/switch/result_text.h"
#include "agent/cli/switch/saved_values.h"

static void print_facts(struct out *o, const struct cli_args *args,
			const json_t *c)
{
	if (result_count(c, "missing") == 0 &&
	    json_number_of(c, "complete_index") == 0) {
		out_text(o,
			 "  It is unknown how complete the new primary is: "
			 "%s.\n",
			 failover_why_unknown(c));
	}
	failover_print_flaws(o, c, "  ");
	result_print_findings(o, args, c);
	result_print_restart(o, args, c,
			     args->dry_run ? "  At the switch: " : "  ");
}

static void print_of_route(struct out *o, const struct cli_args *args,
			   const json_t *c)
{
	if (failover_has_facts(c)) {
		print_facts(o, args, c);
	} else if (failover_has_succeeded(c)) {
		result_print_findings(o, args, c);
	}
	if (args->rejoin) {
		/* An empty file is not worth a line. */
		if (args->dry_run || json_number_of(c, "saved_keys") > 0 ||
		    result_count(c, "clients") > 0) {
			failover_print_rejoin(o, c, "the old store", "  ");
		}
		if (json_flag_of(c, "still_cut") &&
		    result_has(c, "to", json_text_of(c, "route"))) {
			out_text(
			    o, "  Remove `cut: yes` from the configuration.\n");
		}
	}
	if (args->rejoin) {
		saved_values_advise(o, c, "  ");
	} else if (!result_has(c, "restore", "")) {
		out_text(o,
			 "  If you need saved keys that the primary lacks: %s "
			 "--conflict target-wins\n",
			 json_text_of(c, "restore"));
	}
	if (args->dry_run) {
		failover_print_no_mark(o, c);
	} else {
		result_print_unmarked(o, args, c);
	}
}

/* Appends `text` to the array that is the member `key`. */
static void add_to(json_t *lists, const char *key, const char *text)
{
	if (json_object_get(lists, key) == NULL) {
		(void)json_object_set_new_nocheck(lists, key, json_array());
	}
	(void)json_array_append_new(json_object_get(lists, key),
				    json_string_nocheck(text));
}

/* Adds the route's name to the member of `names` for each of its lines. */
static void collect(struct out *o, const struct cli_args *args, const json_t *c,
		    json_t *names)
{
	const char *route = json_text_of(c, "route");
	char *text = NULL, *rest = NULL;
	size_t n = 0;
	struct out lines = {.f = open_memstream(&text, &n),
			    .terminal = o->terminal};

	if (lines.f != NULL) {
		print_of_route(&lines, args, c);
	}
	if (lines.f == NULL || fclose(lines.f) != 0 || !out_ok(&lines)) {
		out_text(o, "For %s:\n", route); /* out of memory */
		print_of_route(o, args, c);
	} else {
		for (char *line = strtok_r(text, "\n", &rest); line != NULL;
		     line = strtok_r(NULL, "\n", &rest)) {
			add_to(names, line + strspn(line, " "), route);
		}
	}
	free(text);
}

static char *heading_of(const json_t *names, size_t n_routes)
{
	char *heading;

	if (json_array_size(names) == n_routes && n_routes > 1) {
		return kv_asprintf("these %zu routes", n_routes);
	}
	heading = kv_strdup(json_string_value(json_array_get(names, 0)));
	for (size_t i = 1; i < json_array_size(names); i++) {
		char *longer =
		    kv_asprintf("%s, %s", heading,
				json_string_value(json_array_get(names, i)));

		kv_free(heading);
		heading = longer;
	}
	return heading;
}

void many_print_warnings(struct out *o, const struct cli_args *args,
			 const json_t *routes)
{
	json_t *names_by_line = json_object(), *sections = json_object(), *list;
	const char *key;

	for (size_t i = 0; i < json_array_size(routes); i++) {
		collect(o, args, json_array_get(routes, i), names_by_line);
	}
	json_object_foreach(names_by_line, key, list)
	{
		char *heading = heading_of(list, json_array_size(routes));

		add_to(sections, heading, key);
		kv_free(heading);
	}
	json_object_foreach(sections, key, list)
	{
		out_text(o, "For ");
		out_bytes(o, slice_str(key));
		out_text(o, ":\n");
		for (size_t i = 0; i < json_array_size(list); i++) {
			out_text(o, "  %s\n",
				 json_string_value(json_array_get(list, i)));
		}
	}
	json_decref(names_by_line);
	json_decref(sections);
}

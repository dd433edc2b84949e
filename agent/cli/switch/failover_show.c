/* failover_show.c: the result of a failover, a rejoin or --forget as text. */
#include <inttypes.h>

#include "agent/cli/switch/failover.h"
#include "agent/cli/switch/failover_facts.h"
#include "agent/cli/switch/failover_screen.h"
#include "agent/cli/switch/result_text.h"
#include "agent/cli/switch/saved_values.h"
#include "store/base/text/shown.h"
#include "store/base/text/time_text.h"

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
	} else if (result_count(c, "missing") > 0) {
		out_text(o, "%s is incomplete\n", json_text_of(c, "primary"));
	} else {
		out_text(o, "it is unknown how complete %s is: %s\n",
			 json_text_of(c, "primary"), failover_why_unknown(c));
	}
	if (failover_is_counted(c)) {
		uint64_t found = json_number_of(c, "found_keys");

		out_text(o, "it has %" PRIu64 " %s\n", found,
			 plural(found, "key", "keys"));
	}
	failover_print_flaws(o, c, "");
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
	if (failover_has_succeeded(c)) {
		return CLI_OK;
	}
	return result_has(c, "result", "aborted") ? CLI_DIFFERENT : CLI_FAILED;
}

static int complain(const struct cli_args *args, const json_t *c, int code)
{
	const char *kind = json_text_of(c, "kind");
	const char *reason = json_text_of(c, "reason");
	const char *verb = code == CLI_DIFFERENT ? "refused" : "failed";

	if (json_flag_of(c, "outcome_unknown")) {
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

static void print_success(struct out *o, const struct cli_args *args,
			  const json_t *c)
{
	const char *reason = json_text_of(c, "reason");

	if (args->forget) {
		failover_print_forget(o, c, "the target", "");
	}
	if (!failover_has_facts(c)) {
		print_findings(o, c);
	}
	if (reason[0] != '\0') {
		out_text(o, "%s\n", reason);
	} else if (!result_has(c, "result", "done")) {
		failover_print_no_mark(o, c);
	} else if (args->forget) {
		out_text(o, "forgotten: neither store is marked as primary\n");
	} else if (args->rejoin) {
		out_text(
		    o, "rejoined: the old store is a mirror of the primary\n");
	} else {
		out_text(o, "failed over: %s is primary, and route %s is cut\n",
			 json_text_of(c, "primary"), json_text_of(c, "route"));
	}
	out_text(o, "%s\n", json_text_of(c, "next"));
	result_print_unmarked(o, args, c);
}

static void print_lines(struct out *o, const struct cli_args *args,
			const json_t *c)
{
	if (failover_has_facts(c)) {
		print_facts(o, c);
		print_findings(o, c);
	}
	if (args->rejoin) {
		failover_print_rejoin(o, c, "the old store", "");
	}
	if (exit_code_of(c) == CLI_OK) {
		print_success(o, args, c);
	}
}

bool failover_ends_rehearsal(const struct cli_args *args)
{
	return args->forget && strcmp(args->command->name, "failover") == 0;
}

int failover_show(struct out *o, const struct cli_args *args, json_t *c)
{
	int code = exit_code_of(c);

	if (args->is_precheck && code == CLI_OK) {
		return code;
	}
	if (args->json) {
		out_json(o, json_incref(c));
	} else if (result_is_brief(o, args)) {
		failover_screen(o, args, c);
	} else {
		print_lines(o, args, c);
	}
	if (args->rejoin || result_has(c, "kind", "failover")) {
		saved_values_print(o, c, true);
	}
	if (code == CLI_OK || args->json) {
		return code;
	}
	out_flush(o);
	return complain(args, c, code);
}

/* failover_show.c: the result of a failover, a rejoin or --forget, with its
 * exit code. */
#include "agent/cli/switch/failover.h"
#include "agent/cli/switch/failover_facts.h"
#include "agent/cli/switch/failover_screen.h"
#include "agent/cli/switch/result_text.h"
#include "agent/cli/switch/saved_values.h"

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
	} else {
		failover_screen(o, args, c);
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

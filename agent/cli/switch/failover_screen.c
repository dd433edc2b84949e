/* failover_screen.c: the result comes first, then what is wrong with it, and
 * last what to do. */
#include "agent/cli/switch/failover_screen.h"

#include <inttypes.h>

#include "agent/cli/status/status_int.h"
#include "agent/cli/switch/failover_facts.h"
#include "agent/cli/switch/result_text.h"
#include "conf/suggest.h"

static void print_new_primary(struct out *o, const struct cli_args *args,
			      const json_t *c, bool is_done)
{
	out_text(o, "%s %s primary", result_new_store(c),
		 is_done ? "is now" : "would become");
	failover_print_keys(o, c);
	out_text(o, ".%s\n", is_done ? " Nothing is mirrored." : "");
	if (result_count(c, "missing") > 0) {
		out_text(o, "  It is incomplete.\n");
	} else if (json_number_of(c, "complete_index") == 0) {
		out_text(o, "  It is unknown how complete it is: %s.\n",
			 failover_why_unknown(c));
	} else if (args->verbose) {
		out_text(o, "  It is complete up to index %" PRIu64 " of %s.\n",
			 json_number_of(c, "complete_index"),
			 result_old_store(c));
	}
	failover_print_flaws(o, c, "  ");
	result_print_findings(o, args, c);
	result_print_restart(o, args, c, is_done ? "" : "  At the switch: ");
}

static void print_ways_out(struct out *o, const struct cli_args *args,
			   const json_t *c)
{
	const json_t *advice = json_object_get(c, "advice");

	if (!json_is_object(advice)) {
		result_print_sentence(o, "", json_text_of(c, "next"));
		return;
	}
	if (args->force && json_flag_of(c, "source_answers")) {
		out_text(o,
			 "%s still answers. Unless this is a rehearsal, move "
			 "the applications to %s\n",
			 result_old_store(c), json_text_of(c, "primary"));
	} else {
		out_text(o,
			 "Keep the applications away from %s, and start them "
			 "on %s\n",
			 result_old_store(c), json_text_of(c, "primary"));
	}
	status_print_advice(o, advice);
}

static void print_headline(struct out *o, const struct cli_args *args,
			   const json_t *c, bool is_done)
{
	const char *reason = json_text_of(c, "reason");

	if (args->forget) {
		out_text(o, "%s %s primary again.\n", result_new_store(c),
			 is_done ? "is" : "would become");
	} else if (reason[0] != '\0') {
		result_print_sentence(o, "", reason); /* it was done before */
	} else if (args->rejoin) {
		out_text(o, "%s %s a mirror of %s.\n", result_old_store(c),
			 is_done ? "is now" : "would become",
			 result_new_store(c));
	}
}

void failover_screen(struct out *o, const struct cli_args *args,
		     const json_t *c)
{
	bool is_done = result_has(c, "result", "done");
	bool has_succeeded = failover_has_succeeded(c);

	if (has_succeeded) {
		print_headline(o, args, c, is_done);
	}
	if (failover_has_facts(c)) {
		print_new_primary(o, args, c, is_done);
	} else if (args->rejoin) {
		failover_print_rejoin(o, c, result_old_store(c), "  ");
	} else if (args->forget && has_succeeded) {
		failover_print_forget(o, c, result_old_store(c), "  ");
	}
	if (has_succeeded && !failover_has_facts(c)) {
		result_print_findings(o, args, c);
	}
	if (is_done) {
		result_print_unmarked(o, args, c);
		print_ways_out(o, args, c);
	} else if (has_succeeded) {
		failover_print_no_mark(o, c);
		result_print_sentence(o, "", json_text_of(c, "next"));
	}
}

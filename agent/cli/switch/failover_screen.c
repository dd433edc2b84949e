/* failover_screen.c: the result comes first, then what is wrong with it, and
 * last what to do. */
#include "agent/cli/switch/failover_screen.h"

#include "agent/cli/status/status_int.h"
#include "agent/cli/summary.h"
#include "agent/cli/switch/failover_facts.h"
#include "agent/cli/switch/result_text.h"
#include "conf/suggest.h"
#include "store/base/text/time_text.h"

#define DATE_LENGTH 10 /* in a time_text */

void failover_print_as_of(struct out *o, const json_t *c)
{
	char then[TIME_TEXT_MAX], now[TIME_TEXT_MAX];

	if (json_number_of(c, "complete_ms") == 0) {
		return;
	}
	(void)time_text(json_number_of(c, "complete_ms"), then);
	(void)time_text(json_number_of(c, "since_ms"), now);
	out_text(o, " as of ");
	if (strncmp(then, now, DATE_LENGTH) != 0) {
		out_text(o, "%.*s ", DATE_LENGTH, then);
	}
	out_text(o, "%.8s UTC", then + DATE_LENGTH + 1);
}

static void print_new_primary(struct out *o, const json_t *c, bool is_done)
{
	char keys[SUMMARY_MAX];

	out_text(o, "%s %s primary", result_new_store(c),
		 is_done ? "is now" : "would become");
	if (failover_is_counted(c)) {
		out_text(o, ", with %s",
			 summary_count(keys, sizeof keys,
				       json_number_of(c, "found_keys"), "key",
				       "keys"));
		failover_print_as_of(o, c);
	}
	out_text(o, ".%s\n", is_done ? " Nothing is mirrored." : "");
	if (result_count(c, "missing") > 0) {
		out_text(o, "  It is incomplete.\n");
	} else if (json_number_of(c, "complete_index") == 0) {
		out_text(o, "  It is unknown how complete it is: %s.\n",
			 failover_why_unknown(c));
	}
	failover_print_flaws(o, c, "  ");
	result_print_findings(o, c);
	result_print_restart(o, c, is_done ? "" : "  At the switch: ");
}

static void print_ways_out(struct out *o, const struct cli_args *args,
			   const json_t *c)
{
	const json_t *advice = json_object_get(c, "advice");

	if (!json_is_object(advice)) {
		result_print_sentence(o, "", json_text_of(c, "next"));
		return;
	}
	if (args->force && result_is(c, "source_answers")) {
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
	bool has_succeeded = is_done || result_has(c, "result", "looked");

	if (has_succeeded) {
		print_headline(o, args, c, is_done);
	}
	if (failover_has_facts(c)) {
		print_new_primary(o, c, is_done);
	} else if (args->rejoin) {
		failover_print_rejoin(o, c, result_old_store(c), "  ");
	} else if (args->forget && has_succeeded) {
		failover_print_forget(o, c, result_old_store(c), "  ");
	}
	if (is_done) {
		result_print_unmarked(o, args, c);
		print_ways_out(o, args, c);
	} else if (has_succeeded) {
		failover_print_no_mark(o, c);
		result_print_sentence(o, "", json_text_of(c, "next"));
	}
}

/* saved_values.c: the commands write to the primary. At the other store, the
 * route would replace the values again. --forget gets no command, because its
 * values are a test's, and the primary is production. */
#include "agent/cli/switch/saved_values.h"

#include "agent/cli/summary.h"
#include "agent/cli/switch/result_text.h"
#include "agent/write/replaced/bring_back.h"
#include "conf/suggest.h"
#include "store/base/text/shell_word.h"

bool saved_values_are_expected(const json_t *c)
{
	return result_has(c, "result", "done") &&
	       json_text_of(c, "saved_files")[0] != '\0' &&
	       result_count(c, "overwritten") + result_count(c, "deleted") > 0;
}

/* Bringing all of them back would undo the primary's newer writes. */
void saved_values_advise(struct out *o, const json_t *c, const char *lead)
{
	char *show;

	if (result_has(c, "restore", "")) {
		return;
	}
	show = bring_back_show(json_text_of(c, "saved_file"));
	out_text(o,
		 "%sA saved value may be a lost write, or outdated. Look at "
		 "the values first: %s\n",
		 lead, show);
	out_text(o,
		 "%sTo bring back a key that you have checked (overwrites it "
		 "at %s): %s --include KEY\n",
		 lead, result_new_store(c), json_text_of(c, "restore"));
	kv_free(show);
}

void saved_values_print(struct out *o, const json_t *c, bool is_final)
{
	struct out err = {.f = stderr, .terminal = o->terminal};
	uint64_t saved = json_number_of(c, "saved_keys");
	char values[SUMMARY_MAX];

	out_flush(o);
	(void)summary_count(values, sizeof values, saved, "value", "values");
	if (result_has(c, "kind", "failover")) {
		if (saved > 0) {
			out_text(&err,
				 "Saved %s whose TTL was above a minute. To "
				 "bring them back, as keys that never "
				 "expire:\n      %s --conflict target-wins\n",
				 values, json_text_of(c, "restore"));
		}
	} else if (!result_has(c, "kind", "forget")) {
		saved_values_advise(&err, c, "");
	} else if (saved > 0) {
		out_text(&err, "Saved %s of %s%s in %s\n", values,
			 result_old_store(c), is_final ? "" : " so far",
			 json_text_of(c, "saved_file"));
	} else if (!is_final && saved_values_are_expected(c)) {
		out_text(&err,
			 "The agent that runs the route saves the values of "
			 "%s. There, this lists them:\n      kvmirror "
			 "status %s --list replaced%s\n",
			 result_old_store(c),
			 LONG_ROUTE_WORD(json_text_of(c, "route")),
			 suggest_options());
	}
}

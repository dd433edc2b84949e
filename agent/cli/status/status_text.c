/* status_text.c: the lines of `status` about work in progress, comparisons and
 * limits. `ctl` prints some of them too. */
#include "agent/cli/status/status_members.h"
#include "agent/cli/summary.h"
#include "agent/context/text/size_text.h"
#include "conf/suggest.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/shown.h"

void status_print_left_out(struct out *o, const json_t *r)
{
	print_line(o, "  ", "warning", r, "left_out_reason");
}

void status_print_progress(struct out *o, const json_t *p)
{
	struct copy_progress copy = {.keys = number(p, "keys"),
				     .bytes = number(p, "bytes"),
				     .total = number(p, "total"),
				     .keys_per_s = number(p, "keys_per_s"),
				     .left_s = number(p, "left_s")};
	char line[SUMMARY_MAX];

	if (json_is_object(p)) {
		summary_progress(&copy, line, sizeof(line));
		out_text(o, "  copying: %s\n", line);
	}
}

#define OLD_KEYS_MAX 5

void status_print_old_keys(struct out *o, const json_t *old)
{
	const json_t *keys = json_object_get(old, "keys");
	struct arena arena;

	arena_init(&arena);
	for (size_t i = 0; i < json_array_size(keys) && i < OLD_KEYS_MAX; i++) {
		const json_t *entry = json_array_get(keys, i);

		out_text(o, "    %s ", word(entry, "kind"));
		out_key(o, json_get_key(entry, "key", &arena));
		out_text(o, "\n");
	}
	arena_free(&arena);
}

/* A cutover may have outlived the command that started it. */
void status_print_cutover(struct out *o, const json_t *r)
{
	const json_t *command = json_object_get(r, "command");
	char when[TIME_TEXT_MAX];

	if (strcmp(word(command, "name"), "cutover") != 0) {
		return;
	}
	out_text(o, "  a cutover is in progress since %s",
		 time_text(number(command, "since_ms"), when));
	if (text(command, "agent") != NULL) {
		out_text(o, " at agent %s; to cancel it, run there: ",
			 text(command, "agent"));
	} else {
		out_text(o, "; to cancel it: ");
	}
	out_text(o, "kvmirror ctl cancel %s%s\n",
		 LONG_ROUTE_WORD(word(r, "name")), suggest_options());
}

void status_print_phase(struct out *o, const json_t *r)
{
	uint64_t until = strcmp(word(r, "phase"), "PAUSED") == 0
			     ? number(json_object_get(r, "paused"), "until_ms")
			     : 0;
	char when[TIME_TEXT_MAX];

	if (is_phase(r, "CUT")) {
		out_text(o, "%s: CUT since %s\n", word(r, "name"),
			 time_text(number(r, "phase_since_ms"), when));
		return;
	}
	out_text(o, "%s: %s%s%s\n", word(r, "name"),
		 json_flag_of(r, "done") ? "DONE" : word(r, "phase"),
		 until == 0 ? "" : " until ",
		 until == 0 ? "" : time_text(until, when));
}

const json_t *status_awaited_verify(const json_t *verify)
{
	const json_t *running = json_object_get(verify, "running");
	bool is_regular = strcmp(word(running, "kind"), "regular") == 0;

	return json_is_object(running) && !is_regular ? running : NULL;
}

void status_print_repairs(struct out *o, const json_t *r)
{
	const json_t *repaired =
	    json_object_get(json_object_get(r, "verify"), "repaired");
	char when[TIME_TEXT_MAX], keys[SUMMARY_MAX];

	if (!json_is_object(repaired)) {
		return;
	}
	out_text(o, "  verify: repaired %s at %s",
		 summary_count(keys, sizeof keys, number(repaired, "keys"),
			       "key", "keys"),
		 time_text(number(repaired, "time_ms"), when));
	if (number(repaired, "times") > 1) {
		out_text(
		    o,
		    ", and %" PRIu64 " %s before; does another client "
		    "write to the target?",
		    number(repaired, "times") - 1,
		    plural(number(repaired, "times") - 1, "time", "times"));
	}
	out_text(o, "\n");
}

static void print_verify_progress(struct out *o, const json_t *running)
{
	uint64_t compared = number(running, "keys");
	uint64_t total = number(running, "total");
	char keys[SUMMARY_MAX];

	out_text(o, "%s, ",
		 json_flag_of(running, "awaits_turn") ? "waiting for its turn"
						      : "running");
	if (compared == 0) {
		out_text(o, "no result yet");
		return;
	}
	out_text(o, "%s",
		 summary_count(keys, sizeof keys, compared, "key", "keys"));
	if (total > 0) {
		out_text(o, " of about %" PRIu64, total);
	}
	out_text(o, " compared so far");
}

/* What verify has found, and how far it is. Keys whose own value the target
 * keeps, because of `conflict` or `drift`, do not count as differences. */
void status_print_verify(struct out *o, const json_t *r)
{
	const json_t *v = json_object_get(r, "verify");
	uint64_t yielded = number(r, "yielded");
	const json_t *running = status_awaited_verify(v), *entry;
	uint64_t differ =
	    number(v, "missing") + number(v, "extra") + number(v, "changed");
	uint64_t left_out = number(r, "left_out");
	uint64_t left_alone = number(r, "left_alone");
	char when[TIME_TEXT_MAX], keys[SUMMARY_MAX];
	size_t i;

	if (running == NULL && number(v, "ended_ms") + differ == 0) {
		return;
	}
	out_text(o, "  verify: ");
	if (json_is_object(running)) {
		print_verify_progress(o, running);
		if (differ == 0 && number(v, "ended_ms") == 0) {
			out_text(o, "\n");
			return;
		}
		out_text(o, "; ");
	}
	if (number(v, "ended_ms") != 0) {
		out_text(o, "%s%s compared as of %s%s, ",
			 json_is_object(running) ? "previous run: " : "",
			 summary_count(keys, sizeof keys, number(v, "keys"),
				       "key", "keys"),
			 time_text(number(v, "ended_ms"), when),
			 differ == 0 && json_flag_of(v, "outdated")
			     ? " (outdated)"
			     : "");
	}
	if (left_out > 0) {
		out_text(o, "%" PRIu64 " left out by the source's URI, ",
			 left_out);
	}
	if (left_alone > 0) {
		out_text(o, "%" PRIu64 " left unequal at the cutover, ",
			 left_alone);
	}
	if (differ == 0) {
		out_text(o, "no %sdifferences",
			 left_out + left_alone > 0 ? "other " : "");
		if (yielded > 0) {
			out_text(o, " except for %s that the target keeps",
				 summary_count(keys, sizeof keys, yielded,
					       "key", "keys"));
		}
		out_text(o, "\n");
		return;
	}
	out_text(o,
		 "%" PRIu64 " missing, %" PRIu64 " extra, %" PRIu64
		 " changed at the target\n",
		 number(v, "missing"), number(v, "extra"),
		 number(v, "changed"));
	json_array_foreach(json_object_get(v, "first"), i, entry)
	{
		out_text(o, "    %s ", word(entry, "kind"));
		print_key_of(o, entry);
		out_text(o, "\n");
	}
	if (differ > i) {
		out_text(o, "    and %" PRIu64 " more: --list differences\n",
			 differ - i);
	}
}

void status_print_limits(struct out *o, const json_t *r)
{
	const json_t *limits = json_object_get(r, "limits");
	uint64_t writes = number(limits, "max_writes");
	uint64_t bytes = number(limits, "max_bytes");
	char text[SUMMARY_MAX];

	if (writes == 0 && bytes == 0) {
		return;
	}
	out_text(o, "  limits per second: ");
	if (writes > 0) {
		out_text(
		    o, "%s%s",
		    summary_count(text, sizeof text, writes, "key", "keys"),
		    bytes > 0 ? ", " : "");
	}
	if (bytes > 0) {
		out_text(o, "%s", size_text(text, sizeof text, bytes));
	}
	out_text(o, "%s\n",
		 strcmp(word(limits, "limit"), "all") == 0
		     ? ""
		     : ", during full comparisons");
}

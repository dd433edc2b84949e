/* refill_show.c: the agent's report of a refill, as text.
 *
 *   Refilled etcd1 from etcd2: 30 keys written, 1 deleted, 60 equal.
 *     Deleted again: 1 key (/user/7)
 *     Kept, only at the source: 1 key (/order/17)
 *     31 replaced values are saved. To undo: kvmirror sync ...
 *   app is in sync. Start the applications.
 */
#include "agent/cli/switch/refill_show.h"

#include "agent/cli/progress.h"
#include "agent/cli/status/status_members.h"
#include "agent/cli/summary.h"
#include "agent/cli/switch/saved_values.h"
#include "conf/suggest.h"
#include "store/base/text/shell_word.h"

/* Of the keys that need no decision, so many are named. */
#define EXAMPLES 3

static uint64_t count_of(const json_t *refill, const char *list)
{
	return number(json_object_get(refill, list), "count");
}

static uint64_t count_written(const json_t *refill)
{
	return count_of(refill, "created") + count_of(refill, "overwritten");
}

static uint64_t count_deleted(const json_t *refill)
{
	return count_of(refill, "revived") + count_of(refill, "deleted");
}

static bool is(const json_t *refill, const char *name, const char *value)
{
	return strcmp(word(refill, name), value) == 0;
}

void refill_progress_text(const json_t *refill, char *buf, size_t cap)
{
	uint64_t compared = number(refill, "compared");
	uint64_t total = KV_MAX(number(refill, "total"), compared);
	uint64_t done = number(refill, "equal") + count_written(refill);
	const char *doing = "Refilling";

	if (text(refill, "error") != NULL) {
		(void)snprintf(buf, cap, PROGRESS_WAITING "%s",
			       text(refill, "error"));
		return;
	}
	if (is(refill, "step", "parents")) {
		(void)snprintf(buf, cap, "Refilling: counters and directories");
		return;
	}
	if (is(refill, "step", "follow")) {
		doing = "Comparing the result";
		done = compared;
	} else if (!is(refill, "step", "write") ||
		   json_flag_of(refill, "dry_run")) {
		doing = "Comparing";
		done = compared;
	}
	(void)snprintf(buf, cap, "%s: %" PRIu64 " of about %" PRIu64 " keys",
		       doing, done, total);
}

/* "  LABEL: 5 keys (/a, /b, ...)". False: the list is empty. */
static bool show_list(struct out *o, const json_t *refill, const char *list,
		      size_t most, const char *label)
{
	const json_t *keys =
	    json_object_get(json_object_get(refill, list), "keys");
	size_t named = KV_MIN(json_array_size(keys), most);
	uint64_t n = count_of(refill, list);
	char count[SUMMARY_MAX];

	if (n == 0) {
		return false;
	}
	out_text(o, "  %s: %s (", label,
		 summary_count(count, sizeof count, n, "key", "keys"));
	for (size_t i = 0; i < named; i++) {
		const json_t *entry = json_array_get(keys, i);

		out_text(o, "%s", i == 0 ? "" : ", ");
		print_key_of(o, entry);
		if (text(entry, "kind") != NULL) {
			out_text(o, ": %s", text(entry, "kind"));
		}
	}
	out_text(o, "%s)\n", named < n ? ", ..." : "");
	return true;
}

static void show_headline(struct out *o, const json_t *refill, const char *verb)
{
	char written[SUMMARY_MAX], deleted[SUMMARY_MAX], equal[SUMMARY_MAX];

	out_text(o, "%s ", verb);
	print_blanked(o, word(refill, "source"));
	out_text(o, " from ");
	print_blanked(o, word(refill, "target"));
	out_text(o, ": %s, %s, %s.\n",
		 summary_count(written, sizeof written, count_written(refill),
			       "key written", "keys written"),
		 summary_count(deleted, sizeof deleted, count_deleted(refill),
			       "deleted", "deleted"),
		 summary_count(equal, sizeof equal, number(refill, "equal"),
			       "equal", "equal"));
}

static void show_left_out(struct out *o, const json_t *refill)
{
	const json_t *warnings = json_object_get(refill, "warnings");

	(void)show_list(o, refill, "leased", EXAMPLES, "Left out, on a lease");
	(void)show_list(o, refill, "foreign", SIZE_MAX,
			"Left out, only at the target");
	if (show_list(o, refill, "left_out", SIZE_MAX, "Left out") &&
	    is(refill, "reason", "source_went_back")) {
		out_text(o, "    After the refill, the route may save and "
			    "replace these at the target.\n");
	}
	for (size_t i = 0; i < json_array_size(warnings); i++) {
		print_line(o, "  ", "Warning", json_array_get(warnings, i),
			   "text");
	}
}

static void show_plan(struct out *o, const json_t *refill)
{
	show_headline(o, refill, "Would refill");
	(void)show_list(o, refill, "created", EXAMPLES, "To create");
	(void)show_list(o, refill, "overwritten", EXAMPLES,
			"To save and overwrite");
	if (show_list(o, refill, "revived", SIZE_MAX, "To delete again")) {
		out_text(o, "    If you restored the source to get these back, "
			    "release the route instead.\n");
	}
	(void)show_list(o, refill, "deleted", SIZE_MAX,
			"To delete, only at the source");
	if (show_list(o, refill, "kept", SIZE_MAX,
		      "To keep, only at the source")) {
		out_text(o, "    --delete all would delete these.\n");
	}
	show_left_out(o, refill);
	out_text(o, "If you will restore a snapshot, do that first.\n");
}

static void show_work(struct out *o, const json_t *refill)
{
	char saved[SUMMARY_MAX];

	show_headline(o, refill,
		      is(refill, "step", "follow") ? "Refilled"
						   : "Began to refill");
	(void)show_list(o, refill, "revived", EXAMPLES, "Deleted again");
	(void)show_list(o, refill, "deleted", EXAMPLES,
			"Deleted, only at the source");
	(void)show_list(o, refill, "kept", SIZE_MAX,
			"Kept, only at the source");
	(void)show_list(o, refill, "changed", SIZE_MAX,
			"Kept, changed by a client meanwhile");
	(void)show_list(o, refill, "failed", SIZE_MAX, "Failed");
	show_left_out(o, refill);
	if (text(refill, "undo") != NULL) {
		out_text(o, "  %s saved. To undo: %s\n",
			 summary_count(
			     saved, sizeof saved, number(refill, "saved_keys"),
			     "replaced value is", "replaced values are"),
			 text(refill, "undo"));
	}
}

static void show_routes(struct out *o, const json_t *refill)
{
	const json_t *waiting = json_object_get(refill, "waiting");
	const char *name = word(refill, "route");
	bool warns = json_array_size(json_object_get(refill, "warnings")) > 0;

	if (json_flag_of(refill, "paused")) {
		out_text(o, "%s is still paused: kvmirror ctl resume %s%s\n",
			 name, LONG_ROUTE_WORD(name), suggest_options());
	} else if (is(refill, "reason", "source_went_back") &&
		   json_array_size(waiting) == 0) {
		out_text(o, "%s is in sync. %s the applications.\n", name,
			 warns ? "Deal with the warnings before you start"
			       : "Start");
	} else {
		out_text(o, "%s is in sync.\n", name);
	}
	for (size_t i = 0; i < json_array_size(waiting); i++) {
		name = json_string_value(json_array_get(waiting, i));
		out_text(o, "%s still waits: kvmirror status %s%s\n", name,
			 LONG_ROUTE_WORD(name), suggest_options());
	}
}

void refill_show(struct out *o, const json_t *refill)
{
	if (is(refill, "result", "looked")) {
		show_plan(o, refill);
	} else if (!json_flag_of(refill, "dry_run")) {
		show_work(o, refill);
	}
	if (is(refill, "result", "done")) {
		show_routes(o, refill);
	}
}

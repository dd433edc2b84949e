/* status_keys.c: single keys as text, for `status --list` and `--key`. */
#include "agent/cli/status/status_members.h"

/* ---- an entry of a list ---- */

static const char *hash_text(const json_t *entry, const char *name)
{
	return text(entry, name) == NULL ? "absent" : text(entry, name);
}

void status_print_entry(struct out *o, const char *list, const json_t *entry)
{
	bool has_time =
	    strcmp(list, "conflicts") == 0 || strcmp(list, "held") == 0 ||
	    strcmp(list, "replaced") == 0 || strcmp(list, "differences") == 0;
	char when[TIME_TEXT_MAX];

	if (o->terminal && strcmp(list, "replaced") == 0) {
		out_text(o, "%-20s\t",
			 status_saved_time(entry, "time_ms", when));
	} else if (has_time) {
		out_text(o, "%s\t", time_text(number(entry, "time_ms"), when));
	}
	print_key_of(o, entry);
	if (strcmp(list, "conflicts") == 0) {
		out_text(o, "\t%s\tsource %s\ttarget %s",
			 word(entry, "decision"),
			 hash_text(entry, "source_hash"),
			 hash_text(entry, "target_hash"));
	} else if (strcmp(list, "quarantine") == 0) {
		out_text(o, "\t%s%s", word(entry, "reason"),
			 json_flag_of(entry, "stale")
			     ? "\tthe target holds an older copy"
			     : "");
	} else if (strcmp(list, "differences") == 0) {
		out_text(o, "\t%s", word(entry, "kind"));
	} else if (strcmp(list, "replaced") == 0) {
		out_text(o, "\t%s", word(entry, "file"));
	} else if (json_flag_of(entry, "foreign")) {
		out_text(o, "\tforeign");
	}
	out_text(o, "\n");
}

/* ---- a key ---- */

void status_print_key(struct out *o, const json_t *k)
{
	const json_t *row = json_object_get(k, "row");
	const json_t *deleted = json_object_get(k, "deleted");
	char when[TIME_TEXT_MAX];

	out_text(o, "%s: ", word(k, "route"));
	print_key_of(o, k);
	out_text(o, ": %s\n", word(k, "explanation"));
	if (row != NULL) {
		out_text(o,
			 "  ledger: %s, source index %" PRIu64
			 ", target version %" PRIu64 ", hash %s%s\n",
			 word(k, "ledger"), number(row, "source_index"),
			 number(row, "version"), word(row, "hash"),
			 json_flag_of(row, "leased") ? ", leased" : "");
	}
	if (deleted != NULL) {
		out_text(o, "  deleted %s, source index %" PRIu64 ": %s\n",
			 time_text(number(deleted, "time_ms"), when),
			 number(deleted, "source_index"), word(deleted, "why"));
	}
	print_line(o, "  ", "quarantine", k, "quarantine");
	if (json_object_get(k, "included") != NULL) {
		out_text(o, "  filters: %s\n",
			 json_flag_of(k, "included") ? "in" : "out");
	}
}

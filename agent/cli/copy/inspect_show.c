/* inspect_show.c: prints the top of each of an inventory's lists, and the
 * findings. */
#include "agent/cli/copy/inspect_show.h"

#include <inttypes.h>

#include "agent/cli/summary.h"
#include "agent/context/text/size_text.h"
#include "agent/report/inspect.h"

#define ROWS 3
#define NAME_BYTES 56
#define NUMBER_MAX 48
#define BAR "####################"
#define BAR_WIDTH ((int)sizeof BAR - 1)

/* Moves back to the first byte of a UTF-8 character. */
static size_t character_start(const uint8_t *p, size_t at)
{
	for (int n = 0; n < 3 && (p[at] & 0xc0) == 0x80; n++) {
		at--;
	}
	return at;
}

/* A long name loses its middle. */
static void print_name(struct out *o, const struct inventory_row *row)
{
	size_t tail = 0;

	if (row->length > NAME_BYTES + strlen("...")) {
		tail = character_start(row->key, row->length - NAME_BYTES / 2);
		out_key(o, slice_of(row->key,
				    character_start(row->key, NAME_BYTES / 2)));
		out_text(o, "...");
	}
	out_key(o, slice_of(row->key + tail, row->length - tail));
}

static const char *keys_text(char text[NUMBER_MAX], uint64_t n)
{
	return summary_count(text, NUMBER_MAX, n, "key", "keys");
}

static void print_rest(struct out *o, uint64_t n)
{
	char text[NUMBER_MAX];

	if (n > 0) {
		out_text(o, "%17sand %s\n", "",
			 summary_count(text, sizeof text, n, "more", "more"));
	}
}

/* The share of the bytes or, if all values are empty, of the keys. */
static int bar_length(const struct inventory *inv,
		      const struct inventory_row *row)
{
	uint64_t whole = inv->bytes > 0 ? inv->bytes : inv->keys;
	uint64_t part = inv->bytes > 0 ? row->rank : row->detail;

	return (int)((part * BAR_WIDTH + whole - 1) / whole);
}

static void print_subtrees(struct out *o, const struct inventory *inv,
			   size_t most)
{
	const struct inventory_rows *l = &inv->lists[INVENTORY_SUBTREES];
	size_t n = KV_MIN(l->n, most);
	char bytes[NUMBER_MAX], keys[NUMBER_MAX];

	for (size_t i = 0; i < n; i++) {
		const struct inventory_row *row = l->rows[i];

		out_text(o, "%10s %14s  %-*.*s  ",
			 size_text(bytes, sizeof bytes, row->rank),
			 keys_text(keys, row->detail), BAR_WIDTH,
			 bar_length(inv, row), BAR);
		print_name(o, row);
		out_text(o, "\n");
	}
	print_rest(o, l->total - n);
}

static const char *rank_text(char text[NUMBER_MAX], enum inventory_list which,
			     uint64_t rank)
{
	switch (which) {
	case INVENTORY_VALUES:
	case INVENTORY_NAMES:
		return size_text(text, NUMBER_MAX, rank);
	case INVENTORY_LEASES:
		return keys_text(text, rank);
	case INVENTORY_CHILDREN:
		return summary_count(text, NUMBER_MAX, rank, "child",
				     "children");
	default:
		(void)snprintf(text, NUMBER_MAX, "counter %" PRIu64, rank);
		return text;
	}
}

static void print_list(struct out *o, const struct inventory *inv,
		       enum inventory_list which, const char *title)
{
	const struct inventory_rows *l = &inv->lists[which];
	size_t n = KV_MIN(l->n, (size_t)ROWS);
	char text[NUMBER_MAX];

	for (size_t i = 0; i < n; i++) {
		const struct inventory_row *row = l->rows[i];

		out_text(o, "%-16s %15s  ", i == 0 ? title : "",
			 rank_text(text, which, row->rank));
		print_name(o, row);
		if (which == INVENTORY_COUNTERS) {
			out_text(o, " (%s)",
				 summary_count(text, sizeof text, row->detail,
					       "name", "names"));
		}
		out_text(o, "\n");
	}
	if (which == INVENTORY_LEASES || which == INVENTORY_COUNTERS) {
		print_rest(o, l->total - n);
	}
}

static void print_attributes(struct out *o, const struct inventory_rows *l,
			     const char *title)
{
	char text[NUMBER_MAX];

	if (l->n > 0) {
		out_text(o, "%-16s %15s  %s", title, keys_text(text, l->total),
			 l->n > 1 ? "such as " : "");
		print_name(o, l->rows[0]);
		out_text(o, "\n");
	}
}

static void print_inventory(struct out *o, const struct inventory *inv,
			    size_t subtrees)
{
	char bytes[NUMBER_MAX], keys[NUMBER_MAX];

	out_text(o, "%s with %s of values", keys_text(keys, inv->keys),
		 size_text(bytes, sizeof bytes, inv->bytes));
	if (inv->leased > 0) {
		out_text(
		    o, "; %s on a lease or session",
		    summary_count(keys, sizeof keys, inv->leased, "is", "are"));
	}
	out_text(o, "\n");
	print_subtrees(o, inv, subtrees);
	out_text(o, "%s", inv->keys > 0 ? "\n" : "");
	print_list(o, inv, INVENTORY_VALUES, "Largest values");
	print_list(o, inv, INVENTORY_NAMES, "Longest names");
	print_list(o, inv, INVENTORY_CHILDREN, "Most children");
	print_list(o, inv, INVENTORY_LEASES, "Leases, sessions");
	print_list(o, inv, INVENTORY_COUNTERS, "Sequential names");
	print_attributes(o, &inv->lists[INVENTORY_ACLS], "Protected by ACL");
	print_attributes(o, &inv->lists[INVENTORY_FLAGS], "With Flags");
}

static void print_target(struct out *o, const struct forecast *f)
{
	char keys[NUMBER_MAX], equal[NUMBER_MAX];

	if (f->at_target == 0) {
		out_text(o, "The target has no keys%s.",
			 f->patterns.n > 0 ? " within the filters" : "");
	} else {
		out_text(
		    o, "The target has %s, of which %s equal.",
		    keys_text(keys, f->at_target),
		    summary_count(equal, sizeof equal, f->equal, "is", "are"));
	}
	out_text(o, " %s\n",
		 forecast_fails(f) ? "Some keys would not arrive."
				   : "It can hold each name and value.");
}

static void print_space(struct out *o, const struct forecast *f)
{
	char bytes[NUMBER_MAX];

	if (f->space > 0) {
		out_text(o, "Allow about %s of space for the copy.\n",
			 size_text(bytes, sizeof bytes, f->space));
	}
}

void inspect_show(struct out *o, const struct forecast *f, size_t subtrees)
{
	json_t *findings = report_findings(f);
	bool has_target = f->conf->target != NULL;
	const json_t *finding;
	size_t i;

	print_inventory(o, f->inventory, subtrees);
	if (has_target || f->n_entries > 0) {
		out_text(o, "\n");
	}
	json_array_foreach(findings, i, finding)
	{
		out_text(o, "%s: %s\n", json_text_of(finding, "level"),
			 json_text_of(finding, "text"));
	}
	if (has_target) {
		print_target(o, f);
		print_space(o, f);
	}
	json_decref(findings);
}

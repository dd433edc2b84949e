/* fill.c: decides whether a switch explains a source's other data. */
#include "agent/rules/switch/fill.h"

static int weight_of(const struct fill *fill)
{
	if (!fill->there) {
		return 0;
	}
	if (!fill->has_data) {
		return 1;
	}
	return fill->is_partial ? 2 : 3;
}

struct fill fill_better(const struct fill *a, const struct fill *b)
{
	if (weight_of(a) != weight_of(b)) {
		return weight_of(a) > weight_of(b) ? *a : *b;
	}
	return a->time_ms > b->time_ms ? *a : *b;
}

static bool is_same_store(const char *a, const char *b)
{
	return a[0] != '\0' && identity_judge_across_uris(a, b) == HISTORY_SAME;
}

/* Was the copy made from the store that the source has its data from? */
static bool is_copy_of_predecessor(const struct fill *fill,
				   const struct fill_reader *reader)
{
	const struct state_store *from = &fill->from;
	const struct state_store *ledger = &reader->ledger;
	bool has_same_identity =
	    is_same_store(from->identity, ledger->identity);
	bool can_compare_identities = !fill->has_prefix_identity &&
				      from->identity[0] != '\0' &&
				      ledger->identity[0] != '\0';

	if (has_same_identity &&
	    !is_same_store(from->identity, reader->source)) {
		return true;
	}
	if (can_compare_identities && !has_same_identity) {
		return false;
	}
	/* Only the address tells two Consuls apart, or clusters that were set
	 * up alike. */
	return from->address != 0 && from->address == ledger->address;
}

/* Has the switch come after the route's copy? */
static bool is_newer_than_copy(const struct fill *fill,
			       const struct fill_reader *reader)
{
	if (is_copy_of_predecessor(fill, reader)) {
		return true;
	}
	/* The source may have lost the trees that have not switched. */
	return !fill->is_partial && fill->time_ms > reader->copied_ms;
}

enum fill_verdict fill_judge(const struct fill *fill,
			     const struct fill_reader *reader)
{
	if (!fill->there) {
		return FILL_NO;
	}
	if (!fill->has_data || !is_newer_than_copy(fill, reader)) {
		return FILL_MAYBE;
	}
	if (reader->is_source_empty) {
		return reader->awaits_count ? FILL_PENDING : FILL_MAYBE;
	}
	return FILL_YES;
}

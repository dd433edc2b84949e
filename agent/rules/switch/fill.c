/* fill.c: decides whether a switch explains a source's other data. */
#include "agent/rules/switch/fill.h"

struct fill fill_better(const struct fill *a, const struct fill *b)
{
	if (a->there != b->there) {
		return a->there ? *a : *b;
	}
	if (a->is_complete != b->is_complete) {
		return a->is_complete ? *a : *b;
	}
	return a->time_ms > b->time_ms ? *a : *b;
}

static bool is_same_store(const char *a, const char *b)
{
	return a[0] != '\0' && identity_judge_across_uris(a, b) == HISTORY_SAME;
}

/* Was the copy made from the store that the source has its data from? Two
 * Consuls, or clusters that were set up alike, cannot be told apart. */
static bool is_copy_of_predecessor(const struct fill *fill,
				   const struct fill_reader *reader)
{
	return is_same_store(fill->from, reader->ledger) &&
	       !is_same_store(fill->from, reader->source);
}

enum fill_verdict fill_judge(const struct fill *fill,
			     const struct fill_reader *reader)
{
	if (!fill->there) {
		return FILL_NO;
	}
	if (!fill->is_complete) {
		return FILL_MAYBE;
	}
	if (fill->time_ms > reader->copied_ms ||
	    is_copy_of_predecessor(fill, reader)) {
		return FILL_YES;
	}
	return FILL_MAYBE;
}

/* merge_progress.c: how many keys of the source a merge has handled, and how
 * many there are. */
#include "agent/read/merge/merge_int.h"

/* How many keys from the source's scan, or its sorter, the merge has passed. */
static uint64_t passed_keys(const struct merge *m)
{
	const struct side *s = &m->source;

	return s->page == NULL ? 0 : m->tally.came - (s->page->n - s->pos);
}

/* With a sorter each key counts half when it is read into the table, and half
 * when it is merged. */
static void sorted_progress(const struct merge *m, struct merge_progress *out)
{
	uint64_t in_table;
	const struct scan_tally *t = sorter_tally(m->source.sorter, &in_table);
	uint64_t merged =
	    in_table == 0 ? 0 : t->came * passed_keys(m) / in_table;

	out->keys = (t->came + merged) / 2;
	out->merged = merged;
	out->total = t->total;
}

void merge_progress(const struct merge *m, struct merge_progress *out)
{
	if (m->source.sorter != NULL) {
		sorted_progress(m, out);
	} else {
		out->keys = out->merged = passed_keys(m);
		out->total = m->tally.total;
	}
	out->passed = m->count;
	out->bytes = m->bytes;
	out->wire_bytes = m->wire_bytes;
	out->keys_per_s = pace_get(&m->pace, sched_now(m->p.sched), out->keys);
}

uint64_t merge_seconds_left(uint64_t keys, uint64_t total, uint64_t keys_per_s)
{
	return total > keys && keys_per_s > 0 ? (total - keys) / keys_per_s + 1
					      : 0;
}

void merge_note_pace(struct merge *m)
{
	struct merge_progress now;

	merge_progress(m, &now);
	pace_note(&m->pace, sched_now(m->p.sched), now.keys);
}

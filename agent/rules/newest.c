/* newest.c: the newest keys of a ledger that is behind its open intents. */
#include "agent/rules/newest.h"

#include <stdlib.h>

static size_t remove_key(struct state_row *rows, size_t n, struct slice key)
{
	for (size_t i = 0; i < n; i++) {
		if (slice_eq(rows[i].key, key)) {
			memmove(&rows[i], &rows[i + 1],
				(n - i - 1) * sizeof *rows);
			return n - 1;
		}
	}
	return n;
}

size_t newest_without_deleted(struct state_row *rows, size_t n,
			      const struct state_intent *intents,
			      size_t n_intents)
{
	for (size_t i = 0; i < n_intents; i++) {
		if (intents[i].is_delete) {
			n = remove_key(rows, n, intents[i].key);
		}
	}
	return n;
}

size_t newest_without_open(struct state_row *rows, size_t n,
			   const struct state_intent *intents, size_t n_intents)
{
	for (size_t i = 0; i < n_intents; i++) {
		n = remove_key(rows, n, intents[i].key);
	}
	return n;
}

static int newest_first(const void *x, const void *y)
{
	const struct state_row *a = x;
	const struct state_row *b = y;

	if (a->source_index != b->source_index) {
		return a->source_index > b->source_index ? -1 : 1;
	}
	return slice_cmp(a->key, b->key);
}

static int by_key_then_newest(const void *x, const void *y)
{
	const struct state_row *a = x;
	const struct state_row *b = y;

	return slice_eq(a->key, b->key) ? newest_first(a, b)
					: slice_cmp(a->key, b->key);
}

size_t newest_at_source(const struct state_row *rows, size_t n,
			const struct state_intent *intents, size_t n_intents,
			uint64_t saved_to, struct arena *arena,
			struct state_row **out)
{
	struct state_row *all =
	    arena_alloc(arena, (n + n_intents + 1) * sizeof *all);
	uint64_t known_to = KV_MAX(saved_to, n > 0 ? rows[0].source_index : 0);
	struct slice previous = {0};
	size_t n_all = 0, kept = 0;

	for (size_t i = 0; i < n; i++) {
		all[n_all++] = rows[i];
	}
	for (size_t i = 0; i < n_intents; i++) {
		const struct state_intent *in = &intents[i];

		/* An older intent may be superseded: by a row that `rows`
		 * lacks, or by a delete that the checkpoint covers. */
		if (in->source_index > known_to) {
			all[n_all++] = (struct state_row){
			    .key = in->key,
			    .kind = in->is_delete ? STATE_ROW_GONE
						  : STATE_ROW_OWNED,
			    .source_index = in->source_index,
			    .hash = in->hash,
			    .leased = in->leased};
		}
	}
	*out = all;
	if (n_all == n) {
		return n;
	}
	qsort(all, n_all, sizeof *all, by_key_then_newest);
	for (size_t i = 0; i < n_all; i++) {
		struct state_row row = all[i];

		if (!slice_eq(row.key, previous) &&
		    row.kind != STATE_ROW_GONE) {
			all[kept++] = row;
		}
		previous = row.key;
	}
	qsort(all, kept, sizeof *all, newest_first);
	return kept;
}

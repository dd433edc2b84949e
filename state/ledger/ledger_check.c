/* ledger_check.c: checks that no rows are missing when the ledger is read page
 * by page.
 *
 *   page 1 .. page n: rows counted
 *   commits between two pages: changes behind us are counted, too
 *   after the last page: is it the number that the counts say?
 *
 * A damaged page can make rows disappear while all others are good. Keys of
 * ours would then pass for foreign ones. The check is left out when a walk was
 * given up or started twice, and for a reader, as the agent beside it changes
 * the ledger. */
#include "state/state_int.h"

static struct slice walk_last(const struct ledger_walk *w)
{
	return slice_of(w->last, w->last_n);
}

void walk_change(struct ledger_walk *w, struct slice key, int rows)
{
	if (w->going && slice_cmp(key, walk_last(w)) <= 0) {
		w->rows += rows;
	}
}

static int64_t all_rows(const struct row_tally *t)
{
	int64_t n = 0;

	for (int k = STATE_ROW_OWNED; k < STATE_ROW_KINDS; k++) {
		n += t->rows[k];
	}
	return n;
}

static int check_count(struct state *st, int64_t route, int64_t rows,
		       struct kv_err *err)
{
	struct row_tally t;
	int status = tally_get(st, route, &t, err);

	if (status == KV_OK && all_rows(&t) != rows) {
		status = sql_broken(st, "ledger rows are missing", err);
	}
	return status;
}

int walk_page(struct state *st, int64_t route, struct slice after,
	      const struct state_row *rows, size_t n, bool end,
	      struct kv_err *err)
{
	struct ledger_walk *w;

	if ((st->flags & STATE_READ) != 0) {
		return KV_OK;
	}
	w = &memory_of(st, route)->walk;
	if (after.n == 0) {
		walk_clear(w);
		w->going = true;
	}
	if (!w->going || !slice_eq(after, walk_last(w))) {
		walk_clear(w); /* a page of another walk */
		return KV_OK;
	}
	w->rows += (int64_t)n;
	if (end) {
		int64_t seen = w->rows;

		walk_clear(w);
		return check_count(st, route, seen, err);
	}
	if (n > 0) {
		kv_free(w->last);
		w->last_n = rows[n - 1].key.n;
		w->last = kv_memdup(rows[n - 1].key.p, w->last_n);
	}
	return KV_OK;
}

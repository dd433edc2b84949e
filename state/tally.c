/* tally.c: keeps the numbers of a route's rows, so that nobody has to count
 * them. They share a row of the table `progress` with the checkpoint. */
#include "state/state_int.h"
#include "state/summary.h"

/* The counts as an array of numbers, in the order of their columns. */
enum { TALLY_COLUMNS = STATE_ROW_KINDS - 1 + 5 + STATE_CLASSES - 1 };

static void tally_numbers(struct row_tally *t, int64_t *numbers[TALLY_COLUMNS])
{
	size_t n = 0;

	for (int k = STATE_ROW_NONE + 1; k < STATE_ROW_KINDS; k++) {
		numbers[n++] = &t->rows[k];
	}
	numbers[n++] = &t->quarantine;
	numbers[n++] = &t->foreign;
	numbers[n++] = &t->last_conflict;
	numbers[n++] = &t->held;
	numbers[n++] = &t->hold;
	for (int c = STATE_CLASS_OTHER + 1; c < STATE_CLASSES; c++) {
		numbers[n++] = &t->classes[c];
	}
	POST(n == TALLY_COLUMNS);
}

/* The counts have a checksum, as the fuse of inferred deletes relies on them.
 */
static int64_t tally_sum(int64_t route, int64_t *const numbers[TALLY_COLUMNS])
{
	uint64_t parts[1 + TALLY_COLUMNS] = {(uint64_t)route};

	for (size_t i = 0; i < TALLY_COLUMNS; i++) {
		parts[1 + i] = (uint64_t)*numbers[i];
	}
	return sum_of_numbers(parts, KV_COUNT(parts));
}

int progress_add(struct state *st, int64_t route, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_PROGRESS_ADD);

	sql_int(&q, route);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

void progress_fail_missing(struct sql *q)
{
	sql_stop(q, KV_BROKEN, "a route without progress");
}

int tally_get(struct state *st, int64_t route, struct row_tally *t,
	      struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_TALLY_GET);
	int64_t *numbers[TALLY_COLUMNS];

	memset(t, 0, sizeof *t);
	tally_numbers(t, numbers);
	sql_int(&q, route);
	if (sql_next(&q)) {
		for (size_t i = 0; i < TALLY_COLUMNS; i++) {
			*numbers[i] = sql_get_int(&q);
		}
		if (sql_get_int(&q) != tally_sum(route, numbers)) {
			sql_stop(&q, KV_BROKEN, "a route's counts");
		}
	} else if (q.query.at_end && route != 0) {
		progress_fail_missing(&q);
	}
	return sql_close(&q, err);
}

int tally_set(struct state *st, int64_t route, struct row_tally *t,
	      struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_TALLY_SET);
	int64_t *numbers[TALLY_COLUMNS];

	tally_numbers(t, numbers);
	for (size_t i = 0; i < TALLY_COLUMNS; i++) {
		sql_int(&q, *numbers[i]);
	}
	sql_int(&q, tally_sum(route, numbers));
	sql_int(&q, route);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

int tally_add(struct state *st, int64_t route, struct row_tally *t,
	      struct kv_err *err)
{
	struct row_tally now;
	int64_t *more[TALLY_COLUMNS];
	int64_t *sums[TALLY_COLUMNS];
	int64_t any = 0;
	int status;

	tally_numbers(t, more);
	tally_numbers(&now, sums);
	for (size_t i = 0; i < TALLY_COLUMNS; i++) {
		any |= *more[i];
	}
	if (any == 0) {
		return KV_OK;
	}
	status = tally_get(st, route, &now, err);
	for (size_t i = 0; i < TALLY_COLUMNS; i++) {
		*sums[i] += *more[i];
	}
	return status == KV_OK ? tally_set(st, route, &now, err) : status;
}

uint64_t tally_count(int64_t n)
{
	return n < 0 ? 0 : (uint64_t)n;
}

uint64_t hold_id(const struct row_tally *t)
{
	return tally_count(t->hold) + 1;
}

static uint64_t yielded_of(const struct row_tally *t)
{
	return tally_count(t->rows[STATE_ROW_YIELDED] +
			   t->rows[STATE_ROW_OVERRIDDEN]);
}

static uint64_t stale_of(const struct row_tally *t)
{
	return tally_count(t->rows[STATE_ROW_STALE] + t->rows[STATE_ROW_CLAIM] +
			   t->rows[STATE_ROW_REVIVED]);
}

uint64_t tally_keys(const struct row_tally *t)
{
	return tally_count(t->rows[STATE_ROW_OWNED]) + yielded_of(t) +
	       stale_of(t);
}

int state_ledger_count(struct state *st, int64_t route, uint64_t *n,
		       struct kv_err *err)
{
	struct row_tally t;
	int status = tally_get(st, route, &t, err);

	*n = tally_keys(&t);
	return status;
}

int state_count_lists(struct state *st, int64_t route,
		      struct state_list_counts *counts, struct kv_err *err)
{
	struct slice prefix_key = slice_str(PREFIX_KEY);
	struct state_row row = {0};
	struct row_tally t;
	int status = tally_get(st, route, &t, err);

	if (status == KV_OK) {
		status = state_ledger_get(st, route, &prefix_key, 1, &row, err);
	}
	counts->has_prefix_value = state_row_is_ours(&row);
	counts->quarantine = tally_count(t.quarantine);
	counts->classes[STATE_CLASS_OTHER] = counts->quarantine;
	for (int c = STATE_CLASS_OTHER + 1; c < STATE_CLASSES; c++) {
		counts->classes[c] = tally_count(t.classes[c]);
		counts->classes[STATE_CLASS_OTHER] -= KV_MIN(
		    counts->classes[c], counts->classes[STATE_CLASS_OTHER]);
	}
	counts->quarantine -=
	    KV_MIN(counts->classes[STATE_CLASS_PARENT], counts->quarantine);
	counts->foreign = tally_count(t.foreign);
	counts->yielded = yielded_of(&t);
	counts->overridden = tally_count(t.rows[STATE_ROW_OVERRIDDEN]);
	counts->left = tally_count(t.rows[STATE_ROW_LEFT]);
	counts->stale = stale_of(&t);
	counts->held = tally_count(t.held);
	counts->hold = t.held > 0 ? hold_id(&t) : 0;
	counts->keys = tally_keys(&t);
	return status;
}

int state_details(struct state *st, int64_t route, struct state_details *out,
		  struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_DETAILS);

	*out = (struct state_details){0};
	sql_int(&q, route);
	if (sql_next(&q)) {
		out->intents = tally_count(sql_get_int(&q));
		out->leased = tally_count(sql_get_int(&q));
	}
	return sql_close(&q, err);
}

/* spaced.c: picks keys that are evenly spaced over a ledger.
 *
 * SQLite finds a position only by passing over all rows before it. So the keys
 * are kept in memory until enough rows have been written to move one of them
 * out of its part of the ledger. */
#include "state/ledger/spaced.h"

#include "state/state_int.h"

static int count_candidates(struct state *st, int64_t route, uint64_t *n,
			    struct kv_err *err)
{
	struct row_tally t;
	struct sql q;
	int status = tally_get(st, route, &t, err);

	if (status != KV_OK) {
		return status;
	}
	q = sql_open(st, SQL_LEDGER_COUNT_LEASED);
	sql_int(&q, route);
	if (sql_next(&q)) {
		*n = tally_count(t.rows[STATE_ROW_OWNED] - sql_get_int(&q));
	}
	return sql_close(&q, err);
}

static int pick(struct state *st, int64_t route, struct spaced *s,
		struct kv_err *err)
{
	struct slice from = slice_str("");
	uint64_t total = 0, position = 0, parts;
	struct sql q;
	int status = count_candidates(st, route, &total, err);

	spaced_clear(s);
	if (status != KV_OK) {
		return status;
	}
	parts = KV_MIN(total, (uint64_t)STATE_SPACED);
	q = sql_open(st, SQL_LEDGER_SKIP);
	for (uint64_t i = 0; i < parts; i++) {
		uint64_t middle = (2 * i + 1) * total / (2 * parts);

		sql_int(&q, route);
		sql_blob(&q, from);
		sql_u64(&q, middle - position);
		if (!sql_next(&q)) {
			break;
		}
		from = sql_get_blob(&q);
		from.p = kv_memdup(from.p, from.n);
		s->keys[s->n++] = from;
		position = middle;
		sql_again(&q);
	}
	status = sql_close(&q, err);
	if (status == KV_OK) {
		s->writes_left = total / STATE_SPACED / 2 + 1;
	}
	return status;
}

static bool are_candidates(const struct state_row *rows, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (rows[i].kind != STATE_ROW_OWNED || rows[i].leased) {
			return false;
		}
	}
	return true;
}

static int read_rows(struct state *st, int64_t route, struct spaced *s,
		     struct state_row *rows, struct kv_err *err)
{
	/* A reader does not see how many rows the agent writes. */
	bool is_current = s->writes_left > 0 && (st->flags & STATE_READ) == 0;
	int status;

	if (is_current) {
		status = ledger_read(st, route, s->keys, s->n, rows, err);
		if (status != KV_OK || are_candidates(rows, s->n)) {
			return status;
		}
	}
	status = pick(st, route, s, err);
	if (status != KV_OK) {
		return status;
	}
	return ledger_read(st, route, s->keys, s->n, rows, err);
}

int state_ledger_spaced(struct state *st, int64_t route, struct arena *arena,
			struct state_row rows[STATE_SPACED], size_t *found,
			struct kv_err *err)
{
	struct spaced *s = &memory_of(st, route)->spaced;
	int status = tx_begin(st, SQL_BEGIN_READ, err);

	*found = 0;
	if (status != KV_OK) {
		return status;
	}
	status = read_rows(st, route, s, rows, err);
	for (; status == KV_OK && *found < s->n; (*found)++) {
		rows[*found].key = slice_dup(arena, s->keys[*found]);
	}
	return tx_end(st, status, err);
}

/* yielded.c: the rows of keys that were left to a client or to another route.
 */
#include "state/ledger/yielded.h"

#include "state/state_int.h"

static int read_page(struct state *st, enum sql_id query, int64_t route,
		     struct slice after, size_t limit, struct arena *arena,
		     struct state_row **rows, size_t *n, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_READ, err);
	struct sql q;

	*rows = NULL;
	*n = 0;
	if (status != KV_OK) {
		return status;
	}
	q = sql_open(st, query);
	sql_int(&q, route);
	sql_blob(&q, after);
	sql_int(&q, (int64_t)limit);
	ledger_rows(&q, route, arena, rows, n);
	return tx_end(st, sql_close(&q, err), err);
}

int state_yielded_page(struct state *st, int64_t route, struct slice after,
		       size_t limit, struct arena *arena,
		       struct state_row **rows, size_t *n, struct kv_err *err)
{
	return read_page(st, SQL_LEDGER_YIELDED_PAGE, route, after, limit,
			 arena, rows, n, err);
}

int state_yielded_leased_page(struct state *st, int64_t route,
			      struct slice after, size_t limit,
			      struct arena *arena, struct state_row **rows,
			      size_t *n, struct kv_err *err)
{
	return read_page(st, SQL_LEDGER_LEASED_PAGE, route, after, limit, arena,
			 rows, n, err);
}

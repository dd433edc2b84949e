/* yielded.c: the rows of keys that were left to another client's lease. */
#include "state/ledger/yielded.h"

#include "state/state_int.h"

int state_yielded_leased_page(struct state *st, int64_t route,
			      struct slice after, size_t limit,
			      struct arena *arena, struct state_row **rows,
			      size_t *n, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_READ, err);
	struct sql q;

	*rows = NULL;
	*n = 0;
	if (status != KV_OK) {
		return status;
	}
	q = sql_open(st, SQL_LEDGER_LEASED_PAGE);
	sql_int(&q, route);
	sql_int(&q, STATE_ROW_YIELDED);
	sql_blob(&q, after);
	sql_int(&q, (int64_t)limit);
	ledger_rows(&q, route, arena, rows, n);
	return tx_end(st, sql_close(&q, err), err);
}

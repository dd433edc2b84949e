/* leased.c: the rows of the copies that were put on a lease. */
#include "state/state_int.h"

int state_ledger_leased(struct state *st, int64_t route, struct arena *arena,
			struct state_row **rows, size_t *n, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_READ, err);
	struct sql q;

	*rows = NULL;
	*n = 0;
	if (status != KV_OK) {
		return status;
	}
	q = sql_open(st, SQL_LEDGER_LEASED_OURS);
	sql_int(&q, route);
	ledger_rows(&q, route, arena, rows, n);
	return tx_end(st, sql_close(&q, err), err);
}

/* leased.c: the rows of the copies that were put on a lease. */
#include "state/ledger/leased.h"

#include "state/state_int.h"

int state_leased_page(struct state *st, int64_t route, struct slice after,
		      size_t limit, struct arena *arena,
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
	sql_blob(&q, after.n > 0 ? after : slice_str(""));
	sql_int(&q, (int64_t)KV_MIN(limit, (size_t)INT64_MAX));
	ledger_rows(&q, route, arena, rows, n);
	return tx_end(st, sql_close(&q, err), err);
}

int state_leases_in_use(struct state *st, int64_t route, struct arena *arena,
			struct state_lease_use **uses, size_t *n,
			struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_READ, err);
	size_t cap = 0;
	struct sql q;

	*uses = NULL;
	*n = 0;
	if (status != KV_OK) {
		return status;
	}
	q = sql_open(st, SQL_LEDGER_LEASES);
	sql_int(&q, route);
	while (sql_next(&q)) {
		struct state_lease_use *use =
		    arena_room(arena, (void **)uses, &cap, *n, sizeof *use);

		use->lease = sql_get_lease(&q);
		use->keys = sql_get_u64(&q);
		(*n)++;
	}
	return tx_end(st, sql_close(&q, err), err);
}

int state_leases_count(struct state *st, int64_t route,
		       struct state_lease_use *uses, size_t n,
		       struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_READ, err);
	struct sql q;

	if (status != KV_OK) {
		return status;
	}
	q = sql_open(st, SQL_LEDGER_LEASE_KEYS);
	for (size_t i = 0; i < n; i++) {
		sql_int(&q, route);
		sql_u64(&q, uses[i].lease.id);
		uses[i].keys = sql_next(&q) ? sql_get_u64(&q) : 0;
		sql_again(&q);
	}
	return tx_end(st, sql_close(&q, err), err);
}

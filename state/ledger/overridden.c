/* overridden.c: counts the keys that a route has yielded to earlier routes.
 * ledger_put() keeps that count up to date. */
#include "state/ledger/stored_row.h"
#include "state/state_int.h"

int overridden_count(struct state *st, int64_t route, uint64_t *n,
		     struct kv_err *err)
{
	struct state_row row = {.kind = STATE_ROW_OVERRIDDEN};
	struct stored_row like = state_row_encode(&row);
	struct memory *m = memory_of(st, route);
	int status = KV_OK;

	if (!m->knows_overridden) {
		struct sql q = sql_open(st, SQL_LEDGER_COUNT_LIKE);

		sql_int(&q, route);
		sql_int(&q, like.kind);
		sql_u64(&q, like.version_a);
		sql_u64(&q, like.version_b);
		m->overridden = sql_next(&q) ? (uint64_t)sql_get_int(&q) : 0;
		status = sql_close(&q, err);
		m->knows_overridden =
		    status == KV_OK && (st->flags & STATE_READ) == 0;
	}
	*n = m->overridden;
	return status;
}

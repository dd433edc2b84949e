/* lease.c: the session at the target that holds a route's leased copies, one
 * row for each route. The row has a checksum: a damaged one could make us renew
 * somebody else's lease. */
#include "state/state_int.h"

static int64_t lease_sum(int64_t route, const struct state_lease *lease)
{
	uint8_t bytes[24];
	struct pack b = {.p = bytes};

	pack_u64(&b, (uint64_t)route);
	pack_u64(&b, sum_part(slice_str(lease->id)));
	pack_u64(&b, lease->ttl_ms);
	return sum_of(slice_of(b.p, b.n));
}

int state_lease_load(struct state *st, int64_t route, struct state_lease *lease,
		     struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_LEASE_LOAD);

	memset(lease, 0, sizeof *lease);
	sql_int(&q, route);
	if (sql_next(&q)) {
		sql_get_text(&q, lease->id, sizeof lease->id);
		lease->ttl_ms = sql_get_u64(&q);
		if (sql_get_int(&q) != lease_sum(route, lease)) {
			sql_stop(&q, KV_BROKEN, "a lease");
		}
	}
	return sql_close(&q, err);
}

static int save(struct state *st, int64_t route,
		const struct state_lease *lease, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_LEASE_SAVE);

	sql_int(&q, route);
	sql_text(&q, lease->id);
	sql_u64(&q, lease->ttl_ms);
	sql_int(&q, lease_sum(route, lease));
	(void)sql_run(&q);
	return sql_close(&q, err);
}

int state_lease_save(struct state *st, int64_t route,
		     const struct state_lease *lease, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_WRITE, err);

	PRE(memchr(lease->id, '\0', sizeof lease->id) != NULL);
	return status == KV_OK ? tx_end(st, save(st, route, lease, err), err)
			       : status;
}

/* lease.c: the lease at the target that a route's leased keys belong to, one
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

/* Keys of the earlier lease are missing, or will be. The next start has to
 * reconcile, even after a crash. */
static int make_incomplete(struct state *st, int64_t route, bool new_ttl,
			   struct kv_err *err)
{
	struct state_checkpoint cp;
	int status = state_checkpoint_load(st, route, &cp, err);

	if (status == KV_OK && cp.complete) {
		cp.complete = false;
		cp.is_settings_pass = new_ttl;
		status = checkpoint_save(st, route, &cp, err);
	}
	return status;
}

int state_lease_save(struct state *st, int64_t route,
		     const struct state_lease *lease, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_WRITE, err);
	struct state_lease old = {0};

	PRE(memchr(lease->id, '\0', sizeof lease->id) != NULL);
	if (status != KV_OK) {
		return status;
	}
	status = state_lease_load(st, route, &old, err);
	if (status == KV_OK) {
		status = save(st, route, lease, err);
	}
	if (status == KV_OK) {
		status = make_incomplete(st, route, old.ttl_ms != lease->ttl_ms,
					 err);
	}
	return tx_end(st, status, err);
}

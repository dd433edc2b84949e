/* kvfile_leases.c: reads and writes the leases that keys had at their server. A
 * lease belongs to one version of a key, so any other write ends it. */
#include "store/sqlite/kvfile_sql.h"

int kvfile_get_lease(struct kvfile *f, sqlite3_stmt *row, bool *leased,
		     struct key_lease *lease)
{
	struct query q = query_of(f, KVFILE_LEASE);

	if (!f->tells_leases || !f->has[SCHEMA_LEASES]) {
		return SQLITE_OK;
	}
	query_bind_bytes(&q, 1, stmt_column(row, 0));
	query_bind_uint(&q, 2, (uint64_t)sqlite3_column_int64(row, 1));
	*leased = query_step(&q);
	if (*leased) {
		lease->id = query_uint(&q, 0);
		lease->ttl_s =
		    (uint32_t)KV_MIN(query_uint(&q, 1), (uint64_t)UINT32_MAX);
	}
	return query_close(&q);
}

int kvfile_put_lease(struct kvfile *f, struct slice key,
		     const struct store_op *op)
{
	struct query q;
	int rc;

	if (!op->leased) {
		return SQLITE_OK;
	}
	rc = kvfile_add_part(f, SCHEMA_LEASES);
	if (rc != SQLITE_OK) {
		return rc;
	}
	q = query_of(f, KVFILE_ADD_LEASE);
	query_bind_bytes(&q, 1, key);
	query_bind_uint(&q, 2, op->index);
	query_bind_uint(&q, 3, op->lease.id & INT64_MAX);
	query_bind_uint(&q, 4, op->lease.ttl_s);
	return query_finish(&q);
}

int kvfile_prune_leases(struct kvfile *f)
{
	struct query q = query_of(f, KVFILE_PRUNE_LEASES);
	uint64_t oldest = 0;

	if (!f->has[SCHEMA_LEASES]) {
		return SQLITE_OK;
	}
	q.rc = kvfile_oldest(f, &oldest);
	query_bind_uint(&q, 1, oldest);
	return query_finish(&q);
}

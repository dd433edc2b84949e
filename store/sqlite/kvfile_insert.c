/* kvfile_insert.c: inserts a run of new keys with one statement, as in a first
 * copy. That takes half the time of a statement for each key, because SQLite
 * opens its tables and saves the counter of kv_log once for the whole run.
 *
 * The result must be the same as that of single inserts. So there are no runs
 * where more happens for a key than one new row in kv_log: in a file with a
 * history, with attributes or leases, or with a user's own triggers. */
#include "store/sqlite/kvfile_sql.h"

/* SQLite copies the rows of a run to a temporary table. With larger values,
 * that costs more than it saves, and may need a temporary file. */
#define RUN_VALUE_MAX 1024

static bool is_plain_file(const struct kvfile *f)
{
	return !f->has[SCHEMA_HISTORY] && !f->has[SCHEMA_ATTRS] &&
	       !f->has[SCHEMA_LEASES] && !f->has_other_triggers;
}

static bool is_plain_create(const struct store_op *op)
{
	return op->kind == STORE_OP_PUT && op->guard == STORE_GUARD_ABSENT &&
	       op->attrs.n == 0 && !op->leased && op->value.n <= RUN_VALUE_MAX;
}

/* Do the operations create small values, in ascending order of their keys? */
static bool is_run(const struct store_op *ops, const struct slice *keys)
{
	for (size_t i = 0; i < KVFILE_RUN; i++) {
		if (!is_plain_create(&ops[i]) ||
		    (i > 0 && slice_cmp(keys[i - 1], keys[i]) >= 0)) {
			return false;
		}
	}
	return true;
}

/* Does the file have a key from the first to the last one of the run? If not,
 * all their guards hold. */
static int find_key_in_range(struct kvfile *f, const struct slice *keys,
			     bool *found)
{
	struct query q = query_of(f, KVFILE_ANY_BETWEEN);

	query_bind_bytes(&q, 1, keys[0]);
	query_bind_bytes(&q, 2, keys[KVFILE_RUN - 1]);
	*found = query_step(&q);
	return query_close(&q);
}

static int insert_rows(struct kvfile *f, const struct store_op *ops,
		       const struct slice *keys)
{
	struct query q = query_of(f, KVFILE_INSERT_RUN);

	for (int i = 0; i < KVFILE_RUN; i++) {
		query_bind_text(&q, 2 * i + 1, keys[i]);
		query_bind_text(&q, 2 * i + 2, ops[i].value);
	}
	return query_finish(&q);
}

/* The run has added the last rows of kv_log, one for each key. */
static int set_results(struct kvfile *f, struct store_op *ops)
{
	int64_t newest = 0;
	int rc = kvfile_run(f, KVFILE_NEWEST, &newest);

	for (size_t i = 0; i < KVFILE_RUN && rc == SQLITE_OK; i++) {
		ops[i].status = KV_OK;
		ops[i].index = (uint64_t)newest - (KVFILE_RUN - 1) + i;
		ops[i].version.a = ops[i].index;
	}
	return rc;
}

int kvfile_insert_run(struct kvfile *f, struct store_op *ops,
		      const struct slice *keys, bool *done)
{
	bool is_occupied;
	int rc;

	*done = false;
	if (!is_plain_file(f) || !is_run(ops, keys)) {
		return SQLITE_OK;
	}
	rc = find_key_in_range(f, keys, &is_occupied);
	if (rc != SQLITE_OK || is_occupied) {
		return rc;
	}
	*done = true;
	rc = insert_rows(f, ops, keys);
	return rc == SQLITE_OK ? set_results(f, ops) : rc;
}

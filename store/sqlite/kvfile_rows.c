/* kvfile_rows.c: finds the row of one key, or the rows of a range of keys, in
 * the present or in a view of the past.
 *
 * A view takes a key from the table kv if the key has not changed since the
 * view's revision, and otherwise from kv_past. schema.h explains the tables.
 *
 * The static functions that take `row` return SQLITE_OK or an error. They set
 * *row to the statement that has the row, or to NULL if there is none. */
#include "store/sqlite/kvfile_sql.h"

static uint64_t revision_of(sqlite3_stmt *row)
{
	return (uint64_t)sqlite3_column_int64(row, COLUMN_REVISION);
}

static bool has_value(sqlite3_stmt *row)
{
	return sqlite3_column_type(row, COLUMN_VALUE) != SQLITE_NULL;
}

/* Runs a statement that returns at most one row. */
static int step_once(sqlite3_stmt *s, sqlite3_stmt **row)
{
	int rc = sqlite3_step(s);

	*row = rc == SQLITE_ROW ? s : NULL;
	return rc == SQLITE_ROW || rc == SQLITE_DONE ? SQLITE_OK : rc;
}

/* ---- one key ------------------------------------------------------------- */

/* Finds the key in kv_past, as the view shows it. */
static int find_past(struct kvfile *f, struct slice key, sqlite3_stmt **row)
{
	sqlite3_stmt *s = f->stmts[KVFILE_WAS];
	int rc;

	*row = NULL;
	(void)sqlite3_reset(s);
	(void)sqlite3_bind_int64(s, 2, (int64_t)f->view.shown.revision);
	(void)sqlite3_bind_int64(s, 3, (int64_t)f->view.at.revision);
	/* SQLite must copy the key: is_last_lookup() reads it after the scan
	 * that it came from has moved on. */
	rc = sqlite3_bind_blob64(s, 1, key.n == 0 ? "" : (const void *)key.p,
				 key.n, SQLITE_TRANSIENT);
	if (rc == SQLITE_OK) {
		rc = step_once(s, row);
	}
	/* Without a value, the key was deleted, or not yet created. */
	if (*row != NULL && !has_value(*row)) {
		*row = NULL;
	}
	return rc;
}

static int find_row(struct kvfile *f, struct slice key, sqlite3_stmt **row)
{
	sqlite3_stmt *s = f->stmts[KVFILE_GET];
	int rc;

	*row = NULL;
	(void)sqlite3_reset(s);
	rc = stmt_bind_bytes(s, 1, key);
	if (rc == SQLITE_OK) {
		rc = step_once(s, row);
	}
	if (rc != SQLITE_OK || !f->view.on) {
		return rc;
	}
	if (*row == NULL || revision_of(*row) > f->view.shown.revision) {
		return find_past(f, key, row);
	}
	return SQLITE_OK;
}

/* Sets *row to NULL if it is a znode that the view has to show as a directory.
 *
 * A znode with null data is a key only while it has no children, as at the end
 * of a recursive delete. If the view undoes the deletes of its children, it is
 * a directory again: as a key, it would be restored with empty data. */
static int hide_directory(struct kvfile *f, sqlite3_stmt **row)
{
	struct query q = query_of(f, KVFILE_IS_PARENT);
	bool was_null = false;

	if (*row == NULL || !f->view.undoes_deletes) {
		return SQLITE_OK;
	}
	q.rc = kvfile_was_null(f, *row, &was_null);
	query_bind_bytes(&q, 1, stmt_column(*row, COLUMN_KEY));
	query_bind_uint(&q, 2, f->view.shown.revision);
	query_bind_uint(&q, 3, f->view.at.revision);
	query_bind_uint(&q, 4, revision_of(*row));
	if (was_null && query_step(&q) && query_uint(&q, 0) != 0) {
		*row = NULL;
	}
	return query_close(&q);
}

int kvfile_find(struct kvfile *f, struct slice key, sqlite3_stmt **row)
{
	int rc = find_row(f, key, row);

	return rc == SQLITE_OK ? hide_directory(f, row) : rc;
}

/* ---- a range of keys ----------------------------------------------------- */

int kvfile_rows(struct kvfile *f, const struct kvfile_range *r, bool values)
{
	int rc;

	if (f->view.on) {
		f->rows = f->stmts[KVFILE_SCAN_PAST];
	} else {
		f->rows = f->stmts[values ? KVFILE_SCAN : KVFILE_NAMES];
	}
	(void)sqlite3_reset(f->rows);
	if (f->view.on) {
		/* is_last_lookup() must not see a key of an earlier range. */
		(void)sqlite3_reset(f->stmts[KVFILE_WAS]);
		(void)sqlite3_bind_int64(f->rows, 3,
					 (int64_t)f->view.shown.revision);
		(void)sqlite3_bind_int(f->rows, 4, values);
	}
	rc = stmt_bind_bytes(f->rows, 1, r->low);
	return rc == SQLITE_OK ? stmt_bind_bytes(f->rows, 2, r->high) : rc;
}

/* Was this the last key that find_past() looked for? */
static bool is_last_lookup(const struct kvfile *f, struct slice key)
{
	sqlite3_stmt *past = f->stmts[KVFILE_WAS];

	return sqlite3_data_count(past) > 0 &&
	       slice_eq(key, stmt_column(past, COLUMN_KEY));
}

/* Finds what the key was before a change that the view ignores. There is no row
 * if the view lacks the key, or if another candidate provides it. */
static int find_earlier(struct kvfile *f, struct slice key, sqlite3_stmt **row)
{
	int rc;

	if (is_last_lookup(f, key)) {
		*row = NULL;
		return SQLITE_OK;
	}
	if (!f->view.undoes_deletes) {
		return find_past(f, key, row);
	}
	rc = find_row(f, key, row);
	/* The key was created again, so its row in kv is a candidate too. */
	if (*row == f->stmts[KVFILE_GET]) {
		*row = NULL;
	}
	return rc;
}

/* Finds the row, if any, that the view shows for the scan's present candidate.
 *
 * In a view, the scan returns a candidate for each key that exists now, and one
 * without a value for each delete. If the statement itself left out those that
 * the view lacks, each page could search one of the tables to its end. */
static int row_for_candidate(struct kvfile *f, sqlite3_stmt **row)
{
	sqlite3_stmt *candidate = f->rows;
	bool is_delete = !has_value(candidate);
	uint64_t revision = revision_of(candidate);
	int rc = SQLITE_OK;

	if (is_delete && revision <= f->view.at.revision) {
		*row = NULL;
	} else if (!is_delete && revision <= f->view.shown.revision) {
		*row = candidate;
	} else {
		rc = find_earlier(f, stmt_column(candidate, COLUMN_KEY), row);
	}
	return rc == SQLITE_OK ? hide_directory(f, row) : rc;
}

int kvfile_next_row(struct kvfile *f, sqlite3_stmt **row)
{
	int rc;

	if (!f->view.on) {
		*row = f->rows;
		return sqlite3_step(f->rows);
	}
	while ((rc = sqlite3_step(f->rows)) == SQLITE_ROW) {
		rc = row_for_candidate(f, row);
		if (rc != SQLITE_OK) {
			return rc;
		}
		if (*row != NULL) {
			return SQLITE_ROW;
		}
	}
	return rc;
}

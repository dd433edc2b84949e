/* kvfile.c: starts and ends transactions.
 *
 * kvfile_begin():
 *   1. Is the file at the path still the one that is open? If not, close it and
 *     open the other one: create or check its tables, and raise `epoch`.
 *   2. Give it the URI's options, if it lacks them (kvfile_options.c).
 *   3. BEGIN
 *   4. If the schema was changed, check it again.
 *   5. Read the latest revision and the identity of the file.
 *   6. For a write to a file with history, record its time.
 */
#include "store/sqlite/kvfile.h"

#include <stdio.h>

#include "store/base/log.h"
#include "store/base/point.h"
#include "store/sqlite/kvfile_sql.h"

/* Records the identity of the file. If it has changed although the file is
 * still the same, a backup was restored into it: raises the epoch. */
static void take_identity(struct kvfile *f, const char *identity)
{
	if (strcmp(f->identity, identity) == 0) {
		return;
	}
	if (f->identity[0] != '\0') {
		f->epoch++;
	}
	(void)snprintf(f->identity, sizeof f->identity, "%s", identity);
}

static int read_head(struct kvfile *f, struct kvfile_head *head,
		     struct kv_err *err)
{
	struct query q = query_of(f, KVFILE_HEAD);
	int rc;

	if (query_need_row(&q)) {
		const char *identity =
		    (const char *)sqlite3_column_text(q.s, 0);

		head->floor = query_uint(&q, 1);
		head->index = query_uint(&q, 2);
		head->may_be_reused = query_uint(&q, 3) != 0;
		if (identity != NULL) {
			take_identity(f, identity);
		} else {
			q.rc = SQLITE_NOMEM;
		}
	}
	rc = query_close(&q);
	return rc == SQLITE_OK ? KV_OK
			       : kvfile_fail(f, rc, "reading its state", err);
}

/* Checks the tables again if somebody has changed the schema. */
static int recheck_schema(struct kvfile *f, struct kv_err *err)
{
	int64_t version = 0;
	int rc = kvfile_run(f, KVFILE_SCHEMA, &version);

	if (rc != SQLITE_OK) {
		return kvfile_fail(f, rc, "reading its schema", err);
	}
	if (version != f->schema_version) {
		int rv = kvfile_load_schema(f, err);

		if (rv != KV_OK) {
			return rv;
		}
		f->schema_version = version;
	}
	return KV_OK;
}

/* Runs a statement on this write's row of kv_times, and one that sets
 * kv_history.clock. */
static int run_on_time(struct kvfile *f, enum kvfile_stmt row,
		       enum kvfile_stmt clock)
{
	int rc;

	(void)sqlite3_bind_int64(f->stmts[row], 1, (int64_t)f->first);
	rc = kvfile_run(f, row, NULL);
	return rc == SQLITE_OK ? kvfile_run(f, clock, NULL) : rc;
}

int kvfile_begin_bare(struct kvfile *f, enum kvfile_mode mode,
		      struct kvfile_head *head, struct kv_err *err)
{
	bool writes = mode == KVFILE_WRITE || mode == KVFILE_UPKEEP;
	int rv, rc = SQLITE_OK;

	if (!f->view.is_pinned || sqlite3_get_autocommit(f->h)) {
		rc = kvfile_run(f, writes ? KVFILE_BEGIN_WRITE : KVFILE_BEGIN,
				NULL);
	}
	if (rc != SQLITE_OK) {
		return kvfile_fail(f, rc, "starting", err);
	}
	/* SQLite begins to write a read-only file without an error. */
	if (writes && sqlite3_db_readonly(f->h, "main") == 1) {
		rv = kv_fail(err, KV_DENIED, "%s: this file can only be read",
			     f->path);
	} else {
		rv = recheck_schema(f, err);
	}
	if (rv == KV_OK) {
		rv = read_head(f, head, err);
	}
	if (rv != KV_OK) {
		kvfile_end(f);
	}
	return rv;
}

/* Like kvfile_begin_bare(), but nobody learns a revision that a later change
 * could get again. A watch would miss that change. */
static int begin_reserved(struct kvfile *f, enum kvfile_mode mode,
			  struct kvfile_head *head, struct kv_err *err)
{
	int rv = kvfile_begin_bare(f, mode, head, err);

	while (rv == KV_OK && head->may_be_reused && !f->only_peeks) {
		int rc;

		if (f->view.on || sqlite3_db_readonly(f->h, "main") == 1) {
			if (!f->told_reuse) {
				LOG_WARN("sqlite: after a statement that OR "
					 "FAIL has stopped, the next change "
					 "may be missed; give kvmirror write "
					 "access to the file",
					 LOG_S("file", f->path));
			}
			f->told_reuse = true;
			break;
		}
		kvfile_end(f);
		rc = kvfile_run(f, KVFILE_RESERVE, NULL);
		if (rc != SQLITE_OK) {
			return kvfile_fail(f, rc, "counting its revisions",
					   err);
		}
		rv = kvfile_begin_bare(f, mode, head, err);
	}
	return rv;
}

int kvfile_begin(struct kvfile *f, enum kvfile_mode mode,
		 struct kvfile_head *head, struct kv_err *err)
{
	bool create = f->create && (mode != KVFILE_READ_ONLY || f->epoch == 0);
	int rv, rc;

	if (kvfile_is_canceled(f)) {
		return kv_fail(err, KV_CANCELED, "%s: canceled", f->path);
	}
	if (f->view.on && mode == KVFILE_WRITE) {
		return kv_fail(err, KV_DENIED, "%s: " KVFILE_VIEW_IS_READ_ONLY,
			       f->path);
	}
	rv = kvfile_be_open(f, create, err);
	if (rv == KV_OK) {
		rv = kvfile_apply_options(f, err);
	}
	if (rv == KV_OK) {
		rv = begin_reserved(f, mode, head, err);
	}
	if (rv != KV_OK || mode != KVFILE_WRITE || !f->has[SCHEMA_HISTORY]) {
		return rv;
	}
	f->first = head->index + 1;
	rc = kvfile_add_part(f, SCHEMA_JUMPS);
	if (rc == SQLITE_OK) {
		rc = run_on_time(f, KVFILE_OPEN_TIME, KVFILE_OURS);
	}
	if (rc != SQLITE_OK) {
		rv = kvfile_fail(f, rc, "writing its history", err);
		kvfile_end(f);
	}
	return rv;
}

void kvfile_end(struct kvfile *f)
{
	f->first = 0;
	for (size_t i = 0; i < KVFILE_STMTS; i++) {
		if (f->stmts[i] != NULL) {
			(void)sqlite3_reset(f->stmts[i]);
			(void)sqlite3_clear_bindings(f->stmts[i]);
		}
	}
	if (!f->view.is_pinned && !sqlite3_get_autocommit(f->h)) {
		(void)kvfile_run(f, KVFILE_ROLLBACK, NULL);
	}
}

int kvfile_commit(struct kvfile *f, struct kv_err *err)
{
	int rc = f->first == 0
		     ? SQLITE_OK
		     : run_on_time(f, KVFILE_DROP_TIME, KVFILE_THEIRS);
	int rv = KV_OK;

	if (rc == SQLITE_OK) {
		rc = kvfile_prune_attrs(f);
	}
	if (rc == SQLITE_OK) {
		rc = kvfile_prune_leases(f);
	}
	if (rc == SQLITE_OK) {
		rc = POINT_FAILS("sqlite.commit")
			 ? SQLITE_IOERR_FSYNC
			 : kvfile_run(f, KVFILE_COMMIT, NULL);
	}
	if (rc == SQLITE_OK && POINT_FAILS("sqlite.committed")) {
		rc = SQLITE_IOERR_FSYNC;
	}
	if (rc != SQLITE_OK) {
		rv = kvfile_fail(f, rc, "committing", err);
	}
	/* The commit may have reached the disk in spite of the error. */
	if ((rc & 0xff) == SQLITE_IOERR) {
		err->status = rv = KV_UNKNOWN_OUTCOME;
	}
	kvfile_end(f);
	return rv;
}

int kvfile_check_changed(struct kvfile *f, bool *changed, struct kv_err *err)
{
	uint64_t epoch = f->epoch;
	int64_t version = 0;
	int rv = kvfile_be_open(f, false, err);
	int rc;

	if (rv != KV_OK) {
		return rv;
	}
	rc = kvfile_run(f, KVFILE_DATA, &version);
	if (rc != SQLITE_OK) {
		return kvfile_fail(f, rc, "checking for changes", err);
	}
	*changed = version != f->data_version || f->epoch != epoch;
	f->data_version = version;
	return KV_OK;
}

void kvfile_origin(const struct kvfile *f, const struct kvfile_head *head,
		   struct store_origin *origin)
{
	memcpy(origin->identity, f->identity, sizeof origin->identity);
	origin->index = head->index;
	origin->epoch = f->epoch;
}

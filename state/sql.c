/* sql.c: prepared statements, cursors, transactions, and what SQLite's codes
 * mean for a caller. */
#include "state/sql.h"

#include <errno.h>

#include "state/state_int.h"
#include "store/base/point.h"

static const char *const sql_texts[SQL_COUNT] = {
#define X(name, text) text,
    SQL_MAP(X)
#undef X
};

/* ---- errors */

int sql_broken(const struct state *st, const char *what, struct kv_err *err)
{
	return kv_fail(err, KV_BROKEN,
		       "state file %s is damaged: %s; move it, %s-wal and "
		       "%s-shm away: the next start reconciles",
		       st->path, what, st->path, st->path);
}

static const char *message(struct state *st, int rc)
{
	if (sqlite3_extended_errcode(st->db) == rc) {
		return sqlite3_errmsg(st->db);
	}
	return sqlite3_errstr(rc);
}

static int fail_denied(struct state *st, int rc, struct kv_err *err)
{
	return kv_fail(err, KV_DENIED,
		       "state file %s: %s; the file and its directory must be "
		       "writable by this user",
		       st->path, message(st, rc));
}

static int fail_io(struct state *st, int rc, struct kv_err *err)
{
	/* SQLite forgets the errno of a write that failed in a COMMIT. */
	int errnum =
	    st->errnum != 0 ? st->errnum : sqlite3_system_errno(st->db);

	if (rc == SQLITE_IOERR_NOMEM || rc == SQLITE_IOERR_SHMMAP) {
		errnum = errnum == 0 ? ENOMEM : errnum;
	}
	if (rc == SQLITE_IOERR_GETTEMPPATH) {
		return kv_fail(
		    err, KV_DENIED,
		    "SQLite cannot find a directory for its temporary files: "
		    "set SQLITE_TMPDIR to one that this user can write to");
	}
	/* For some errors of its own SQLite leaves an earlier errno. */
	if ((rc & 0xff) == SQLITE_CANTOPEN &&
	    file_status(errnum) == KV_BROKEN) {
		return fail_denied(st, rc, err);
	}
	if (errnum == 0) {
		return sql_broken(st, sqlite3_errstr(rc), err);
	}
	return file_fail(st->path, sqlite3_errstr(rc), errnum, err);
}

int sql_fail(struct state *st, int rc, struct kv_err *err)
{
	PRE(rc != SQLITE_OK && rc != SQLITE_ROW && rc != SQLITE_DONE);
	if (rc == SQLITE_READONLY_DBMOVED) {
		return kv_fail(err, KV_BROKEN,
			       "state file %s was moved or deleted while open; "
			       "put it back or start again",
			       st->path);
	}
	if (rc == SQLITE_ERROR && sqlite3_errcode(st->db) == SQLITE_NOMEM) {
		/* sqlite3_deserialize returns this when memory is out */
		rc = SQLITE_NOMEM;
	}
	switch (rc & 0xff) {
	case SQLITE_NOMEM:
		return kv_fail(err, KV_NO_MEMORY, "no memory for state file %s",
			       st->path);
	case SQLITE_FULL:
		return kv_fail(err, KV_NO_SPACE,
			       "no space for state file %s or for SQLite's "
			       "temporary files (SQLITE_TMPDIR)",
			       st->path);
	case SQLITE_IOERR:
	case SQLITE_CANTOPEN:
		return fail_io(st, rc, err);
	case SQLITE_READONLY:
	case SQLITE_PERM:
	case SQLITE_AUTH:
		return fail_denied(st, rc, err);
	case SQLITE_BUSY:
	case SQLITE_LOCKED:
	case SQLITE_PROTOCOL:
		return kv_fail(err, KV_CANNOT_LOCK,
			       "state file %s is locked by another program",
			       st->path);
	case SQLITE_TOOBIG:
		return kv_fail(err, KV_TOO_LARGE,
			       "state file %s: a row would be too large",
			       st->path);
	default:
		return sql_broken(st, message(st, rc), err);
	}
}

/* ---- cursors */

struct sql sql_open(struct state *st, enum sql_id id)
{
	struct sql q = {.st = st, .query = {.s = st->stmts[id]}};

	PRE(IN(0, (int)id, SQL_COUNT - 1));
	if (q.query.s != NULL) {
		PRE(!sqlite3_stmt_busy(q.query.s));
		return q;
	}
	errno = 0;
	q.query.rc =
	    sqlite3_prepare_v3(st->db, sql_texts[id], -1,
			       SQLITE_PREPARE_PERSISTENT, &q.query.s, NULL);
	st->errnum = errno;
	st->stmts[id] = q.query.s;
	return q;
}

struct sql sql_open_once(struct state *st, const char *text)
{
	return (struct sql){.st = st, .query = query_prepare(st->db, text)};
}

bool sql_is_ok(const struct sql *q)
{
	return q->query.rc == SQLITE_OK;
}

void sql_int(struct sql *q, int64_t value)
{
	sql_u64(q, (uint64_t)value);
}

void sql_u64(struct sql *q, uint64_t value)
{
	query_bind_uint(&q->query, ++q->param, value);
}

void sql_blob(struct sql *q, struct slice bytes)
{
	query_bind_bytes(&q->query, ++q->param, bytes);
}

void sql_blob_copy(struct sql *q, struct slice bytes)
{
	if (bytes.n == 0) {
		sql_blob(q, bytes);
	} else if (query_can_bind(&q->query, ++q->param)) {
		q->query.rc = sqlite3_bind_blob64(q->query.s, q->param, bytes.p,
						  bytes.n, SQLITE_TRANSIENT);
	}
}

void sql_text(struct sql *q, const char *text)
{
	PRE(text != NULL);
	query_bind_string(&q->query, ++q->param, text);
}

void sql_null(struct sql *q)
{
	query_bind_null(&q->query, ++q->param);
}

bool sql_next(struct sql *q)
{
	bool has_row;

	if (!query_can_step(&q->query)) {
		return false;
	}
	if (q->st->in_tx && sqlite3_get_autocommit(q->st->db) != 0) {
		/* SQLite has rolled the transaction back. The next statement
		 * would be saved without the earlier ones. */
		q->query.rc = SQLITE_ABORT_ROLLBACK;
		return false;
	}
	errno = 0;
	has_row = query_next(&q->query);
	q->st->errnum = errno;
	q->column = 0;
	return has_row;
}

int64_t sql_run(struct sql *q)
{
	while (sql_next(q)) {
	}
	return q->query.at_end ? sqlite3_changes64(q->st->db) : 0;
}

void sql_again(struct sql *q)
{
	query_rewind(&q->query);
	q->param = 0;
}

int64_t sql_get_int(struct sql *q)
{
	return (int64_t)sql_get_u64(q);
}

uint64_t sql_get_u64(struct sql *q)
{
	return query_uint(&q->query, q->column++);
}

struct slice sql_get_blob(struct sql *q)
{
	struct slice bytes = stmt_column(q->query.s, q->column++);

	if (bytes.p == NULL && sqlite3_errcode(q->st->db) == SQLITE_NOMEM) {
		sql_stop(q, KV_NO_MEMORY, "no memory to read a row");
	}
	return bytes;
}

void sql_get_text(struct sql *q, char *buf, size_t cap)
{
	struct slice s = sql_get_blob(q);
	size_t n = KV_MIN(s.n, cap - 1);

	PRE(cap > 0);
	if (n > 0) {
		memcpy(buf, s.p, n);
	}
	buf[n] = '\0';
}

char *sql_get_string(struct sql *q, struct arena *arena)
{
	struct slice s = sql_get_blob(q);
	char *p = arena_alloc(arena, s.n + 1);

	memcpy(p, s.n == 0 ? (const void *)"" : s.p, s.n);
	p[s.n] = '\0';
	return p;
}

void sql_stop(struct sql *q, int status, const char *what)
{
	PRE(status != KV_OK);
	if (sql_is_ok(q)) {
		q->query.rc = SQLITE_ABORT;
		q->status = status;
		q->what = what;
	}
}

static int first_error(const struct sql *q, struct kv_err *err)
{
	if (sql_is_ok(q)) {
		return KV_OK;
	}
	if (q->status == KV_BROKEN) {
		return sql_broken(q->st, q->what, err);
	}
	if (q->status != KV_OK) {
		return kv_fail(err, q->status, "state file %s: %s", q->st->path,
			       q->what);
	}
	return sql_fail(q->st, q->query.rc, err);
}

int sql_close(struct sql *q, struct kv_err *err)
{
	/* Closing can change SQLite's message, so read that first. */
	int status = first_error(q, err);
	int rc KV_UNUSED = query_close(&q->query);

	POST((rc == SQLITE_OK) == (status == KV_OK));
	if (q->query.s != NULL && !q->query.is_own) {
		(void)sqlite3_clear_bindings(q->query.s);
	}
	return status;
}

int sql_rows(struct sql *q, struct arena *arena, size_t size,
	     void (*read)(struct sql *q, struct arena *arena, void *row),
	     void **rows, size_t *n, struct kv_err *err)
{
	size_t cap = 0;
	int status;

	*rows = NULL;
	for (*n = 0; sql_next(q); (*n)++) {
		read(q, arena, arena_room(arena, rows, &cap, *n, size));
	}
	status = sql_close(q, err);
	*n = status == KV_OK ? *n : 0;
	return status;
}

/* ---- transactions */

static int run_one(struct state *st, enum sql_id id, struct kv_err *err)
{
	struct sql q = sql_open(st, id);

	(void)sql_run(&q);
	return sql_close(&q, err);
}

/* Ends a transaction that is still open. SQLite rolls back by itself after some
 * errors (disk full, no memory), but not after others. */
static int tx_leave(struct state *st, struct kv_err *err)
{
	if (sqlite3_get_autocommit(st->db) != 0) {
		return KV_OK;
	}
	return run_one(st, SQL_ROLLBACK, err);
}

static int begin_alone(struct state *st, enum sql_id how, struct kv_err *err)
{
	/* an earlier rollback may have failed */
	int status = tx_leave(st, err);

	if (status == KV_OK) {
		status = state_check_place(st, err);
	}
	return status == KV_OK ? run_one(st, how, err) : status;
}

static int commit_alone(struct state *st, struct kv_err *err)
{
	int status;

	POINT("state.commit");
	status = run_one(st, SQL_COMMIT, err);
	POINT("state.committed");
	record_end_tx(st, status == KV_OK);
	return status;
}

static void roll_back(struct state *st)
{
	/* if it fails, the next tx_begin tries again */
	(void)tx_leave(st, NULL);
	memory_forget(st);
	record_end_tx(st, false);
}

/* The first call of a group begins its transaction, to write: a later one may
 * have to. */
static int begin_in_group(struct state *st, struct kv_err *err)
{
	struct group_tx *g = &st->in_group;
	int status = KV_OK;

	if (g->failed) {
		return kv_fail(err, KV_CANCELED,
			       "state file %s: the transaction has failed",
			       st->path);
	}
	if (!g->open) {
		status = begin_alone(st, SQL_BEGIN_WRITE, err);
		g->open = status == KV_OK;
		g->failed = !g->open;
	}
	return status;
}

int tx_begin(struct state *st, enum sql_id how, struct kv_err *err)
{
	int status = st->in_group.on ? begin_in_group(st, err)
				     : begin_alone(st, how, err);

	PRE(how == SQL_BEGIN_READ || how == SQL_BEGIN_WRITE);
	st->in_tx = status == KV_OK;
	return status;
}

int tx_end(struct state *st, int status, struct kv_err *err)
{
	st->in_tx = false;
	if (st->in_group.on) {
		st->in_group.failed = st->in_group.failed || status != KV_OK;
		st->in_group.begins = st->in_group.begins || st->in_begin;
		return status;
	}
	if (status == KV_OK) {
		status = commit_alone(st, err);
	}
	if (status != KV_OK) {
		roll_back(st);
	}
	return status;
}

void state_group_begin(struct state *st)
{
	PRE(!st->in_group.on && !st->in_tx);
	st->in_group = (struct group_tx){.on = true};
}

int state_group_end(struct state *st, struct kv_err *err)
{
	struct group_tx *g = &st->in_group;
	int status = KV_OK;

	PRE(g->on && !st->in_tx);
	g->on = false;
	/* After some errors SQLite has rolled the transaction back by itself.
	 */
	if (g->failed || (g->open && sqlite3_get_autocommit(st->db) != 0)) {
		status = kv_fail(err, KV_CANCELED,
				 "state file %s: a call has failed", st->path);
	} else if (g->open) {
		st->in_begin = g->begins;
		status = commit_alone(st, err);
		st->in_begin = false;
	}
	g->open = false;
	if (status != KV_OK) {
		roll_back(st);
	}
	return status;
}

/* ---- without kept statements */

int sql_exec(struct state *st, const char *text, struct kv_err *err)
{
	int rc;

	errno = 0;
	rc = sqlite3_exec(st->db, text, NULL, NULL, NULL);
	st->errnum = errno;
	return rc == SQLITE_OK ? KV_OK : sql_fail(st, rc, err);
}

int sql_number(struct state *st, const char *text, int64_t *value,
	       struct kv_err *err)
{
	struct sql q = sql_open_once(st, text);

	*value = sql_next(&q) ? sql_get_int(&q) : 0;
	return sql_close(&q, err);
}

void sql_lease(struct sql *q, struct key_lease lease)
{
	sql_u64(q, lease.id);
	sql_u64(q, lease.ttl_s);
}

struct key_lease sql_get_lease(struct sql *q)
{
	struct key_lease lease = {.id = sql_get_u64(q)};

	lease.ttl_s = (uint32_t)sql_get_u64(q);
	return lease;
}

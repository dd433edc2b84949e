/* kvfile_sql.c: runs statements, and translates SQLite's codes and bytes. */
#include "store/sqlite/kvfile_sql.h"

#include <errno.h>
#include <unistd.h>

/* ---- codes ---------------------------------------------------------------*/

bool kvfile_is_canceled(const struct kvfile *f)
{
	return f->canceled != NULL && atomic_load(f->canceled);
}

static int code_of(const struct kvfile *f, int rc)
{
	switch (rc & 0xff) {
	case SQLITE_BUSY:
	case SQLITE_LOCKED:
		return kvfile_is_canceled(f) ? KV_CANCELED : KV_TIMED_OUT;
	case SQLITE_INTERRUPT:
		return KV_CANCELED;
	case SQLITE_NOMEM:
		return KV_NO_MEMORY;
	case SQLITE_FULL:
		return KV_NO_SPACE;
	case SQLITE_READONLY:
		return rc == SQLITE_READONLY_DBMOVED ? KV_NOT_REACHABLE
						     : KV_DENIED;
	case SQLITE_PERM:
	case SQLITE_AUTH:
		return KV_DENIED;
	case SQLITE_CONSTRAINT:
		/* Our statements violate no constraint. A trigger or constraint
		 * that somebody has added has refused the change. */
		return KV_DENIED;
	case SQLITE_TOOBIG:
		return KV_TOO_LARGE;
	case SQLITE_IOERR:
		return rc == SQLITE_IOERR_NOMEM ? KV_NO_MEMORY
						: KV_NOT_REACHABLE;
	case SQLITE_CANTOPEN:
		return f->h != NULL && sqlite3_system_errno(f->h) == EACCES
			   ? KV_DENIED
			   : KV_NOT_REACHABLE;
	case SQLITE_PROTOCOL:
	case SQLITE_SCHEMA:
		return KV_NOT_REACHABLE;
	default:
		return KV_BROKEN;
	}
}

static bool is_on_read_only_mount(const char *path)
{
	return access(path, R_OK) == 0 && access(path, W_OK) != 0 &&
	       errno == EROFS;
}

/* SQLite reports a full disk as an I/O error if it cannot extend the -shm file,
 * and as CANTOPEN if it cannot create a file. */
static const char *advice_for(const struct kvfile *f, int rc)
{
	int errnum = f->h == NULL ? 0 : sqlite3_system_errno(f->h);
	const char *advice = kv_files_advice(errnum);

	if (advice[0] != '\0' || code_of(f, rc) != KV_NOT_REACHABLE) {
		return advice;
	}
	if ((rc & 0xff) == SQLITE_IOERR) {
		return "; check whether the disk is full or faulty";
	}
	if ((rc & 0xff) == SQLITE_CANTOPEN) {
		return "; check the path, and whether the disk is full";
	}
	return "";
}

int kvfile_fail(struct kvfile *f, int rc, const char *what, struct kv_err *err)
{
	int status = code_of(f, rc);

	PRE(rc != SQLITE_OK);
	if ((rc & 0xff) == SQLITE_IOERR || (rc & 0xff) == SQLITE_CORRUPT ||
	    (rc & 0xff) == SQLITE_NOTADB || (rc & 0xff) == SQLITE_CANTOPEN) {
		f->doubt = true;
	}
	if (((rc & 0xff) == SQLITE_CANTOPEN || status == KV_DENIED) &&
	    is_on_read_only_mount(f->path)) {
		/* SQLite's `immutable` would read it, but returns wrong data if
		 * the file is written through another mount. */
		return kv_fail(
		    err, KV_DENIED,
		    "%s: %s: the file is on a read-only file system, "
		    "where SQLite cannot write, or read a file in "
		    "WAL mode; copy it to a writable directory",
		    f->path, what);
	}
	if (rc == SQLITE_NOTADB) {
		return kv_fail(
		    err, status,
		    "%s: %s: file is not a database; unpack it if it is "
		    "compressed, or use file: for an etcd snapshot",
		    f->path, what);
	}
	if (rc == SQLITE_READONLY_DIRECTORY) {
		return kv_fail(err, status,
			       "%s: %s: its directory is read-only, and SQLite "
			       "keeps files next to it even to read it; grant "
			       "write access, or copy the file elsewhere",
			       f->path, what);
	}
	if (status == KV_TIMED_OUT) {
		return kv_fail_tagged(err, status, KV_TAG_REMEDY,
				      "%s: %s: another program holds the lock, "
				      "waited %u ms (option busy_timeout)",
				      f->path, what, f->waited_ms);
	}
	return kv_fail_tagged(
	    err, status, status == KV_NOT_REACHABLE ? KV_TAG_REMEDY : 0,
	    "%s: %s: %s%s", f->path, what,
	    f->h == NULL ? sqlite3_errstr(rc) : sqlite3_errmsg(f->h),
	    advice_for(f, rc));
}

/* ---- bytes ---------------------------------------------------------------*/

int kvfile_bind_text(sqlite3_stmt *s, int at, struct slice bytes)
{
	if (bytes.n == 0) {
		return sqlite3_bind_text(s, at, "", 0, SQLITE_STATIC);
	}
	if (memchr(bytes.p, 0, bytes.n) != NULL || !slice_is_utf8(bytes)) {
		return stmt_bind_bytes(s, at, bytes);
	}
	return sqlite3_bind_text64(s, at, (const char *)bytes.p, bytes.n,
				   SQLITE_STATIC, SQLITE_UTF8);
}

/* ---- statements ---------------------------------------------------------- */

int kvfile_run(struct kvfile *f, enum kvfile_stmt which, int64_t *out)
{
	struct query q = query_of(f, which);

	if (query_step(&q) && out != NULL) {
		*out = (int64_t)query_uint(&q, 0);
	}
	return query_close(&q);
}

struct query query_open(struct kvfile *f, const char *sql)
{
	struct query q = query_prepare(f->h, sql);

	q.ignores_extra = true;
	return q;
}

struct query query_of(struct kvfile *f, enum kvfile_stmt which)
{
	return (struct query){.s = f->stmts[which], .ignores_extra = true};
}

void query_bind_text(struct query *q, int at, struct slice bytes)
{
	if (query_can_bind(q, at)) {
		q->rc = kvfile_bind_text(q->s, at, bytes);
	}
}

bool query_step(struct query *q)
{
	bool has_row = query_next(q);

	if (q->at_end) {
		query_rewind(q);
	}
	return has_row;
}

bool query_need_row(struct query *q)
{
	if (!query_step(q) && q->rc == SQLITE_OK) {
		q->rc = SQLITE_CORRUPT;
	}
	return q->rc == SQLITE_OK;
}

struct slice query_copy(struct query *q, int col, struct arena *a)
{
	struct slice bytes = slice_dup(a, stmt_column(q->s, col));

	if (bytes.p == NULL ||
	    sqlite3_errcode(sqlite3_db_handle(q->s)) == SQLITE_NOMEM) {
		q->rc = SQLITE_NOMEM;
		return slice_of(NULL, 0);
	}
	return bytes;
}

struct store_parent query_parent(const struct query *q)
{
	return (struct store_parent){.key = stmt_column(q->s, 0),
				     .attrs = stmt_column(q->s, 1),
				     .counter = query_uint(q, 2),
				     .is_directory = query_uint(q, 3) != 0,
				     .is_optional = query_uint(q, 4) != 0};
}

int query_finish(struct query *q)
{
	(void)query_step(q);
	return query_close(q);
}

uint64_t kvfile_clock_ms(void)
{
	const int64_t julian_1970_ms = INT64_C(210866760000000);
	sqlite3_vfs *vfs = sqlite3_vfs_find(NULL);
	sqlite3_int64 now = julian_1970_ms;

	if (vfs != NULL) {
		(void)vfs->xCurrentTimeInt64(vfs, &now);
	}
	return (uint64_t)(now - julian_1970_ms);
}

/* kvfile.c: opens the SQLite file of a store, starts and ends transactions, and
 * translates SQLite's codes.
 *
 * kvfile_begin():
 *   1. Is the file at the path still the one that is open? If not, close it and
 *     open the other one: create or check its tables, and raise `epoch`.
 *   2. BEGIN
 *   3. If the schema was changed, check it again.
 *   4. Read the latest revision and the identity of the file.
 *   5. For a write to a file with history, record its time.
 *
 * Never open() the file directly. Closing any descriptor of a file drops all
 * locks that this process has on it (a rule of POSIX), and so those of SQLite.
 */
#include "store/sqlite/kvfile.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/base/point.h"

#define CACHE_KIB 4096

/* ---- codes ---------------------------------------------------------------*/

static bool is_canceled(const struct kvfile *f)
{
	return f->canceled != NULL && atomic_load(f->canceled);
}

static int code_of(const struct kvfile *f, int rc)
{
	switch (rc & 0xff) {
	case SQLITE_BUSY:
	case SQLITE_LOCKED:
		return is_canceled(f) ? KV_CANCELED : KV_TIMED_OUT;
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

int kvfile_fail(struct kvfile *f, int rc, const char *what, struct kv_err *err)
{
	int status = code_of(f, rc);

	PRE(rc != SQLITE_OK);
	if ((rc & 0xff) == SQLITE_IOERR || (rc & 0xff) == SQLITE_CORRUPT ||
	    (rc & 0xff) == SQLITE_NOTADB || (rc & 0xff) == SQLITE_CANTOPEN) {
		f->doubt = true;
	}
	if (((rc & 0xff) == SQLITE_CANTOPEN || status == KV_DENIED) &&
	    access(f->path, R_OK) == 0 && access(f->path, W_OK) != 0 &&
	    errno == EROFS) {
		/* SQLite's `immutable` would read it, but returns wrong data if
		 * the file is written through another mount. */
		return kv_fail(
		    err, KV_DENIED,
		    "%s: %s: the file is on a read-only file system, "
		    "where SQLite cannot write, or read a file in "
		    "WAL mode; copy it to a writable directory",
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
		return kv_fail(err, status,
			       "%s: %s: another program holds the lock, "
			       "waited %u ms (option busy_timeout)",
			       f->path, what, f->waited_ms);
	}
	return kv_fail(
	    err, status, "%s: %s: %s%s", f->path, what,
	    f->h == NULL ? sqlite3_errstr(rc) : sqlite3_errmsg(f->h),
	    f->h == NULL ? "" : kv_files_advice(sqlite3_system_errno(f->h)));
}

/* SQLite calls this with n = 0, 1, ... while another program has locked the
 * file. Sleeps for a moment, on the worker thread. Returns 0 to give up: when
 * busy_ms are over, or the request is canceled. */
static int on_busy(void *ctx, int n)
{
	struct kvfile *f = ctx;
	int pause = n < 5 ? 1 << n : 25;

	if (n == 0) {
		f->waited_ms = 0;
	}
	if (is_canceled(f) || f->waited_ms >= f->busy_ms) {
		return 0;
	}
	(void)sqlite3_sleep(pause);
	f->waited_ms += (uint32_t)pause;
	return 1;
}

/* ---- opening ------------------------------------------------------------- */

/* Closes the file. `moved`: it is not at the path any more. Then SQLite must
 * not remove the -wal beside it, which may belong to another file. */
static void close_file(struct kvfile *f, bool moved)
{
	if (moved && f->h != NULL) {
		(void)sqlite3_db_config(f->h, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE,
					1, NULL);
	}
	for (size_t i = 0; i < KVFILE_STMTS; i++) {
		(void)sqlite3_finalize(f->stmts[i]);
		f->stmts[i] = NULL;
	}
	(void)sqlite3_close(f->h);
	f->h = NULL;
	f->doubt = false;
	f->history_set = false;
	f->schema_version = -1;
	f->identity[0] = '\0';
}

static int exec_sql(struct kvfile *f, const char *sql)
{
	return sqlite3_exec(f->h, sql, NULL, NULL, NULL);
}

/* See SCHEMA_SHORTCUT. */
static void tell_shortcut(sqlite3_context *ctx, int n KV_UNUSED,
			  sqlite3_value **args KV_UNUSED)
{
	const struct kvfile *f = sqlite3_user_data(ctx);

	if (!sqlite3_stmt_busy(f->stmts[KVFILE_INSERT])) {
		sqlite3_result_int(ctx, 0);
	}
}

static int set_pragmas(struct kvfile *f, struct kv_err *err)
{
	char sql[128];
	int rc;

	(void)sqlite3_extended_result_codes(f->h, 1);
	(void)sqlite3_busy_handler(f->h, on_busy, f);
	/* synchronous=FULL: a write that has succeeded survives a power
	 * failure. */
	(void)snprintf(sql, sizeof sql,
		       "PRAGMA cache_size=-%d; PRAGMA mmap_size=0;"
		       "PRAGMA synchronous=FULL; PRAGMA trusted_schema=OFF",
		       CACHE_KIB);
	rc = sqlite3_create_function(f->h, SCHEMA_SHORTCUT, 0,
				     SQLITE_UTF8 | SQLITE_INNOCUOUS, f,
				     tell_shortcut, NULL, NULL);
	if (rc == SQLITE_OK) {
		rc = exec_sql(f, sql);
	}
	return rc == SQLITE_OK ? KV_OK : kvfile_fail(f, rc, "opening", err);
}

/* The file must use UTF-8. With another encoding, the bytes of a TEXT differ
 * from what was written. */
static int check_encoding(struct kvfile *f, struct kv_err *err)
{
	sqlite3_stmt *s = NULL;
	int rc = sqlite3_prepare_v2(f->h, "PRAGMA encoding", -1, &s, NULL);
	const char *name = NULL;
	int status = KV_OK;

	if (rc == SQLITE_OK) {
		rc = sqlite3_step(s);
	}
	if (rc == SQLITE_ROW) {
		name = (const char *)sqlite3_column_text(s, 0);
	}
	if (rc != SQLITE_ROW || name == NULL) {
		status = kvfile_fail(f, rc == SQLITE_ROW ? SQLITE_NOMEM : rc,
				     "reading its encoding", err);
	} else if (strcmp(name, "UTF-8") != 0) {
		status = kv_fail(err, KV_BAD_ARGUMENT,
				 "%s: its encoding is %s, kvmirror needs "
				 "UTF-8: copy the keys into a new file",
				 f->path, name);
	}
	(void)sqlite3_finalize(s);
	return status;
}

/* Runs a statement, and waits for other programs. SQLite does not do that
 * itself if two connections that read both want to write. */
static int exec_patiently(struct kvfile *f, const char *sql)
{
	int rc, n = 0;

	do {
		rc = exec_sql(f, sql);
	} while ((rc & 0xff) == SQLITE_BUSY && on_busy(f, n++) != 0);
	return rc;
}

/* Creates the tables in an empty file, and sets it to WAL mode, in which
 * readers and the writer do not wait for each other. Files that have tables
 * keep their mode. */
static int make_schema(struct kvfile *f, struct kv_err *err)
{
	int empty;
	int rc = exec_patiently(
	    f, "PRAGMA encoding='UTF-8'; PRAGMA journal_mode=WAL");

	if (rc == SQLITE_OK) {
		rc = exec_patiently(f, "BEGIN IMMEDIATE");
	}
	if (rc != SQLITE_OK) {
		return kvfile_fail(f, rc, "creating the key table", err);
	}
	/* Another program may have created the tables in the meantime. */
	empty = schema_is_empty(f->h);
	if (empty == 1) {
		rc = schema_make(f->h, f->keep);
	} else if (empty < 0) {
		rc = sqlite3_extended_errcode(f->h);
	}
	if (rc == SQLITE_OK) {
		rc = exec_sql(f, "COMMIT");
	}
	if (rc != SQLITE_OK) {
		rc = kvfile_fail(f, rc, "creating the key table", err);
		(void)exec_sql(f, "ROLLBACK");
		return rc;
	}
	return KV_OK;
}

static int check_schema(struct kvfile *f, struct kv_err *err)
{
	int rc;
	int status = schema_check(f->h, &f->has_history, &rc, err);

	if (status == KV_NOT_REACHABLE) {
		return kvfile_fail(f, rc, "reading its schema", err);
	}
	return status == KV_OK ? KV_OK : kv_wrap(err, "%s", f->path);
}

/* Prepares the statements that the file has tables for. */
static int prepare_all(struct kvfile *f, struct kv_err *err)
{
	static const char *const text[] = {
#define X(name, sql) sql,
	    KVFILE_STMT_MAP(X)
#undef X
	};
	size_t n = f->has_history ? KVFILE_STMTS : KVFILE_KEEP_MS;

	for (size_t i = 0; i < n; i++) {
		int rc = f->stmts[i] != NULL
			     ? SQLITE_OK
			     : sqlite3_prepare_v3(f->h, text[i], -1,
						  SQLITE_PREPARE_PERSISTENT,
						  &f->stmts[i], NULL);

		if (rc != SQLITE_OK) {
			return kvfile_fail(f, rc, "reading its schema", err);
		}
	}
	return KV_OK;
}

/* Runs a statement without parameters. *out: the number that it returns. */
static int run_stmt(struct kvfile *f, enum kvfile_stmt which, int64_t *out)
{
	sqlite3_stmt *s = f->stmts[which];
	int rc = sqlite3_step(s);

	if (rc == SQLITE_ROW && out != NULL) {
		*out = sqlite3_column_int64(s, 0);
	}
	(void)sqlite3_reset(s);
	return rc == SQLITE_ROW || rc == SQLITE_DONE ? SQLITE_OK : rc;
}

/* Writes the option `log` into the file. The triggers read it there, also when
 * another program changes the keys. */
static int set_keep(struct kvfile *f, struct kv_err *err)
{
	sqlite3_stmt *s = f->stmts[KVFILE_SET_KEEP];
	int64_t keep = 0;
	int rc = SQLITE_OK;

	if (!f->keep_given || sqlite3_db_readonly(f->h, "main") == 1) {
		return KV_OK;
	}
	/* Write only if it differs, as a write may have to wait for other
	 * programs. */
	rc = run_stmt(f, KVFILE_KEEP, &keep);
	if (rc == SQLITE_OK && keep != (int64_t)f->keep) {
		rc = sqlite3_bind_int64(s, 1, (sqlite3_int64)f->keep);
		if (rc == SQLITE_OK) {
			rc = run_stmt(f, KVFILE_SET_KEEP, NULL);
		}
	}
	return rc == SQLITE_OK
		   ? KV_OK
		   : kvfile_fail(f, rc, "setting the log's length", err);
}

static int prepare_file(struct kvfile *f, struct kv_err *err)
{
	int rv = set_pragmas(f, err);
	int empty;

	if (rv != KV_OK) {
		return rv;
	}
	empty = schema_is_empty(f->h);
	if (empty < 0) {
		return kvfile_fail(f, sqlite3_extended_errcode(f->h), "opening",
				   err);
	}
	if (empty == 1) {
		rv = make_schema(f, err);
	} else {
		rv = check_encoding(f, err);
	}
	if (rv == KV_OK) {
		rv = check_schema(f, err);
	}
	if (rv == KV_OK) {
		rv = prepare_all(f, err);
	}
	return rv == KV_OK ? set_keep(f, err) : rv;
}

static int fail_gone(const struct kvfile *f, int error, struct kv_err *err)
{
	if (error == EACCES) {
		return kv_fail(
		    err, KV_DENIED,
		    "%s: permission denied for one of its directories",
		    f->path);
	}
	return kv_fail(err, KV_NOT_REACHABLE, "%s: the file is gone (%s)",
		       f->path, strerror(error));
}

/* Creates an empty file, which is an empty database, with the right
 * permissions. mknod() does not open it (see the top of this file). If this
 * fails, or the path is a symbolic link, SQLite creates the file. */
static void make_file(const struct kvfile *f)
{
	(void)mknod(f->path, S_IFREG | f->mode, 0);
}

/* Sets the permissions of the file that was just created, independent of the
 * umask. SQLite gives the same ones to its -wal file. */
static void set_mode(const struct kvfile *f)
{
	struct stat sb;

	if (stat(f->path, &sb) == 0 && sb.st_size == 0) {
		(void)chmod(f->path, f->mode);
	}
}

static int open_file(struct kvfile *f, bool create, struct kv_err *err)
{
	int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX;
	struct stat before, after;
	bool there = stat(f->path, &before) == 0;
	int rv;

	if (!there && !(create && errno == ENOENT)) {
		return fail_gone(f, errno, err);
	}
	if (!there) {
		make_file(f);
		flags |= SQLITE_OPEN_CREATE;
	}
	errno = 0;
	rv = sqlite3_open_v2(f->path, &f->h, flags, NULL);
	if (rv != SQLITE_OK) {
		rv = kvfile_fail(f, rv, "opening", err);
		goto err_open;
	}
	if (!there) {
		set_mode(f);
	}
	rv = prepare_file(f, err);
	if (rv != KV_OK) {
		goto err_open;
	}
	if (stat(f->path, &after) != 0 ||
	    (there && (before.st_dev != after.st_dev ||
		       before.st_ino != after.st_ino))) {
		rv = kv_fail(err, KV_NOT_REACHABLE,
			     "%s: the file was replaced while it was opened",
			     f->path);
		goto err_open;
	}
	f->dev = after.st_dev;
	f->ino = after.st_ino;
	f->epoch++;
	return KV_OK;

err_open:
	assert(rv != KV_OK);
	close_file(f, false);
	return rv;
}

/* Makes sure that the open file is the one at the path. */
static int be_open(struct kvfile *f, bool create, struct kv_err *err)
{
	struct stat now;
	bool same;

	if (f->h != NULL) {
		same = stat(f->path, &now) == 0 && now.st_dev == f->dev &&
		       now.st_ino == f->ino;
		if (same && !f->doubt) {
			return KV_OK;
		}
		close_file(f, !same);
	}
	return open_file(f, create, err);
}

void kvfile_close(struct kvfile *f)
{
	struct stat now;

	close_file(f, stat(f->path, &now) != 0 || now.st_dev != f->dev ||
			  now.st_ino != f->ino);
}

/* ---- transactions -------------------------------------------------------- */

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
	sqlite3_stmt *s = f->stmts[KVFILE_HEAD];
	int rc = sqlite3_step(s);
	const char *identity;

	if (rc == SQLITE_ROW) {
		identity = (const char *)sqlite3_column_text(s, 0);
		head->floor = (uint64_t)sqlite3_column_int64(s, 1);
		head->index = (uint64_t)sqlite3_column_int64(s, 2);
		if (identity != NULL) {
			take_identity(f, identity);
		}
		rc = identity == NULL ? SQLITE_NOMEM : SQLITE_OK;
	} else if (rc == SQLITE_DONE) {
		rc = SQLITE_CORRUPT; /* the row of kv_meta is missing */
	}
	(void)sqlite3_reset(s);
	return rc == SQLITE_OK ? KV_OK
			       : kvfile_fail(f, rc, "reading its state", err);
}

/* Checks the tables again if somebody has changed the schema. */
static int recheck_schema(struct kvfile *f, struct kv_err *err)
{
	int64_t version = 0;
	int rc = run_stmt(f, KVFILE_SCHEMA, &version);

	if (rc != SQLITE_OK) {
		return kvfile_fail(f, rc, "reading its schema", err);
	}
	if (version != f->schema_version) {
		int rv = check_schema(f, err);

		if (rv == KV_OK) {
			rv = prepare_all(f, err);
		}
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
	rc = run_stmt(f, row, NULL);
	return rc == SQLITE_OK ? run_stmt(f, clock, NULL) : rc;
}

static int begin_transaction(struct kvfile *f, enum kvfile_mode mode,
			     struct kvfile_head *head, struct kv_err *err)
{
	int rv, rc;

	rc = run_stmt(
	    f, mode == KVFILE_WRITE ? KVFILE_BEGIN_WRITE : KVFILE_BEGIN, NULL);
	if (rc != SQLITE_OK) {
		return kvfile_fail(f, rc, "starting", err);
	}
	/* SQLite begins to write a read-only file without an error. */
	if (mode == KVFILE_WRITE && sqlite3_db_readonly(f->h, "main") == 1) {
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

/* Writes the option `history` into the file, if it differs. */
static int set_history(struct kvfile *f, struct kv_err *err)
{
	struct kvfile_head head = {0};
	int64_t keep_ms = 0;
	int rv = begin_transaction(f, KVFILE_READ, &head, err);
	int rc = SQLITE_OK;

	if (rv != KV_OK) {
		return rv;
	}
	if (f->has_history) {
		rc = run_stmt(f, KVFILE_KEEP_MS, &keep_ms);
	}
	if (rc == SQLITE_OK && keep_ms != (int64_t)f->history_ms) {
		kvfile_end(f);
		rv = begin_transaction(f, KVFILE_WRITE, &head, err);
		if (rv != KV_OK) {
			return rv;
		}
		rc = schema_set_history(f->h, f->has_history, f->history_ms,
					head.index);
	}
	if (rc == SQLITE_OK) {
		rc = run_stmt(f, KVFILE_COMMIT, NULL);
	}
	if (rc != SQLITE_OK) {
		rv = kvfile_fail(f, rc, "setting its history", err);
	}
	kvfile_end(f);
	f->history_set = rv == KV_OK;
	return rv;
}

int kvfile_begin(struct kvfile *f, enum kvfile_mode mode,
		 struct kvfile_head *head, struct kv_err *err)
{
	bool create = f->create && (mode != KVFILE_READ_ONLY || f->epoch == 0);
	int rv, rc;

	if (is_canceled(f)) {
		return kv_fail(err, KV_CANCELED, "%s: canceled", f->path);
	}
	if (f->view.on && mode == KVFILE_WRITE) {
		return kv_fail(err, KV_DENIED, "%s: " KVFILE_VIEW_IS_READ_ONLY,
			       f->path);
	}
	rv = be_open(f, create, err);
	if (rv == KV_OK && f->history_given && !f->history_set &&
	    (f->create || f->writer)) {
		rv = set_history(f, err);
	}
	if (rv == KV_OK) {
		rv = begin_transaction(f, mode, head, err);
	}
	if (rv != KV_OK || mode != KVFILE_WRITE || !f->has_history) {
		return rv;
	}
	f->first = head->index + 1;
	rc = run_on_time(f, KVFILE_OPEN_TIME, KVFILE_OURS);
	if (rc != SQLITE_OK) {
		rv = kvfile_fail(f, rc, "writing its history", err);
		kvfile_end(f);
	}
	return rv;
}

void kvfile_end(struct kvfile *f)
{
	f->first = 0;
	for (size_t i = 0; i < KVFILE_STMTS && f->stmts[i] != NULL; i++) {
		(void)sqlite3_reset(f->stmts[i]);
		(void)sqlite3_clear_bindings(f->stmts[i]);
	}
	if (!sqlite3_get_autocommit(f->h)) {
		(void)run_stmt(f, KVFILE_ROLLBACK, NULL);
	}
}

int kvfile_commit(struct kvfile *f, struct kv_err *err)
{
	int rc = f->first == 0
		     ? SQLITE_OK
		     : run_on_time(f, KVFILE_DROP_TIME, KVFILE_THEIRS);
	int rv = KV_OK;

	if (rc == SQLITE_OK) {
		rc = POINT_FAILS("sqlite.commit")
			 ? SQLITE_IOERR_FSYNC
			 : run_stmt(f, KVFILE_COMMIT, NULL);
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
	int rv = be_open(f, false, err);
	int rc;

	if (rv != KV_OK) {
		return rv;
	}
	rc = run_stmt(f, KVFILE_DATA, &version);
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

/* ---- bytes ---------------------------------------------------------------*/

struct slice kvfile_column(sqlite3_stmt *s, int col)
{
	const void *p = sqlite3_column_blob(s, col);
	int n = sqlite3_column_bytes(s, col);

	return slice_of(p, p == NULL ? 0 : (size_t)n);
}

int kvfile_bind_bytes(sqlite3_stmt *s, int at, struct slice bytes)
{
	/* A NULL pointer would bind NULL. */
	return sqlite3_bind_blob64(s, at,
				   bytes.n == 0 ? "" : (const void *)bytes.p,
				   bytes.n, SQLITE_STATIC);
}

int kvfile_bind_text(sqlite3_stmt *s, int at, struct slice bytes)
{
	if (bytes.n == 0) {
		return sqlite3_bind_text(s, at, "", 0, SQLITE_STATIC);
	}
	if (memchr(bytes.p, 0, bytes.n) != NULL || !slice_is_utf8(bytes)) {
		return kvfile_bind_bytes(s, at, bytes);
	}
	return sqlite3_bind_text64(s, at, (const char *)bytes.p, bytes.n,
				   SQLITE_STATIC, SQLITE_UTF8);
}

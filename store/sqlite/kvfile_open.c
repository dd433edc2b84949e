/* kvfile_open.c: opens and closes the SQLite file of a store.
 *
 * Never open() the file directly. Closing any descriptor of a file drops all
 * locks that this process has on it (a rule of POSIX), and so those of SQLite.
 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/sqlite/kvfile_sql.h"

#define CACHE_KIB 4096
#define FLOCK_MS 1000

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
	if (kvfile_is_canceled(f) || f->waited_ms >= f->busy_ms) {
		return 0;
	}
	(void)sqlite3_sleep(pause);
	f->waited_ms += (uint32_t)pause;
	return 1;
}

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
	f->options_set = false;
	f->view.is_pinned = false;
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
	kvfile_guard_checkpoints(f);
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
		if (rc == SQLITE_OK && f->is_target &&
		    f->attributes != KVFILE_DROPS) {
			rc = schema_add(f->h, SCHEMA_ACCEPTS);
		}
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

static bool has_tables_for(const struct kvfile *f, size_t stmt)
{
	if (stmt >= KVFILE_KEEP_MS) {
		return f->has[SCHEMA_HISTORY];
	}
	if (stmt >= KVFILE_ATTRS) {
		return f->has[SCHEMA_ATTRS];
	}
	return stmt < KVFILE_LEASE || f->has[SCHEMA_LEASES];
}

static int prepare_all(struct kvfile *f)
{
	static const char *const text[] = {
#define X(name, sql) sql,
	    KVFILE_STMT_MAP(X)
#undef X
	};
	int rc = SQLITE_OK;

	for (size_t i = 0; i < KVFILE_STMTS && rc == SQLITE_OK; i++) {
		if (f->stmts[i] == NULL && has_tables_for(f, i)) {
			rc = sqlite3_prepare_v3(f->h, text[i], -1,
						SQLITE_PREPARE_PERSISTENT,
						&f->stmts[i], NULL);
		}
	}
	return rc;
}

int kvfile_load_schema(struct kvfile *f, struct kv_err *err)
{
	int rc;
	int status = schema_check(f->h, f->has, &rc, err);

	if (status != KV_OK && status != KV_NOT_REACHABLE) {
		return kv_wrap(err, "%s", f->path);
	}
	if (rc == SQLITE_OK) {
		rc = schema_find_other_triggers(f->h, &f->has_other_triggers);
	}
	if (rc == SQLITE_OK) {
		rc = prepare_all(f);
	}
	return rc == SQLITE_OK ? KV_OK
			       : kvfile_fail(f, rc, "reading its schema", err);
}

int kvfile_add_part(struct kvfile *f, enum schema_part part)
{
	int rc;

	if (f->has[part]) {
		return SQLITE_OK;
	}
	f->schema_version = -1; /* the transaction may be rolled back */
	f->has[part] = true;
	rc = schema_add(f->h, part);
	return rc == SQLITE_OK ? prepare_all(f) : rc;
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
	rc = kvfile_run(f, KVFILE_KEEP, &keep);
	if (rc == SQLITE_OK && keep != (int64_t)f->keep) {
		rc = sqlite3_bind_int64(s, 1, (sqlite3_int64)f->keep);
		if (rc == SQLITE_OK) {
			rc = kvfile_run(f, KVFILE_SET_KEEP, NULL);
		}
	}
	return rc == SQLITE_OK
		   ? KV_OK
		   : kvfile_fail(f, rc, "setting the log's length", err);
}

static bool is_recent(const struct kvfile *f)
{
	struct stat sb;

	return stat(f->path, &sb) == 0 &&
	       (uint64_t)sb.st_mtime * 1000 + f->busy_ms > kvfile_clock_ms();
}

/* A reader does not create tables: a bad copy of a backup would pass as an
 * empty store. But another program may be creating the file just now. */
static int await_schema(struct kvfile *f, struct kv_err *err)
{
	if (f->only_peeks) {
		return KV_KEY_NOT_FOUND;
	}
	for (int n = 0; is_recent(f) && on_busy(f, n) != 0; n++) {
		if (schema_is_empty(f->h) != 1) {
			return check_encoding(f, err);
		}
	}
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "%s: this file has no tables; if it is a copy, its keys "
		       "were still in the original's -wal file: copy it with "
		       "sqlite3 ORIGINAL '.backup COPY'",
		       f->path);
}

/* In a transaction, as another program may be changing the schema. */
static int load_first_schema(struct kvfile *f, struct kv_err *err)
{
	int rc = exec_sql(f, "BEGIN");
	int rv;

	if (rc != SQLITE_OK) {
		return kvfile_fail(f, rc, "opening", err);
	}
	rv = kvfile_load_schema(f, err);
	if (rv == KV_OK) {
		(void)kvfile_run(f, KVFILE_ROLLBACK, NULL);
	}
	return rv;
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
	if (empty == 0) {
		rv = check_encoding(f, err);
	} else if (f->create || f->writer) {
		rv = make_schema(f, err);
	} else {
		rv = await_schema(f, err);
	}
	if (rv == KV_OK) {
		rv = load_first_schema(f, err);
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
	return kv_fail_tagged(err, KV_NOT_REACHABLE, KV_TAG_REMEDY,
			      "%s: the file is gone (%s)", f->path,
			      strerror(error));
}

/* Gives up after a while: the holder may be stopped, or be a script that locks
 * a directory for its own purposes. */
static void await_flock(int fd)
{
	for (int ms = 0; ms < FLOCK_MS; ms++) {
		if (flock(fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) {
			return;
		}
		(void)sqlite3_sleep(1);
	}
}

/* If only the database was moved or deleted, its -shm file is left, and may be
 * in use. A new database must not share it: closing the old one would drop the
 * new one's locks. The lock on the directory keeps two programs that both
 * create the file from deleting each other's. */
static void remove_stale_shm(const char *path)
{
	char shm[PATH_MAX + sizeof "-shm"], dir[PATH_MAX];
	int fd;

	(void)snprintf(shm, sizeof shm, "%s-shm", path);
	(void)snprintf(dir, sizeof dir, "%s", path);
	if (access(shm, F_OK) != 0) {
		return;
	}
	fd = open(dirname(dir), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0) {
		return;
	}
	await_flock(fd);
	if (access(path, F_OK) != 0) {
		(void)unlink(shm);
	}
	(void)close(fd);
}

/* Creates an empty file, which is an empty database, with the right
 * permissions. mknod() does not open it (see the top of this file). If this
 * fails, or the path is a symbolic link, SQLite creates the file. */
static void make_file(const struct kvfile *f)
{
	remove_stale_shm(f->path);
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
		rv = kv_fail_tagged(
		    err, KV_NOT_REACHABLE, KV_TAG_REMEDY,
		    "%s: the file was replaced while it was opened", f->path);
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

bool kvfile_is_at_path(const struct kvfile *f)
{
	struct stat now;

	return stat(f->path, &now) == 0 && now.st_dev == f->dev &&
	       now.st_ino == f->ino;
}

int kvfile_be_open(struct kvfile *f, bool create, struct kv_err *err)
{
	if (f->h != NULL) {
		bool same = kvfile_is_at_path(f);

		if (same && !f->doubt) {
			return KV_OK;
		}
		close_file(f, !same);
	}
	return open_file(f, create, err);
}

/* Returns -1 if there is none. SQLite has no locks on the -wal file, so the
 * rule at the top does not apply. */
static int open_wal(const struct kvfile *f)
{
	return open(sqlite3_filename_wal(sqlite3_db_filename(f->h, "main")),
		    O_RDONLY | O_CLOEXEC);
}

int kvfile_close(struct kvfile *f)
{
	int wal = f->h != NULL && kvfile_is_at_path(f) ? open_wal(f) : -1;
	struct stat sb;
	int rc;

	if (wal < 0) {
		close_file(f, !kvfile_is_at_path(f));
		return SQLITE_OK;
	}
	rc = kvfile_last_checkpoint(f);
	/* Connections take turns. If two close at once, each sees the other,
	 * and neither removes the -wal file. SQLite would later apply it to
	 * whatever file is put at the path. */
	await_flock(wal);
	close_file(f, !kvfile_is_at_path(f));
	if (fstat(wal, &sb) == 0 && sb.st_nlink == 0) {
		rc = SQLITE_OK; /* SQLite has copied and removed it */
	}
	(void)close(wal);
	return rc;
}

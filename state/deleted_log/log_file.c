/* log_file.c: creates and opens the file of the log of deleted values. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "state/deleted_log/log_int.h"
#include "state/saved_files.h"
#include "state/state_int.h"
#include "store/base/files/path.h"

#define APPLICATION_ID 0x4B56444C /* "KVDL" */
#define VERSION 1
#define BUSY_MS 2000

#define TEXT_OF(number) #number
#define DIGITS_OF(macro) TEXT_OF(macro)

/* With auto_vacuum, the pages of dropped values are overwritten or cut off, so
 * the file shrinks, and keeps no secret beyond its time. */
/* clang-format off */
static const char schema[] =
    "PRAGMA page_size = " DIGITS_OF(LOG_PAGE_BYTES) ";"
    "PRAGMA auto_vacuum = FULL;"
    "PRAGMA journal_mode = WAL;"
    "BEGIN IMMEDIATE;"
    "CREATE TABLE IF NOT EXISTS route("
    " id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE,"
    " keep_ms INTEGER NOT NULL, serial INTEGER NOT NULL,"
    " lacks_until_ms INTEGER NOT NULL);"
    "CREATE TABLE IF NOT EXISTS value("
    " id INTEGER PRIMARY KEY, route INTEGER NOT NULL,"
    " time_ms INTEGER NOT NULL, is_deleted INTEGER NOT NULL,"
    " kept INTEGER NOT NULL, lease INTEGER, ttl_s INTEGER,"
    " key BLOB NOT NULL, attrs BLOB NOT NULL, value BLOB NOT NULL);"
    "CREATE INDEX IF NOT EXISTS value_by_time ON value(route, time_ms);"
    "CREATE TRIGGER IF NOT EXISTS value_dropped AFTER DELETE ON value BEGIN"
    " UPDATE route SET lacks_until_ms = old.time_ms"
    " WHERE id = old.route AND lacks_until_ms < old.time_ms; END;"
    "PRAGMA application_id = " DIGITS_OF(APPLICATION_ID) ";"
    "PRAGMA user_version = " DIGITS_OF(VERSION) ";"
    "COMMIT";
/* clang-format on */

/* ---- statements ---- */

int log_sql_prepare(struct deleted_log *log, const char *sql, sqlite3_stmt **s)
{
	return sqlite3_prepare_v2(log->db, sql, -1, s, NULL);
}

int log_sql_run(struct deleted_log *log, const char *sql)
{
	return sqlite3_exec(log->db, sql, NULL, NULL, NULL);
}

int log_sql_finish(sqlite3_stmt *s, uint64_t *number)
{
	if (sqlite3_step(s) == SQLITE_ROW) {
		*number = log_sql_column(s, 0);
	}
	return sqlite3_finalize(s);
}

int log_sql_number(struct deleted_log *log, const char *sql, uint64_t *number)
{
	sqlite3_stmt *s = NULL;
	int rc = log_sql_prepare(log, sql, &s);

	return rc == SQLITE_OK ? log_sql_finish(s, number) : rc;
}

/* ---- the file ---- */

static void close_file(struct deleted_log *log)
{
	(void)sqlite3_close(log->db);
	log->db = NULL;
}

int log_file_check(struct deleted_log *log, int rc, struct kv_err *err)
{
	int errnum;

	if (rc == SQLITE_OK) {
		return KV_OK;
	}
	errnum = log->db == NULL ? 0 : sqlite3_system_errno(log->db);
	log->is_damaged = rc == SQLITE_CORRUPT || rc == SQLITE_NOTADB;
	/* That also undoes an open transaction. */
	close_file(log);
	if (rc == SQLITE_CANTOPEN && errnum != 0) {
		return kv_fail(err, file_status(errnum), "cannot open %s: %s",
			       log->path, strerror(errnum));
	}
	return kv_fail(err, rc == SQLITE_FULL ? KV_NO_SPACE : KV_BROKEN,
		       "%s: %s", log->path, sqlite3_errstr(rc));
}

/* SQLite would make it readable for everybody. Its other files get this one's
 * mode. */
static int create_private(const char *path, struct kv_err *err)
{
	int status = file_folder(path, err);
	int fd;

	if (status != KV_OK) {
		return status;
	}
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd >= 0) {
		(void)close(fd);
	} else if (errno != EEXIST) {
		return kv_fail(err, file_status(errno), "cannot create %s: %s",
			       path, strerror(errno));
	}
	return KV_OK;
}

static int check_format(struct deleted_log *log, bool creates,
			struct kv_err *err)
{
	uint64_t tables = 0, id = 0, version = 0;
	int rc =
	    log_sql_number(log, "SELECT count(*) FROM sqlite_schema", &tables);

	if (rc == SQLITE_OK && tables == 0 && !creates) {
		close_file(log);
		return KV_OK;
	}
	if (rc == SQLITE_OK && tables == 0) {
		rc = log_sql_run(log, schema);
	}
	if (rc == SQLITE_OK) {
		rc = log_sql_number(log, "PRAGMA application_id", &id);
	}
	if (rc == SQLITE_OK) {
		rc = log_sql_number(log, "PRAGMA user_version", &version);
	}
	if (rc != SQLITE_OK || (id == APPLICATION_ID && version == VERSION)) {
		return log_file_check(log, rc, err);
	}
	close_file(log);
	return kv_fail(err, KV_BROKEN, "%s is %s", log->path,
		       id == APPLICATION_ID
			   ? "from a newer kvmirror; upgrade, or move it away"
			   : "another program's database; move it away");
}

static bool has_moved(const struct deleted_log *log)
{
	int moved = 0;

	(void)sqlite3_file_control(log->db, "main", SQLITE_FCNTL_HAS_MOVED,
				   &moved);
	return moved != 0;
}

int log_file_open(struct deleted_log *log, bool creates, struct kv_err *err)
{
	int status = KV_OK;
	int rc;

	log->is_damaged = false;
	if (log->db != NULL && !has_moved(log)) {
		return KV_OK;
	}
	close_file(log);
	if (access(log->path, F_OK) != 0 && errno == ENOENT) {
		if (!creates) {
			return KV_OK;
		}
		status = create_private(log->path, err);
	}
	if (status != KV_OK) {
		return status;
	}
	rc = sqlite3_open_v2(log->path, &log->db, SQLITE_OPEN_READWRITE, NULL);
	if (rc == SQLITE_OK) {
		(void)sqlite3_busy_timeout(log->db, BUSY_MS);
		rc = log_sql_run(log, "PRAGMA secure_delete = FAST");
	}
	return rc == SQLITE_OK ? check_format(log, creates, err)
			       : log_file_check(log, rc, err);
}

int log_file_remove(struct deleted_log *log, struct kv_err *err)
{
	close_file(log);
	return saved_file_remove(log->path, err);
}

struct deleted_log *deleted_log_new(const char *state)
{
	struct deleted_log *log = kv_calloc(1, sizeof *log);
	char *path = file_beside(state, "-deleted.sqlite");

	log->path = path_absolute(path);
	kv_free(path);
	return log;
}

void deleted_log_free(struct deleted_log *log)
{
	if (log != NULL) {
		close_file(log);
		kv_free(log->path);
		kv_free(log);
	}
}

const char *deleted_log_path(const struct deleted_log *log)
{
	return log->path;
}

/* log_int.h: what the files of the log of deleted values share. */
#ifndef KV_STATE_LOG_INT_H
#define KV_STATE_LOG_INT_H

#include <sqlite3.h>

#include "state/deleted_log/deleted_log.h"

#define LOG_PAGE_BYTES 8192

struct deleted_log {
	char *path;
	sqlite3 *db;	 /* NULL: the file is not open */
	bool is_damaged; /* as the last error has shown */
};

/* Opens the file, unless it is open and still in its place. Without `creates`,
 * a missing or empty file leaves `db` NULL. */
int log_file_open(struct deleted_log *log, bool creates,
		  struct kv_err *err) KV_MUSTCHECK;
/* Closes and removes it. */
int log_file_remove(struct deleted_log *log, struct kv_err *err) KV_MUSTCHECK;
/* Turns a result of SQLite into a status. */
int log_file_check(struct deleted_log *log, int rc,
		   struct kv_err *err) KV_MUSTCHECK;

/* These return SQLite's results. */
int log_sql_prepare(struct deleted_log *log, const char *sql, sqlite3_stmt **s);
int log_sql_run(struct deleted_log *log, const char *sql);
/* Sets *number to the first column of the first row, if there is one. Then it
 * finalizes the statement. */
int log_sql_finish(sqlite3_stmt *s, uint64_t *number);
int log_sql_number(struct deleted_log *log, const char *sql, uint64_t *number);

/* The bytes are borrowed. */
static inline void log_sql_bytes(sqlite3_stmt *s, int at, struct slice bytes)
{
	(void)sqlite3_bind_blob64(s, at,
				  bytes.n == 0 ? "" : (const char *)bytes.p,
				  bytes.n, SQLITE_STATIC);
}

static inline void log_sql_uint(sqlite3_stmt *s, int at, uint64_t number)
{
	(void)sqlite3_bind_int64(s, at, (int64_t)number);
}

/* It is borrowed, and may be NULL. */
static inline void log_sql_text(sqlite3_stmt *s, int at, const char *text)
{
	(void)sqlite3_bind_text(s, at, text, -1, SQLITE_STATIC);
}

static inline uint64_t log_sql_column(sqlite3_stmt *s, int at)
{
	return (uint64_t)sqlite3_column_int64(s, at);
}

#endif /* KV_STATE_LOG_INT_H */

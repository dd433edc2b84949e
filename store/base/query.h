/* query.h: the cursor over a statement of SQLite, for store/sqlite and state/.
 * It remembers its first error and does nothing after it, so the caller checks
 * only at the end. Errors are SQLite's codes, which each user translates.
 *
 * All functions are inline, because store/base does not link SQLite. */
#ifndef KV_QUERY_H
#define KV_QUERY_H

#include <sqlite3.h>

#include "store/base/slice.h"

struct query {
	sqlite3_stmt *s; /* NULL: it could not be prepared */
	int rc;		 /* the first error, or SQLITE_OK */
	bool at_end;	 /* all rows were read */
	bool is_own;	 /* query_close() frees the statement */
	/* It is no error to bind a parameter that the statement lacks. */
	bool ignores_extra;
};

/* ---- bytes of a statement ------------------------------------------------ */

/* The bytes of a column. They are valid until the next sqlite3_step(). p is
 * NULL if it is empty, or if memory is out (the handle's error is then
 * SQLITE_NOMEM). */
static inline struct slice stmt_column(sqlite3_stmt *s, int col)
{
	const void *p = sqlite3_column_blob(s, col);
	int n = sqlite3_column_bytes(s, col);

	return slice_of(p, p == NULL ? 0 : (size_t)n);
}

/* Binds bytes as a BLOB. They must stay until the statement is done. */
static inline KV_MUSTCHECK int stmt_bind_bytes(sqlite3_stmt *s, int at,
					       struct slice bytes)
{
	/* A NULL pointer would bind NULL, not an empty blob. */
	const void *p = bytes.n == 0 ? "" : (const void *)bytes.p;

	return sqlite3_bind_blob64(s, at, p, bytes.n, SQLITE_STATIC);
}

/* ---- the cursor ---------------------------------------------------------- */

/* For a statement that is used once. For one that is kept, only set `s`. */
static inline struct query query_prepare(sqlite3 *db, const char *sql)
{
	struct query q = {.is_own = true};

	q.rc = sqlite3_prepare_v2(db, sql, -1, &q.s, NULL);
	return q;
}

static inline bool query_can_bind(const struct query *q, int at)
{
	if (q->rc != SQLITE_OK) {
		return false;
	}
	return !q->ignores_extra || at <= sqlite3_bind_parameter_count(q->s);
}

static inline void query_bind_uint(struct query *q, int at, uint64_t n)
{
	if (query_can_bind(q, at)) {
		q->rc = sqlite3_bind_int64(q->s, at, (int64_t)n);
	}
}

static inline void query_bind_bytes(struct query *q, int at, struct slice bytes)
{
	if (query_can_bind(q, at)) {
		q->rc = stmt_bind_bytes(q->s, at, bytes);
	}
}

static inline void query_bind_string(struct query *q, int at, const char *text)
{
	if (query_can_bind(q, at)) {
		q->rc = sqlite3_bind_text(q->s, at, text, -1, SQLITE_STATIC);
	}
}

static inline void query_bind_null(struct query *q, int at)
{
	if (query_can_bind(q, at)) {
		q->rc = sqlite3_bind_null(q->s, at);
	}
}

static inline bool query_can_step(const struct query *q)
{
	return q->rc == SQLITE_OK && !q->at_end;
}

/* Goes to the next row. False at the end and after an error. */
static inline bool query_next(struct query *q)
{
	int rc;

	if (!query_can_step(q)) {
		return false;
	}
	rc = sqlite3_step(q->s);
	if (rc == SQLITE_DONE) {
		q->at_end = true;
	} else if (rc != SQLITE_ROW) {
		q->rc = rc;
	}
	return rc == SQLITE_ROW;
}

/* Lets the statement run again. Its parameters stay bound. */
static inline void query_rewind(struct query *q)
{
	if (q->rc == SQLITE_OK) {
		q->rc = sqlite3_reset(q->s);
		q->at_end = false;
	}
}

static inline uint64_t query_uint(const struct query *q, int col)
{
	return (uint64_t)sqlite3_column_int64(q->s, col);
}

/* Returns the first error. */
static inline KV_MUSTCHECK int query_close(struct query *q)
{
	/* Both return the error of the last step again. */
	if (q->is_own) {
		(void)sqlite3_finalize(q->s);
	} else {
		(void)sqlite3_reset(q->s);
	}
	return q->rc;
}

#endif /* KV_QUERY_H */

/* kvfile_past.c: finds rows, in the present or in a view of the past, and lists
 * the history. schema.h explains the tables.
 *
 * A view is a revision, which its first read chooses. Each read checks that
 * the history still has it. The source of a restore keeps its transaction open,
 * so that it does not see what is pruned meanwhile.
 *
 * With at=MOMENT.., that revision is the newest, and deletes after MOMENT are
 * ignored. A key that was deleted since then has its last value.
 *
 * The statements that merge two tables return rows that are skipped here. If
 * they left those out, each page could search one table to its end.
 */
#include <inttypes.h>

#include "store/base/text/time_text.h"
#include "store/sqlite/kvfile_sql.h"
#include "store/sqlite/moment.h"

#define PAGE_EVENTS 2000U
#define PAGE_BYTES ((size_t)4 << 20)

static uint64_t column_uint(sqlite3_stmt *s, int col)
{
	return (uint64_t)sqlite3_column_int64(s, col);
}

/* ---- moments ------------------------------------------------------------- */

/* Sets time_ms and write for e->revision. Returns SQLite's code. */
static int find_time(struct kvfile *f, struct store_event *e)
{
	struct query q = query_of(f, KVFILE_TIME);

	query_bind_uint(&q, 1, e->revision);
	if (query_need_row(&q)) {
		e->write = query_uint(&q, TIME_FIRST_REVISION);
		e->time_ms = query_uint(&q, TIME_MS);
	}
	return query_close(&q);
}

/* What the history covers. */
struct span {
	struct store_moment oldest;
	uint64_t newest_ms;
	uint64_t keep_ms;
};

static int read_span(struct kvfile *f, struct span *span, struct kv_err *err)
{
	struct query q = query_of(f, KVFILE_SPAN);
	int rc;

	if (!f->has[SCHEMA_HISTORY]) {
		return kv_fail(
		    err, f->view.fixed ? KV_HISTORY_LOST : KV_BAD_ARGUMENT,
		    "%s: this file keeps no history; add history=30d to its "
		    "URI where it is the target, and history begins then",
		    f->path);
	}
	if (!query_need_row(&q)) {
		return kvfile_fail(f, q.rc, "reading its history", err);
	}
	span->oldest.revision = query_uint(&q, SPAN_FLOOR);
	span->oldest.time_ms = query_uint(&q, SPAN_OLDEST_MS);
	span->newest_ms = query_uint(&q, SPAN_NEWEST_MS);
	span->keep_ms = query_uint(&q, SPAN_KEEP_MS);
	rc = query_close(&q);
	POST(rc == SQLITE_OK);
	return KV_OK;
}

static int fail_too_old(const struct kvfile *f, const struct span *span,
			int status, struct kv_err *err)
{
	const char *dots = f->view.undoes_deletes ? MOMENT_ONWARD : "";
	char time[TIME_TEXT_MAX];

	return kv_fail(err, status,
		       "%s: %s; the oldest moment is at=%s%s (r%" PRIu64 "%s)",
		       f->path,
		       status == KV_HISTORY_LOST
			   ? "the history was pruned while it was read"
			   : "its history does not go back that far",
		       time_text_ms(span->oldest.time_ms, time), dots,
		       span->oldest.revision, dots);
}

/* Finds the revision that `at` names, at the view's first read. */
static int fix_view(struct kvfile *f, const struct span *span, uint64_t newest,
		    struct kv_err *err)
{
	struct kvfile_view *v = &f->view;
	uint64_t low = span->oldest.revision, high = newest;
	char time[TIME_TEXT_MAX];

	/* The present does not depend on any clock. */
	if (!v->by_revision && v->at.time_ms == v->opened_ms) {
		v->at.revision = newest;
		return KV_OK;
	}
	if (v->by_revision ? v->at.revision < low
			   : v->at.time_ms < span->oldest.time_ms) {
		return fail_too_old(f, span, KV_BAD_ARGUMENT, err);
	}
	if (v->by_revision
		? v->at.revision > high
		: v->at.time_ms > KV_MAX(v->opened_ms, span->newest_ms)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: option at is in the future; it is now %s, "
			       "and the newest revision is r%" PRIu64,
			       f->path, time_text_ms(v->opened_ms, time), high);
	}
	if (v->by_revision) {
		return KV_OK;
	}
	/* Times ascend with revisions. */
	while (low < high) {
		struct store_event e = {.revision = high - (high - low) / 2};
		int rc = find_time(f, &e);

		if (rc != SQLITE_OK) {
			return kvfile_fail(f, rc, "reading its history", err);
		}
		if (e.time_ms <= v->at.time_ms) {
			low = e.revision;
		} else {
			high = e.write - 1;
		}
	}
	v->at.revision = low;
	return kvfile_check_time(f, newest, err);
}

/* In other modes, an open transaction would block all writers. */
static bool is_in_wal_mode(struct kvfile *f)
{
	struct query q = query_open(f, "PRAGMA journal_mode");
	bool is_wal =
	    query_step(&q) && slice_eq(stmt_column(q.s, 0), slice_str("wal"));

	return query_close(&q) == SQLITE_OK && is_wal;
}

static int enter_view(struct kvfile *f, struct kvfile_head *head,
		      struct kv_err *err)
{
	struct kvfile_view *v = &f->view;
	struct store_event e = {0};
	struct span span = {0};
	int rv = read_span(f, &span, err);
	int rc;

	if (rv == KV_OK && !v->fixed) {
		rv = fix_view(f, &span, head->index, err);
		v->shown.revision =
		    v->undoes_deletes ? head->index : v->at.revision;
	}
	if (rv != KV_OK) {
		return rv;
	}
	if (v->at.revision < span.oldest.revision) {
		return fail_too_old(f, &span, KV_HISTORY_LOST, err);
	}
	e.revision = v->shown.revision;
	rc = find_time(f, &e);
	if (rc != SQLITE_OK) {
		return kvfile_fail(f, rc, "reading its history", err);
	}
	if (!v->fixed) {
		bool shows_a_time = !v->by_revision && !v->undoes_deletes;

		v->fixed = true;
		v->is_pinned = v->pins && is_in_wal_mode(f);
		v->written_ms = e.time_ms;
		v->shown.time_ms = shows_a_time ? v->at.time_ms : e.time_ms;
		memcpy(v->identity, f->identity, sizeof v->identity);
	}
	if (v->shown.revision > head->index || v->written_ms != e.time_ms ||
	    strcmp(v->identity, f->identity) != 0) {
		return kv_fail(err, KV_HISTORY_LOST,
			       "%s: the file or its history was replaced while "
			       "it was read",
			       f->path);
	}
	head->index = head->floor = v->shown.revision;
	return KV_OK;
}

int kvfile_begin_read(struct kvfile *f, enum kvfile_mode mode,
		      struct kvfile_head *head, struct kv_err *err)
{
	int rv = mode == KVFILE_READ && !f->view.on
		     ? kvfile_begin_swept(f, mode, head, err)
		     : kvfile_begin(f, mode, head, err);

	if (rv == KV_OK && f->view.on) {
		rv = enter_view(f, head, err);
		if (rv != KV_OK) {
			kvfile_end(f);
		}
	}
	return rv;
}

/* ---- rows ---------------------------------------------------------------- */

/* Finds the key in kv_past, as the view shows it. */
static int find_past(struct kvfile *f, struct slice key, sqlite3_stmt **row)
{
	sqlite3_stmt *s = *row = f->stmts[KVFILE_WAS];
	int rc;

	(void)sqlite3_reset(s);
	(void)sqlite3_bind_int64(s, 2, (int64_t)f->view.shown.revision);
	(void)sqlite3_bind_int64(s, 3, (int64_t)f->view.at.revision);
	rc = sqlite3_bind_blob64(s, 1, key.n == 0 ? "" : (const void *)key.p,
				 key.n, SQLITE_TRANSIENT);
	if (rc == SQLITE_OK) {
		rc = sqlite3_step(s);
	}
	return rc == SQLITE_ROW &&
		       sqlite3_column_type(s, COLUMN_VALUE) == SQLITE_NULL
		   ? SQLITE_DONE
		   : rc;
}

static int find_row(struct kvfile *f, struct slice key, sqlite3_stmt **row)
{
	sqlite3_stmt *s = *row = f->stmts[KVFILE_GET];
	int rc;

	(void)sqlite3_reset(s);
	rc = stmt_bind_bytes(s, 1, key);
	if (rc == SQLITE_OK) {
		rc = sqlite3_step(s);
	}
	if (f->view.on &&
	    (rc == SQLITE_DONE ||
	     (rc == SQLITE_ROW &&
	      column_uint(s, COLUMN_REVISION) > f->view.shown.revision))) {
		return find_past(f, key, row);
	}
	return rc;
}

/* A znode with null data is a key only while it has no children, as at the end
 * of a recursive delete. If they come back, it is a directory again: as a key,
 * it would be restored with empty data. SQLITE_DONE: the row is such a znode.
 */
static int skip_directory(struct kvfile *f, sqlite3_stmt *row)
{
	struct query q = query_of(f, KVFILE_IS_PARENT);
	bool was_null = false, is_parent;
	int rc;

	if (!f->view.undoes_deletes) {
		return SQLITE_ROW;
	}
	q.rc = kvfile_was_null(f, row, &was_null);
	query_bind_bytes(&q, 1, stmt_column(row, COLUMN_KEY));
	query_bind_uint(&q, 2, f->view.shown.revision);
	query_bind_uint(&q, 3, f->view.at.revision);
	query_bind_uint(&q, 4, column_uint(row, COLUMN_REVISION));
	is_parent = was_null && query_step(&q) && query_uint(&q, 0) != 0;
	rc = query_close(&q);
	if (rc != SQLITE_OK) {
		return rc;
	}
	return is_parent ? SQLITE_DONE : SQLITE_ROW;
}

int kvfile_find(struct kvfile *f, struct slice key, sqlite3_stmt **row)
{
	int rc = find_row(f, key, row);

	return rc == SQLITE_ROW ? skip_directory(f, *row) : rc;
}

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
		(void)sqlite3_reset(f->stmts[KVFILE_WAS]);
		(void)sqlite3_bind_int64(f->rows, 3,
					 (int64_t)f->view.shown.revision);
		(void)sqlite3_bind_int(f->rows, 4, values);
	}
	rc = stmt_bind_bytes(f->rows, 1, r->low);
	return rc == SQLITE_OK ? stmt_bind_bytes(f->rows, 2, r->high) : rc;
}

/* Finds the key of a row that the view ignores. SQLITE_DONE: the view lacks the
 * key, or the scan gets it from another row. */
static int find_instead(struct kvfile *f, struct slice key, sqlite3_stmt **row)
{
	sqlite3_stmt *was = f->stmts[KVFILE_WAS];
	int rc;

	if (sqlite3_data_count(was) > 0 &&
	    slice_eq(key, stmt_column(was, COLUMN_KEY))) {
		return SQLITE_DONE;
	}
	if (!f->view.undoes_deletes) {
		return find_past(f, key, row);
	}
	/* A key that was created again has a row of its own. */
	rc = find_row(f, key, row);
	return rc == SQLITE_ROW && *row != was ? SQLITE_DONE : rc;
}

/* In a view, a key has a row if it exists now, and one for each of its deletes.
 * If the view ignores any of them, kv_past says what the key was. */
int kvfile_next_row(struct kvfile *f, sqlite3_stmt **row)
{
	sqlite3_stmt *s = f->rows;
	int rc;

	*row = s;
	while ((rc = sqlite3_step(s)) == SQLITE_ROW && f->view.on) {
		bool is_delete =
		    sqlite3_column_type(s, COLUMN_VALUE) == SQLITE_NULL;
		uint64_t revision = column_uint(s, COLUMN_REVISION);

		if (is_delete && revision <= f->view.at.revision) {
			continue;
		}
		if (!is_delete && revision <= f->view.shown.revision) {
			*row = s;
		} else {
			rc = find_instead(f, stmt_column(s, COLUMN_KEY), row);
		}
		if (rc == SQLITE_ROW) {
			rc = skip_directory(f, *row);
		}
		if (rc != SQLITE_DONE) {
			break;
		}
	}
	return rc;
}

/* ---- the list of changes ------------------------------------------------- */

/* Adds a row (key, revision, value) to the page, unless it is outside of the
 * tree, or both tables have it. Returns SQLite's code. */
static int add_event(struct kvfile *f, const struct store *st, sqlite3_stmt *s,
		     struct store_history *req, size_t limit)
{
	struct store_event e = {
	    .key = store_relative_key(st, stmt_column(s, COLUMN_KEY)),
	    .revision = column_uint(s, COLUMN_REVISION),
	    .deleted = sqlite3_column_type(s, COLUMN_VALUE) == SQLITE_NULL,
	    .value = stmt_column(s, COLUMN_VALUE)};
	bool outside, repeated;

	if (sqlite3_errcode(f->h) == SQLITE_NOMEM) {
		return SQLITE_NOMEM;
	}
	outside = e.key.n == 0 || (e.key.p[0] != '/' && req->key.n == 0 &&
				   !store_carries_prefix_value(st));
	repeated = req->n > 0 && req->events[req->n - 1].revision == e.revision;
	if (outside || repeated) {
		return SQLITE_OK;
	}
	if (req->n == limit || (req->n > 0 && req->arena.total > PAGE_BYTES)) {
		req->more = true;
		return SQLITE_DONE;
	}
	e.key = slice_dup(&req->arena, e.key);
	e.value = slice_dup(&req->arena, e.value);
	if (e.key.p == NULL || e.value.p == NULL) {
		return SQLITE_NOMEM;
	}
	req->events[req->n] = e;
	return find_time(f, &req->events[req->n++]);
}

static int list_events(struct kvfile *f, const struct store *st,
		       struct store_history *req, uint64_t newest)
{
	size_t limit =
	    req->limit == 0 ? PAGE_EVENTS : KV_MIN(req->limit, PAGE_EVENTS);
	struct query q =
	    query_of(f, req->key.n > 0 ? KVFILE_KEY_EVENTS : KVFILE_EVENTS);
	struct slice key = store_stored_key(st, &req->arena, req->key);

	req->events = arena_alloc(&req->arena, limit * sizeof *req->events);
	if (req->events == NULL || key.p == NULL) {
		return SQLITE_NOMEM;
	}
	query_bind_bytes(&q, 1, key);
	query_bind_uint(&q, 2, KV_MAX(req->after, req->oldest.revision));
	query_bind_uint(&q, 3, newest);
	query_bind_uint(&q, 4, !req->names_only);
	while (query_step(&q)) {
		int rc = add_event(f, st, q.s, req, limit);

		if (rc != SQLITE_OK) {
			return rc;
		}
	}
	return q.rc == SQLITE_OK ? SQLITE_DONE : q.rc;
}

int kvfile_history(struct kvfile *f, const struct store *st,
		   struct store_history *req)
{
	struct kvfile_head head;
	struct span span = {0};
	int rv = kvfile_begin_read(f, KVFILE_READ_ONLY, &head, &req->err);

	if (rv != KV_OK) {
		return rv;
	}
	rv = read_span(f, &span, &req->err);
	if (rv == KV_OK && req->after != 0 &&
	    req->after < span.oldest.revision) {
		rv = fail_too_old(f, &span, KV_HISTORY_LOST, &req->err);
	}
	if (rv == KV_OK) {
		int rc;

		req->oldest = span.oldest;
		req->keep_ms = span.keep_ms;
		rc = list_events(f, st, req, head.index);
		if (rc != SQLITE_DONE) {
			rv = kvfile_fail(f, rc, "reading its history",
					 &req->err);
		}
	}
	kvfile_end(f);
	return rv;
}

/* kvfile_history.c: lists the changes in a file's history, a page at a time,
 * for store_history().
 *
 * The statement merges kv_past and kv_log in the order of their revisions. Some
 * of its rows are skipped here. If it left those out itself, each page could
 * search one of the tables to its end. */
#include "store/sqlite/kvfile_sql.h"

#include "store/internal/prefix_key.h"

/* These bound the memory of a page, and the length of its transaction. */
#define PAGE_EVENTS 2000U
#define PAGE_BYTES ((size_t)4 << 20)

static struct slice name_of(const struct store *st,
			    const struct store_history *req,
			    struct slice stored)
{
	if (req->key.n > 0) {
		return req->key;
	}
	if (st->uri->prefix_n == 0 && store_carries_prefix_value(st) &&
	    slice_eq(stored, slice_str(STORE_PREFIX_SLOT))) {
		return slice_str(STORE_PREFIX_KEY);
	}
	return store_relative_key(st, stored);
}

/* The event has no time yet, and its bytes are valid until the next step. */
static struct store_event event_of(const struct store *st,
				   const struct store_history *req,
				   const struct query *q)
{
	return (struct store_event){
	    .key = name_of(st, req, stmt_column(q->s, COLUMN_KEY)),
	    .revision = query_uint(q, COLUMN_REVISION),
	    .deleted = sqlite3_column_type(q->s, COLUMN_VALUE) == SQLITE_NULL,
	    .value = stmt_column(q->s, COLUMN_VALUE)};
}

static bool is_requested(const struct store *st,
			 const struct store_history *req, struct slice key)
{
	if (key.n == 0) {
		return false; /* it is outside of the prefix */
	}
	if (key.p[0] == '/') {
		return true;
	}
	/* It is STORE_PREFIX_KEY, the value of the prefix itself. */
	return req->key.n > 0 || store_carries_prefix_value(st);
}

/* Both tables can have a row for the same change. */
static bool is_listed(const struct store_history *req, uint64_t revision)
{
	return req->n > 0 && req->events[req->n - 1].revision == revision;
}

static bool is_full(const struct store_history *req, size_t limit)
{
	return req->n == limit || (req->n > 0 && req->arena.total > PAGE_BYTES);
}

/* Copies the event into the page, with its time. Returns SQLite's code. */
static int add_event(struct kvfile *f, struct store_history *req,
		     struct store_event e)
{
	struct store_moment write = {0};
	int rc;

	e.key = slice_dup(&req->arena, e.key);
	e.value = slice_dup(&req->arena, e.value);
	if (e.key.p == NULL || e.value.p == NULL) {
		return SQLITE_NOMEM;
	}
	rc = kvfile_find_write(f, e.revision, &write);
	e.write = write.revision;
	e.time_ms = write.time_ms;
	req->events[req->n++] = e;
	return rc;
}

/* Fills the page with changes up to the revision `newest`, and sets req->more
 * if some do not fit. Returns SQLite's code. */
static int fill_page(struct kvfile *f, const struct store *st,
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
		struct store_event e = event_of(st, req, &q);
		int rc;

		if (sqlite3_errcode(f->h) == SQLITE_NOMEM) {
			return SQLITE_NOMEM;
		}
		if (!is_requested(st, req, e.key) ||
		    is_listed(req, e.revision)) {
			continue;
		}
		if (is_full(req, limit)) {
			req->more = true;
			return SQLITE_OK;
		}
		rc = add_event(f, req, e);
		if (rc != SQLITE_OK) {
			return rc;
		}
	}
	return q.rc;
}

/* Answers the request, inside a transaction that sees the revision `newest`. */
static int read_history(struct kvfile *f, const struct store *st,
			struct store_history *req, uint64_t newest)
{
	struct kvfile_span span = {0};
	int rv = kvfile_read_span(f, &span, &req->err);
	int rc;

	if (rv != KV_OK) {
		return rv;
	}
	if (req->after != 0 && req->after < span.oldest.revision) {
		return kvfile_fail_too_old(f, &span, KV_HISTORY_LOST,
					   &req->err);
	}
	req->oldest = span.oldest;
	req->keep_ms = span.keep_ms;
	rc = fill_page(f, st, req, newest);
	if (rc != SQLITE_OK) {
		return kvfile_fail(f, rc, "reading its history", &req->err);
	}
	return KV_OK;
}

int kvfile_history(struct kvfile *f, const struct store *st,
		   struct store_history *req)
{
	struct kvfile_head head;
	int rv = kvfile_begin_read(f, KVFILE_READ_ONLY, &head, &req->err);

	if (rv != KV_OK) {
		return rv;
	}
	rv = read_history(f, st, req, head.index);
	kvfile_end(f);
	return rv;
}

/* backlog.c: changes that arrive while a scan runs, the newest of each key.
 *
 * They are in a temporary table. SQLite keeps 1 MiB of it in memory, and the
 * rest in a file without a name (in SQLITE_TMPDIR, TMPDIR, /var/tmp or /tmp).
 * The table is not a part of the state file, and its transactions do not wait
 * for that. */
#include "state/scratch.h"
#include "state/state_int.h"

enum {
	BACKLOG_DELETE = 1,
	BACKLOG_INFERRED = 2,
	BACKLOG_UNREADABLE = 4,
	BACKLOG_LEASED = 8,
	BACKLOG_LACKS_ACL = 16
};

static int ready(struct state *st, struct kv_err *err)
{
	int status;

	if (st->backlog_ready) {
		return KV_OK;
	}
	PRE((st->flags & STATE_READ) == 0);
	status = sql_exec(
	    st,
	    "CREATE TEMP TABLE IF NOT EXISTS backlog(id INTEGER PRIMARY KEY,"
	    " route INTEGER NOT NULL, key BLOB NOT NULL,"
	    " position INTEGER NOT NULL, flags INTEGER NOT NULL,"
	    " source_key BLOB NOT NULL, value BLOB NOT NULL,"
	    " attrs BLOB NOT NULL, created INTEGER NOT NULL DEFAULT 0,"
	    " lease INTEGER NOT NULL, lease_ttl INTEGER NOT NULL,"
	    " UNIQUE(route, key));"
	    "CREATE INDEX IF NOT EXISTS temp.backlog_order"
	    " ON backlog(route, position, key);"
	    "CREATE INDEX IF NOT EXISTS temp.backlog_reported"
	    " ON backlog(route, key) WHERE flags & 2 = 0;"
	    "PRAGMA temp.journal_mode = MEMORY;"
	    "PRAGMA temp.cache_size = -1024",
	    err);
	st->backlog_ready = status == KV_OK;
	return status;
}

/* A key may be missing in a scan because its delete was reported just before.
 * Whichever arrives first, the delete counts as reported. This handles an
 * inferred delete that came first; BACKLOG_PUT handles the other order. */
static int note_reported(struct state *st, int64_t route,
			 const struct state_backlog *d, size_t n,
			 struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_BACKLOG_REPORTED);

	for (size_t i = 0; i < n; i++) {
		if (d[i].is_delete && !d[i].inferred) {
			sql_int(&q, route);
			sql_blob(&q, d[i].key);
			(void)sql_run(&q);
			sql_again(&q);
		}
	}
	return sql_close(&q, err);
}

/* This also counts a change that arrives after a newer one. */
static int note_created(struct state *st, int64_t route,
			const struct state_backlog *d, size_t n,
			struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_BACKLOG_CREATED);

	for (size_t i = 0; i < n; i++) {
		if (d[i].created != 0) {
			sql_u64(&q, d[i].created);
			sql_int(&q, route);
			sql_blob(&q, d[i].key);
			(void)sql_run(&q);
			sql_again(&q);
		}
	}
	return sql_close(&q, err);
}

static int put(struct state *st, int64_t route, const struct state_backlog *d,
	       size_t n, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_BACKLOG_PUT);

	for (size_t i = 0; i < n; i++) {
		sql_int(&q, route);
		sql_blob(&q, d[i].key);
		sql_u64(&q, d[i].index);
		sql_int(&q, (d[i].is_delete ? BACKLOG_DELETE : 0) |
				(d[i].inferred ? BACKLOG_INFERRED : 0) |
				(d[i].unreadable ? BACKLOG_UNREADABLE : 0) |
				(d[i].leased ? BACKLOG_LEASED : 0) |
				(d[i].lacks_acl ? BACKLOG_LACKS_ACL : 0));
		sql_blob(&q, d[i].source_key);
		sql_blob(&q, d[i].value);
		sql_blob(&q, d[i].attrs);
		sql_lease(&q, d[i].lease);
		(void)sql_run(&q);
		sql_again(&q);
	}
	return sql_close(&q, err);
}

int state_backlog_put(struct state *st, int64_t route,
		      const struct state_backlog *d, size_t n,
		      struct kv_err *err)
{
	int status = ready(st, err);

	if (status == KV_OK) {
		status = tx_begin(st, SQL_BEGIN_READ, err);
	}
	if (status != KV_OK) {
		return status;
	}
	status = put(st, route, d, n, err);
	if (status == KV_OK) {
		status = note_reported(st, route, d, n, err);
	}
	if (status == KV_OK) {
		status = note_created(st, route, d, n, err);
	}
	return tx_end(st, status, err);
}

/* Copies the row into the arena. */
static void row_copy(struct sql *q, struct arena *arena,
		     struct state_backlog *d)
{
	int64_t flags;

	d->key = slice_dup(arena, sql_get_blob(q));
	d->index = sql_get_u64(q);
	flags = sql_get_int(q);
	d->is_delete = (flags & BACKLOG_DELETE) != 0;
	d->inferred = (flags & BACKLOG_INFERRED) != 0;
	d->unreadable = (flags & BACKLOG_UNREADABLE) != 0;
	d->leased = (flags & BACKLOG_LEASED) != 0;
	d->lacks_acl = (flags & BACKLOG_LACKS_ACL) != 0;
	d->source_key = slice_dup(arena, sql_get_blob(q));
	d->value = slice_dup(arena, sql_get_blob(q));
	d->attrs = slice_dup(arena, sql_get_blob(q));
	d->created = sql_get_u64(q);
	d->lease = sql_get_lease(q);
}

/* Reads the rows of the query, and closes it. */
static int read_rows(struct sql *q, size_t max_bytes, struct arena *arena,
		     struct state_backlog **rows, size_t *n, struct kv_err *err)
{
	size_t cap = 0;
	size_t bytes = 0;
	int status;

	while ((*n == 0 || bytes < max_bytes) && sql_next(q)) {
		struct state_backlog *d =
		    arena_room(arena, (void **)rows, &cap, *n, sizeof *d);

		row_copy(q, arena, d);
		bytes += d->key.n + d->source_key.n + d->value.n + d->attrs.n;
		(*n)++;
	}
	status = sql_close(q, err);
	*n = status == KV_OK ? *n : 0;
	return status;
}

int state_backlog_page(struct state *st, int64_t route, size_t limit,
		       size_t max_bytes, struct arena *arena,
		       struct state_backlog **rows, size_t *n,
		       struct kv_err *err)
{
	struct sql q;

	*rows = NULL;
	*n = 0;
	if (!st->backlog_ready) {
		return KV_OK;
	}
	q = sql_open(st, SQL_BACKLOG_PAGE);
	sql_int(&q, route);
	sql_int(&q, (int64_t)KV_MIN(limit, (size_t)INT64_MAX));
	return read_rows(&q, max_bytes, arena, rows, n, err);
}

int state_backlog_passed(struct state *st, int64_t route, struct slice below,
			 size_t limit, size_t max_bytes, struct arena *arena,
			 struct state_backlog **rows, size_t *n,
			 struct kv_err *err)
{
	struct sql q;

	*rows = NULL;
	*n = 0;
	if (!st->backlog_ready) {
		return KV_OK;
	}
	q = sql_open(st, SQL_BACKLOG_PASSED);
	sql_int(&q, route);
	sql_blob(&q, below);
	sql_int(&q, (int64_t)KV_MIN(limit, (size_t)INT64_MAX));
	return read_rows(&q, max_bytes, arena, rows, n, err);
}

static int drop(struct state *st, int64_t route, const struct state_backlog *d,
		size_t n, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_BACKLOG_DROP);

	for (size_t i = 0; i < n; i++) {
		sql_int(&q, route);
		sql_blob(&q, d[i].key);
		sql_u64(&q, d[i].index);
		(void)sql_run(&q);
		sql_again(&q);
	}
	return sql_close(&q, err);
}

int state_backlog_drop(struct state *st, int64_t route,
		       const struct state_backlog *d, size_t n,
		       struct kv_err *err)
{
	int status;

	if (!st->backlog_ready) {
		return KV_OK;
	}
	status = tx_begin(st, SQL_BEGIN_READ, err);
	if (status != KV_OK) {
		return status;
	}
	return tx_end(st, drop(st, route, d, n, err), err);
}

int state_backlog_clear(struct state *st, int64_t route, struct kv_err *err)
{
	struct sql q;

	if (!st->backlog_ready) {
		return KV_OK;
	}
	q = sql_open(st, SQL_BACKLOG_CLEAR);
	sql_int(&q, route);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

/* list_pages.c: reads the lists of a route (lists.c), page by page or one key.
 */
#include "state/state_int.h"

static struct slice get_key(struct sql *q, struct arena *arena)
{
	return slice_dup(arena, sql_get_blob(q));
}

static void get_hash(struct sql *q, bool *has, struct kv_hash *hash)
{
	struct slice s = sql_get_blob(q);

	*has = s.n > 0;
	if (*has && s.n != sizeof hash->b) {
		sql_stop(q, KV_BROKEN, "a hash in the journal is invalid");
	} else if (*has) {
		memcpy(hash->b, s.p, sizeof hash->b);
	}
}

static void read_quarantined(struct sql *q, struct arena *arena, void *row)
{
	struct state_quarantined *x = row;

	x->key = get_key(q, arena);
	x->reason = sql_get_string(q, arena);
	x->source_index = sql_get_u64(q);
	x->wall_ms = sql_get_u64(q);
	x->stale = sql_get_int(q) != 0;
	x->class = (enum state_class)sql_get_int(q);
	x->cause = (enum state_cause)sql_get_int(q);
}

static void read_held(struct sql *q, struct arena *arena, void *row)
{
	struct state_held *x = row;

	x->key = get_key(q, arena);
	x->source_index = sql_get_u64(q);
	x->wall_ms = sql_get_u64(q);
	x->foreign = sql_get_int(q) != 0;
	x->has_returned = false;
}

static void read_difference(struct sql *q, struct arena *arena, void *row)
{
	struct state_difference *x = row;
	int64_t kind;

	x->key = get_key(q, arena);
	kind = sql_get_int(q);
	x->wall_ms = sql_get_u64(q);
	if (IN(0, kind, STATE_DIFFERENCES - 1)) {
		x->kind = (enum state_difference_kind)kind;
	} else {
		sql_stop(q, KV_BROKEN, "a difference has an unknown kind");
	}
}

static void read_key(struct sql *q, struct arena *arena, void *row)
{
	*(struct slice *)row = get_key(q, arena);
}

/* A conflict and its number. */
struct numbered {
	int64_t seq;
	struct state_conflict conflict;
};

static void read_conflict(struct sql *q, struct arena *arena, void *row)
{
	struct numbered *x = row;

	x->seq = sql_get_int(q);
	x->conflict.key = get_key(q, arena);
	x->conflict.wall_ms = sql_get_u64(q);
	get_hash(q, &x->conflict.has_source, &x->conflict.source_hash);
	get_hash(q, &x->conflict.has_target, &x->conflict.target_hash);
	x->conflict.source_index = sql_get_u64(q);
	x->conflict.decision = sql_get_string(q, arena);
}

static void bind_page(struct sql *q, int64_t route, struct slice after,
		      size_t limit)
{
	sql_int(q, route);
	sql_blob(q, after);
	sql_int(q, (int64_t)KV_MIN(limit, (size_t)INT64_MAX));
}

int state_quarantine_page(struct state *st, int64_t route, struct slice after,
			  size_t limit, struct arena *arena,
			  struct state_quarantined **rows, size_t *n,
			  struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_QUARANTINE_PAGE);

	bind_page(&q, route, after, limit);
	return sql_rows(&q, arena, sizeof **rows, read_quarantined,
			(void **)rows, n, err);
}

int state_quarantine_by_cause(struct state *st, int64_t route,
			      enum state_cause cause, struct arena *arena,
			      struct state_quarantined **rows, size_t *n,
			      struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_QUARANTINE_BY_CAUSE);

	sql_int(&q, route);
	sql_int(&q, cause);
	return sql_rows(&q, arena, sizeof **rows, read_quarantined,
			(void **)rows, n, err);
}

int state_foreign_page(struct state *st, int64_t route, struct slice after,
		       size_t limit, struct arena *arena, struct slice **keys,
		       size_t *n, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_FOREIGN_PAGE);

	bind_page(&q, route, after, limit);
	return sql_rows(&q, arena, sizeof **keys, read_key, (void **)keys, n,
			err);
}

int state_difference_page(struct state *st, int64_t route, struct slice after,
			  size_t limit, struct arena *arena,
			  struct state_difference **rows, size_t *n,
			  struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_DIFFERENCE_PAGE);

	bind_page(&q, route, after, limit);
	return sql_rows(&q, arena, sizeof **rows, read_difference,
			(void **)rows, n, err);
}

/* Does the statement find a row for the key? */
static int has_key(struct sql q, int64_t route, struct slice key, bool *has,
		   struct kv_err *err)
{
	sql_int(&q, route);
	sql_blob(&q, key);
	*has = sql_next(&q);
	return sql_close(&q, err);
}

int state_held_has(struct state *st, int64_t route, struct slice key, bool *has,
		   struct kv_err *err)
{
	return has_key(sql_open(st, SQL_HELD_GET), route, key, has, err);
}

int state_foreign_has(struct state *st, int64_t route, struct slice key,
		      bool *has, struct kv_err *err)
{
	return has_key(sql_open(st, SQL_FOREIGN_GET), route, key, has, err);
}

int state_quarantine_has(struct state *st, int64_t route, struct slice key,
			 bool *has, struct kv_err *err)
{
	return has_key(sql_open(st, SQL_QUARANTINE_GET), route, key, has, err);
}

int state_quarantine_get(struct state *st, int64_t route, struct slice key,
			 struct arena *arena, struct state_quarantined **row,
			 struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_QUARANTINE_GET);

	*row = NULL;
	sql_int(&q, route);
	sql_blob(&q, key);
	if (sql_next(&q)) {
		*row = arena_alloc(arena, sizeof **row);
		read_quarantined(&q, arena, *row);
	}
	return sql_close(&q, err);
}

int state_listed_get(struct state *st, int64_t route, struct state_listed *keys,
		     size_t n, struct arena *arena, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_READ, err);

	if (status != KV_OK) {
		return status;
	}
	for (size_t i = 0; i < n && status == KV_OK; i++) {
		status = state_quarantine_get(st, route, keys[i].source_key,
					      arena, &keys[i].quarantined, err);
		if (status == KV_OK) {
			status = state_held_has(st, route, keys[i].key,
						&keys[i].is_held, err);
		}
	}
	return tx_end(st, status, err);
}

int state_deleted_keys(struct state *st, int64_t route, struct arena *arena,
		       struct slice **keys, size_t *n, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_DELETED_KEYS);

	sql_int(&q, route);
	return sql_rows(&q, arena, sizeof **keys, read_key, (void **)keys, n,
			err);
}

int state_held_foreign(struct state *st, int64_t route, uint64_t *n,
		       struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_HELD_FOREIGN);

	sql_int(&q, route);
	*n = sql_next(&q) ? sql_get_u64(&q) : 0;
	return sql_close(&q, err);
}

int state_held_page(struct state *st, int64_t route, struct slice after,
		    size_t limit, struct arena *arena, struct state_held **rows,
		    size_t *n, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_HELD_PAGE);

	bind_page(&q, route, after, limit);
	return sql_rows(&q, arena, sizeof **rows, read_held, (void **)rows, n,
			err);
}

int state_released_page(struct state *st, int64_t route, size_t limit,
			struct arena *arena, struct state_held **rows,
			size_t *n, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_HELD_RELEASED);

	sql_int(&q, route);
	sql_int(&q, (int64_t)KV_MIN(limit, (size_t)INT64_MAX));
	return sql_rows(&q, arena, sizeof **rows, read_held, (void **)rows, n,
			err);
}

int held_all(struct state *st, enum sql_id table, int64_t route, bool released,
	     struct arena *arena, struct state_held **rows, size_t *n,
	     struct kv_err *err)
{
	struct sql q = sql_open(st, table);

	sql_int(&q, route);
	sql_int(&q, released);
	return sql_rows(&q, arena, sizeof **rows, read_held, (void **)rows, n,
			err);
}

int state_conflict_page(struct state *st, int64_t route, int64_t after_seq,
			size_t limit, struct arena *arena,
			struct state_conflict **rows, int64_t **seqs, size_t *n,
			struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_CONFLICT_PAGE);
	struct numbered *x;
	void *items;
	int status;

	*rows = NULL;
	*seqs = NULL;
	sql_int(&q, route);
	sql_int(&q, after_seq);
	sql_int(&q, (int64_t)KV_MIN(limit, (size_t)INT64_MAX));
	status = sql_rows(&q, arena, sizeof *x, read_conflict, &items, n, err);
	if (status != KV_OK || *n == 0) {
		return status;
	}
	x = items;
	*rows = arena_alloc(arena, *n * sizeof **rows);
	*seqs = arena_alloc(arena, *n * sizeof **seqs);
	for (size_t i = 0; i < *n; i++) {
		(*rows)[i] = x[i].conflict;
		(*seqs)[i] = x[i].seq;
	}
	return KV_OK;
}

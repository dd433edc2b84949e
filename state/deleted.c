/* deleted.c: the latest deletes at the target with their reasons. `status
 * --key` shows why a key is gone, and a comparison sees whether its copy is
 * back.
 */
#include "state/state_int.h"

static int last_seq(struct state *st, int64_t route, int64_t *seq,
		    struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_DELETED_LAST);

	sql_int(&q, route);
	*seq = sql_next(&q) ? sql_get_int(&q) : 0;
	return sql_close(&q, err);
}

static int append(struct state *st, const struct state_commit *c, int64_t seq,
		  struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_DELETED_ADD);

	for (size_t i = 0; i < c->n_deleted; i++) {
		const struct state_deleted *d = &c->deleted[i];

		sql_int(&q, c->route);
		sql_int(&q, ++seq);
		sql_blob(&q, d->key);
		sql_u64(&q, d->wall_ms);
		sql_u64(&q, d->source_index);
		sql_text(&q, d->why);
		sql_int(&q, d->kind);
		sql_u64(&q, d->copy.version_a);
		sql_u64(&q, d->copy.version_b);
		sql_blob(&q, slice_of(d->copy.hash.b, sizeof d->copy.hash.b));
		(void)sql_run(&q);
		sql_again(&q);
	}
	return sql_close(&q, err);
}

/* The numbers have no gaps. So the oldest one to keep is known without
 * counting. */
int deleted_add(struct state *st, const struct state_commit *c,
		struct kv_err *err)
{
	struct sql q;
	int64_t seq = 0;
	int status;

	if (c->n_deleted == 0) {
		return KV_OK;
	}
	status = last_seq(st, c->route, &seq, err);
	if (status == KV_OK) {
		status = append(st, c, seq, err);
	}
	if (status != KV_OK) {
		return status;
	}
	q = sql_open(st, SQL_DELETED_TRIM);
	sql_int(&q, c->route);
	sql_int(&q, seq + (int64_t)c->n_deleted - STATE_DELETED_MAX);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

int state_deleted_is_full(struct state *st, int64_t route, bool *is_full,
			  struct kv_err *err)
{
	int64_t seq = 0;
	int status = last_seq(st, route, &seq, err);

	*is_full = seq >= STATE_DELETED_MAX;
	return status;
}

static void read_deleted(struct sql *q, struct arena *arena, void *row)
{
	struct state_deleted *d = row;
	struct slice hash;

	d->key = slice_dup(arena, sql_get_blob(q));
	d->wall_ms = sql_get_u64(q);
	d->source_index = sql_get_u64(q);
	d->why = sql_get_string(q, arena);
	d->kind = (enum state_deletion)sql_get_int(q);
	d->copy = (struct state_removed){};
	d->copy.version_a = sql_get_u64(q);
	d->copy.version_b = sql_get_u64(q);
	hash = sql_get_blob(q);
	if (hash.n == sizeof d->copy.hash.b) {
		memcpy(d->copy.hash.b, hash.p, hash.n);
	}
}

int state_deleted_get(struct state *st, int64_t route, struct slice key,
		      struct arena *arena, struct state_deleted *out,
		      bool *found, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_DELETED_GET);

	sql_int(&q, route);
	sql_blob(&q, key);
	*found = sql_next(&q);
	if (*found) {
		read_deleted(&q, arena, out);
	}
	return sql_close(&q, err);
}

int state_deleted_all(struct state *st, int64_t route, struct arena *arena,
		      struct state_deleted **rows, size_t *n,
		      struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_DELETED_ALL);

	sql_int(&q, route);
	return sql_rows(&q, arena, sizeof **rows, read_deleted, (void **)rows,
			n, err);
}

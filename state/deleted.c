/* deleted.c: the latest deletes at the target with their reasons. `status
 * --key` shows why a key is gone. */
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

	d->key = slice_dup(arena, sql_get_blob(q));
	d->wall_ms = sql_get_u64(q);
	d->source_index = sql_get_u64(q);
	d->why = sql_get_string(q, arena);
	d->kind = (enum state_deletion)sql_get_int(q);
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

int state_deleted_ages(struct state *st, int64_t route, struct arena *arena,
		       struct state_row rows[STATE_DELETED_AGES], size_t *n,
		       struct kv_err *err)
{
	struct arena scratch = {0};
	struct state_deleted *all = NULL;
	size_t n_all = 0;
	int rv = state_deleted_all(st, route, &scratch, &all, &n_all, err);

	*n = 0;
	for (size_t age = 1;
	     rv == KV_OK && age <= n_all && *n < STATE_DELETED_AGES; age *= 2) {
		const struct state_deleted *d = &all[n_all - age];
		struct state_row now;

		if (d->kind != STATE_DELETION_REPORTED) {
			continue;
		}
		rv = state_ledger_get(st, route, &d->key, 1, &now, err);
		if (rv == KV_OK && (now.kind == STATE_ROW_NONE ||
				    now.kind == STATE_ROW_GONE)) {
			rows[(*n)++] =
			    (struct state_row){.key = slice_dup(arena, d->key),
					       .kind = STATE_ROW_GONE,
					       .source_index = d->source_index};
		}
	}
	arena_free(&scratch);
	return rv;
}

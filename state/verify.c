/* verify.c: how far a comparison of both stores is, and the keys in which they
 * differ.
 *
 *   the list:   /a  /c  /k  /x           the comparison has reached /c
 *   a part is compared, /c to /m:  /f differs, /k does not
 *   the list:   /a  /c  /f  /x           /x is from the comparison before
 *
 * So the list always has the latest that is known of each key. */
#include "state/state_int.h"

int state_verify_load(struct state *st, int64_t route, struct arena *arena,
		      struct state_verify *v, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_VERIFY_LOAD);

	memset(v, 0, sizeof *v);
	sql_int(&q, route);
	if (sql_next(&q)) {
		v->began_ms = sql_get_u64(&q);
		v->place = slice_dup(arena, sql_get_blob(&q));
		v->keys = sql_get_u64(&q);
		v->ended_ms = sql_get_u64(&q);
		v->ended_keys = sql_get_u64(&q);
		v->is_outdated = sql_get_int(&q) != 0;
		v->repairs.last_ms = sql_get_u64(&q);
		v->repairs.keys = sql_get_u64(&q);
		v->repairs.n = sql_get_u64(&q);
		for (size_t i = 0; i < STATE_DIFFERENCES; i++) {
			v->n[i] = sql_get_u64(&q);
		}
	}
	return sql_close(&q, err);
}

int state_difference_get(struct state *st, int64_t route, struct slice key,
			 struct state_difference *d, bool *has,
			 struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_DIFFERENCE_GET);

	*has = false;
	sql_int(&q, route);
	sql_blob(&q, key);
	if (sql_next(&q)) {
		*has = true;
		d->key = key;
		d->kind = (enum state_difference_kind)sql_get_int(&q);
		d->wall_ms = sql_get_u64(&q);
	}
	return sql_close(&q, err);
}

static int save_row(struct state *st, int64_t route,
		    const struct state_verify *v, const uint64_t *n,
		    struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_VERIFY_SAVE);

	sql_u64(&q, v->began_ms);
	sql_blob(&q, v->place);
	sql_u64(&q, v->keys);
	sql_u64(&q, v->ended_ms);
	sql_u64(&q, v->ended_keys);
	sql_int(&q, v->is_outdated);
	sql_u64(&q, v->repairs.last_ms);
	sql_u64(&q, v->repairs.keys);
	sql_u64(&q, v->repairs.n);
	for (size_t i = 0; i < STATE_DIFFERENCES; i++) {
		sql_u64(&q, n[i]);
	}
	sql_int(&q, route);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

static void bind_part(struct sql *q, int64_t route,
		      const struct state_verified *part)
{
	sql_int(q, route);
	sql_blob(q, part->after);
	sql_blob(q, part->upto);
}

/* Removes what is listed of the part, and subtracts it from `n`. */
static int drop_part(struct state *st, int64_t route,
		     const struct state_verified *part, uint64_t *n,
		     struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_DIFFERENCE_COUNT);
	bool any = false;
	int status;

	bind_part(&q, route, part);
	while (sql_next(&q)) {
		int64_t kind = sql_get_int(&q);
		uint64_t count = sql_get_u64(&q);

		any = true;
		if (IN(0, kind, STATE_DIFFERENCES - 1)) {
			n[kind] -= KV_MIN(n[kind], count);
		}
	}
	status = sql_close(&q, err);
	if (status != KV_OK || !any) {
		return status;
	}
	q = sql_open(st, SQL_DIFFERENCE_DROP);
	bind_part(&q, route, part);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

static int add_found(struct state *st, int64_t route,
		     const struct state_verified *part, uint64_t *n,
		     struct kv_err *err)
{
	struct sql q;

	if (part->n == 0) {
		return KV_OK;
	}
	q = sql_open(st, SQL_DIFFERENCE_ADD);
	for (size_t i = 0; i < part->n; i++) {
		const struct state_difference *d = &part->found[i];

		sql_int(&q, route);
		sql_blob(&q, d->key);
		sql_int(&q, d->kind);
		sql_u64(&q, d->wall_ms);
		(void)sql_run(&q);
		sql_again(&q);
		n[d->kind]++;
	}
	return sql_close(&q, err);
}

int state_verify_save(struct state *st, int64_t route,
		      const struct state_verified *part, struct state_verify *v,
		      struct kv_err *err)
{
	uint64_t n[STATE_DIFFERENCES];
	int status = tx_begin(st, SQL_BEGIN_WRITE, err);

	memcpy(n, v->n, sizeof n);
	if (status != KV_OK) {
		return status;
	}
	if (part == NULL || !part->is_routine) {
		record_verify(st, route, part, v);
	}
	if (part != NULL) {
		status = drop_part(st, route, part, n, err);
	}
	if (status == KV_OK && part != NULL) {
		status = add_found(st, route, part, n, err);
	}
	if (status == KV_OK) {
		status = save_row(st, route, v, n, err);
	}
	status = tx_end(st, status, err);
	if (status == KV_OK) {
		memcpy(v->n, n, sizeof n);
	}
	return status;
}

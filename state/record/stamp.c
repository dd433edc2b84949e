/* stamp.c: how far the file has followed the journal of each route with `ha`,
 * by the route's name. The row has a checksum: with a damaged one, an old
 * ledger could replace the journal. */
#include "state/record/records.h"
#include "state/state_int.h"

enum { UNSHARED_PAUSE = 1, UNSHARED_CLAIMS = 2 };

static uint64_t unshared_of(const struct state_stamp *s)
{
	return (s->unshared_pause ? UNSHARED_PAUSE : 0U) |
	       (s->unshared_claims ? UNSHARED_CLAIMS : 0U);
}

static int64_t stamp_sum(const char *name, const struct state_stamp *s)
{
	uint8_t bytes[40];
	struct pack b = {.p = bytes};

	pack_u64(&b, sum_part(slice_str(name)));
	pack_u64(&b, s->journal);
	pack_u64(&b, s->at.term);
	pack_u64(&b, s->at.seq);
	pack_u64(&b, (s->exact ? 1U : 0U) | (s->led ? 2U : 0U) |
			 unshared_of(s) << 2);
	return sum_of(slice_of(b.p, b.n));
}

int state_stamp_load(struct state *st, const char *name, struct state_stamp *s,
		     struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_STAMP_LOAD);

	*s = (struct state_stamp){0};
	sql_text(&q, name);
	if (sql_next(&q)) {
		uint64_t unshared;

		s->journal = sql_get_u64(&q);
		s->at.term = sql_get_u64(&q);
		s->at.seq = sql_get_u64(&q);
		s->exact = sql_get_int(&q) != 0;
		s->led = sql_get_int(&q) != 0;
		unshared = sql_get_u64(&q);
		s->unshared_pause = (unshared & UNSHARED_PAUSE) != 0;
		s->unshared_claims = (unshared & UNSHARED_CLAIMS) != 0;
		if (sql_get_int(&q) != stamp_sum(name, s)) {
			sql_stop(&q, KV_BROKEN, "a journal stamp is invalid");
		}
	}
	return sql_close(&q, err);
}

int stamp_save(struct state *st, const char *name, const struct state_stamp *s,
	       struct kv_err *err)
{
	bool keep = s != NULL && s->journal != 0;
	struct sql q = sql_open(st, keep ? SQL_STAMP_SAVE : SQL_STAMP_DROP);

	sql_text(&q, name);
	if (keep) {
		sql_u64(&q, s->journal);
		sql_u64(&q, s->at.term);
		sql_u64(&q, s->at.seq);
		sql_int(&q, s->exact);
		sql_int(&q, s->led);
		sql_u64(&q, unshared_of(s));
		sql_int(&q, stamp_sum(name, s));
	}
	(void)sql_run(&q);
	return sql_close(&q, err);
}

int state_stamp_save(struct state *st, const char *name,
		     const struct state_stamp *s, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_WRITE, err);

	return status == KV_OK ? tx_end(st, stamp_save(st, name, s, err), err)
			       : status;
}

static void read_name(struct sql *q, struct arena *arena, void *row)
{
	*(struct slice *)row = slice_dup(arena, sql_get_blob(q));
}

int state_stamped(struct state *st, struct arena *arena, struct slice **names,
		  size_t *n, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_STAMP_LIST);

	return sql_rows(&q, arena, sizeof **names, read_name, (void **)names, n,
			err);
}

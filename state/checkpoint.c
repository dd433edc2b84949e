/* checkpoint.c: loads and saves a route's checkpoint, with its checksum. */
#include "state/state_int.h"

static uint64_t sum_text(const char *text)
{
	return sum_part(slice_str(text));
}

/* How `complete`, `exact` and `owners` are saved: 0 for an incomplete
 * checkpoint; else 1, and 1 more when it is exact, and 2 more with `owners`. */
static uint64_t complete_pack(const struct state_checkpoint *cp)
{
	return cp->complete ? 1U + cp->exact + 2U * cp->owners : 0;
}

static void complete_unpack(int64_t number, struct state_checkpoint *cp)
{
	cp->complete = number != 0;
	cp->exact = number == 2 || number == 4;
	cp->owners = number > 2;
}

#define FUSE_BYTES (8 * STATE_FUSE_OLDER)

/* The earlier periods of the fuse; no bytes when all are 0. */
static struct slice fuse_pack(const struct state_checkpoint *cp,
			      uint8_t bytes[FUSE_BYTES])
{
	struct pack b = {.p = bytes};
	uint64_t all = 0;

	for (size_t i = 0; i < STATE_FUSE_OLDER; i++) {
		pack_u64(&b, cp->fuse.older[i]);
		all |= cp->fuse.older[i];
	}
	return slice_of(bytes, all == 0 ? 0 : b.n);
}

static void fuse_unpack(struct slice bytes, struct state_checkpoint *cp)
{
	struct unpack b = {.p = bytes.p, .n = bytes.n};

	for (size_t i = 0; i < STATE_FUSE_OLDER && b.n > 0; i++) {
		cp->fuse.older[i] = unpack_u64(&b);
	}
}

/* What later schemas have added counts for the checksum only when it is not 0.
 * So the rows of older files stay valid. */
static int64_t checkpoint_sum(int64_t route, const struct state_checkpoint *cp,
			      const char *counters)
{
	uint8_t older[FUSE_BYTES];
	uint8_t bytes[88];
	struct pack b = {.p = bytes};
	struct slice fuse = fuse_pack(cp, older);

	pack_u64(&b, (uint64_t)route);
	pack_u64(&b, cp->index);
	pack_u64(&b, complete_pack(cp));
	pack_u64(&b, sum_text(cp->source_identity));
	pack_u64(&b, sum_text(cp->target_identity));
	pack_u64(&b, cp->source_index);
	pack_u64(&b, cp->target_index);
	pack_u64(&b, sum_text(counters));
	if (cp->fuse.since_ms != 0 || cp->fuse.deletes != 0) {
		pack_u64(&b, cp->fuse.since_ms);
		pack_u64(&b, cp->fuse.deletes);
	}
	if (fuse.n > 0) {
		pack_u64(&b, sum_part(fuse));
	}
	return sum_of(slice_of(b.p, b.n));
}

static void checkpoint_read(struct sql *q, int64_t route,
			    struct state_checkpoint *cp)
{
	char counters[4 * COUNTERS_MAX];
	bool saved = sql_get_int(q) != 0;
	int64_t sum;

	cp->index = sql_get_u64(q);
	complete_unpack(sql_get_int(q), cp);
	sql_get_text(q, cp->source_identity, sizeof cp->source_identity);
	sql_get_text(q, cp->target_identity, sizeof cp->target_identity);
	cp->source_index = sql_get_u64(q);
	cp->target_index = sql_get_u64(q);
	sql_get_text(q, counters, sizeof counters);
	sum = sql_get_int(q);
	cp->fuse.since_ms = sql_get_u64(q);
	cp->fuse.deletes = sql_get_u64(q);
	fuse_unpack(sql_get_blob(q), cp);
	if (!saved && sum == 0) {
		memset(cp, 0, sizeof *cp);
	} else if (!saved || sum != checkpoint_sum(route, cp, counters)) {
		sql_stop(q, KV_BROKEN, "a route's checkpoint");
	}
	counters_parse(counters, cp);
}

int state_checkpoint_load(struct state *st, int64_t route,
			  struct state_checkpoint *cp, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_CHECKPOINT_LOAD);

	memset(cp, 0, sizeof *cp);
	sql_int(&q, route);
	if (sql_next(&q)) {
		checkpoint_read(&q, route, cp);
	} else if (q.query.at_end) {
		progress_fail_missing(&q);
	}
	return sql_close(&q, err);
}

int checkpoint_save(struct state *st, int64_t route,
		    const struct state_checkpoint *cp, struct kv_err *err)
{
	char counters[COUNTERS_MAX];
	uint8_t older[FUSE_BYTES];
	struct sql q = sql_open(st, SQL_CHECKPOINT_SAVE);

	PRE(memchr(cp->source_identity, 0, sizeof cp->source_identity));
	PRE(memchr(cp->target_identity, 0, sizeof cp->target_identity));
	counters_print(cp, counters);
	sql_u64(&q, cp->index);
	sql_u64(&q, complete_pack(cp));
	sql_text(&q, cp->source_identity);
	sql_text(&q, cp->target_identity);
	sql_u64(&q, cp->source_index);
	sql_u64(&q, cp->target_index);
	sql_text(&q, counters);
	sql_int(&q, checkpoint_sum(route, cp, counters));
	sql_u64(&q, cp->fuse.since_ms);
	sql_u64(&q, cp->fuse.deletes);
	sql_blob(&q, fuse_pack(cp, older));
	sql_int(&q, route);
	if (sql_run(&q) == 0) {
		progress_fail_missing(&q);
	}
	return sql_close(&q, err);
}

/* intents.c: what a batch is about to do. It is saved before the batch is sent.
 *
 * Each batch has one row. That has n times (index, flags, hash, length of the
 * key, key) in little endian, and one checksum. */
#include <stdlib.h>

#include "state/state_int.h"

#define INTENT_FIXED (8 + 4 + 16 + 4)
#define INTENT_DELETE 1U
/* Intents that were saved by schema 2 lack this flag: their puts may be guarded
 * by absence. */
#define INTENT_VERSIONED 2U
#define INTENT_LEASED 4U
#define INTENT_REREAD 8U
#define INTENT_DONE 16U
#define INTENT_EXCLUDED 32U
/* A version follows the key. */
#define INTENT_LEFT 64U
#define LEFT_BYTES (8 + 8)

bool state_intent_is_versioned(const struct state_intent *in)
{
	if (in->by_row == NULL) {
		return in->versioned;
	}
	return state_row_is_ours(in->by_row);
}

static bool has_left(const struct state_intent *in)
{
	return in->left_a != 0 || in->left_b != 0;
}

static uint32_t flags_of(const struct state_intent *in)
{
	return (in->is_delete ? INTENT_DELETE : 0) |
	       (state_intent_is_versioned(in) ? INTENT_VERSIONED : 0) |
	       (in->leased ? INTENT_LEASED : 0) |
	       (in->to_reread ? INTENT_REREAD : 0) |
	       (in->is_done ? INTENT_DONE : 0) |
	       (in->is_excluded ? INTENT_EXCLUDED : 0) |
	       (has_left(in) ? INTENT_LEFT : 0);
}

static size_t packed_size(const struct state_intent *intents, size_t n)
{
	size_t size = 0;

	for (size_t i = 0; i < n; i++) {
		size += INTENT_FIXED + intents[i].key.n +
			(has_left(&intents[i]) ? LEFT_BYTES : 0);
	}
	return size;
}

static void pack_intents(struct pack *b, const struct state_intent *intents,
			 size_t n)
{
	for (size_t i = 0; i < n; i++) {
		const struct state_intent *it = &intents[i];

		pack_u64(b, it->source_index);
		pack_u32(b, flags_of(it));
		pack_bytes(b, it->hash.b, sizeof it->hash.b);
		pack_u32(b, (uint32_t)it->key.n);
		pack_bytes(b, it->key.p, it->key.n);
		if (has_left(it)) {
			pack_u64(b, it->left_a);
			pack_u64(b, it->left_b);
		}
	}
}

static int64_t intents_sum(int64_t id, int64_t route, struct slice rows)
{
	uint8_t bytes[24];
	struct pack b = {.p = bytes};

	pack_u64(&b, (uint64_t)id);
	pack_u64(&b, (uint64_t)route);
	pack_u64(&b, sum_part(rows));
	return sum_of(slice_of(b.p, b.n));
}

static int add(struct state *st, int64_t id, int64_t route,
	       const struct state_intent *intents, size_t n, uint64_t wall_ms,
	       struct kv_err *err)
{
	struct pack b = {.p = kv_malloc(packed_size(intents, n))};
	struct slice rows;
	struct sql q;

	pack_intents(&b, intents, n);
	rows = slice_of(b.p, b.n);
	q = sql_open(st, SQL_INTENT_ADD);
	sql_int(&q, id);
	sql_int(&q, route);
	sql_u64(&q, wall_ms);
	sql_int(&q, (int64_t)n);
	sql_int(&q, intents_sum(id, route, rows));
	sql_blob(&q, rows);
	(void)sql_run(&q);
	kv_free(b.p);
	return sql_close(&q, err);
}

int intents_add(struct state *st, int64_t route,
		const struct state_intent *intents, size_t n, uint64_t wall_ms,
		int64_t *intent_id, struct kv_err *err)
{
	/* Ids are not used twice while the state is open, as a caller may still
	 * have an old one. SQLite's own ids begin again when the table is
	 * empty. */
	*intent_id = ++st->intent_id;
	return add(st, *intent_id, route, intents, n, wall_ms, err);
}

int intents_close(struct state *st, int64_t route, const int64_t *ids, size_t n,
		  struct kv_err *err)
{
	struct sql q;

	if (n == 0) {
		return KV_OK;
	}
	q = sql_open(st, SQL_INTENT_CLOSE);
	for (size_t i = 0; i < n; i++) {
		sql_int(&q, ids[i]);
		sql_int(&q, route);
		(void)sql_run(&q);
		sql_again(&q);
	}
	return sql_close(&q, err);
}

int state_begin(struct state *st, int64_t route, const struct slice *keys,
		size_t n, struct state_row *rows,
		const struct state_intent *intents, size_t n_intents,
		uint64_t wall_ms, int64_t *intent_id, struct kv_err *err)
{
	int status =
	    tx_begin(st, n_intents > 0 ? SQL_BEGIN_WRITE : SQL_BEGIN_READ, err);

	*intent_id = 0;
	if (status != KV_OK) {
		return status;
	}
	status = ledger_read(st, route, keys, n, rows, err);
	if (status == KV_OK && n_intents > 0) {
		status = intents_add(st, route, intents, n_intents, wall_ms,
				     intent_id, err);
	}
	st->in_begin = true;
	status = tx_end(st, status, err);
	st->in_begin = false;
	if (status != KV_OK) {
		*intent_id = 0;
	}
	return status;
}

int intents_keep(struct state *st, const struct state_commit *c,
		 struct kv_err *err)
{
	int64_t id;

	if (c->n_keep_intents == 0) {
		return KV_OK;
	}
	return intents_add(st, c->route, c->keep_intents, c->n_keep_intents,
			   c->wall_ms, c->keep_id == NULL ? &id : c->keep_id,
			   err);
}

int intents_add_rereads(struct state *st, const struct state_commit *c,
			struct kv_err *err)
{
	struct state_intent *intents;
	int status;

	if (c->n_rereads == 0) {
		return KV_OK;
	}
	intents = kv_calloc(c->n_rereads, sizeof *intents);
	for (size_t i = 0; i < c->n_rereads; i++) {
		intents[i].key = c->rereads[i];
		intents[i].to_reread = true;
	}
	status = intents_add(st, c->reverse, intents, c->n_rereads, c->wall_ms,
			     c->reread_id, err);
	kv_free(intents);
	return status;
}

/* ---- loading */

struct loading {
	struct arena *arena;
	void *intents;
	void *ids;
	size_t cap_intents, cap_ids;
	size_t n;
};

static void load_one(struct loading *l, int64_t id, struct unpack *b)
{
	struct state_intent it = {0};
	struct slice hash;
	uint32_t flags;

	it.source_index = unpack_u64(b);
	flags = unpack_u32(b);
	it.is_delete = (flags & INTENT_DELETE) != 0;
	it.versioned = (flags & INTENT_VERSIONED) != 0;
	it.leased = (flags & INTENT_LEASED) != 0;
	it.to_reread = (flags & INTENT_REREAD) != 0;
	it.is_done = (flags & INTENT_DONE) != 0;
	it.is_excluded = (flags & INTENT_EXCLUDED) != 0;
	hash = unpack_bytes(b, sizeof it.hash.b);
	it.key = unpack_bytes(b, unpack_u32(b));
	if ((flags & INTENT_LEFT) != 0) {
		it.left_a = unpack_u64(b);
		it.left_b = unpack_u64(b);
	}
	if (b->bad) {
		return; /* the caller checks b->bad */
	}
	memcpy(it.hash.b, hash.p, sizeof it.hash.b);
	it.key = slice_dup(l->arena, it.key);
	memcpy(
	    arena_room(l->arena, &l->intents, &l->cap_intents, l->n, sizeof it),
	    &it, sizeof it);
	memcpy(arena_room(l->arena, &l->ids, &l->cap_ids, l->n, sizeof id), &id,
	       sizeof id);
	l->n++;
}

static void load_batch(struct sql *q, int64_t route, struct loading *l)
{
	int64_t id = sql_get_int(q);
	int64_t n = sql_get_int(q);
	int64_t sum = sql_get_int(q);
	struct slice rows = sql_get_blob(q);
	struct unpack b = {.p = rows.p, .n = rows.n};

	if (sum != intents_sum(id, route, rows)) {
		sql_stop(q, KV_BROKEN, "an intent has a wrong checksum");
		return;
	}
	for (int64_t i = 0; i < n && !b.bad; i++) {
		load_one(l, id, &b);
	}
	if (b.bad || b.n > 0) {
		sql_stop(q, KV_BROKEN, "an intent is invalid");
	}
}

int state_intents_load(struct state *st, int64_t route, struct arena *arena,
		       struct state_intent **intents, int64_t **ids, size_t *n,
		       struct kv_err *err)
{
	struct loading l = {.arena = arena};
	struct sql q = sql_open(st, SQL_INTENT_LOAD);
	int status;

	sql_int(&q, route);
	while (sql_next(&q)) {
		load_batch(&q, route, &l);
	}
	status = sql_close(&q, err);
	*intents = status == KV_OK ? l.intents : NULL;
	*ids = status == KV_OK ? l.ids : NULL;
	*n = status == KV_OK ? l.n : 0;
	return status;
}

/* ---- ending single intents */

int intents_end_if(struct state *st, int64_t route, intent_test *ends,
		   const void *ctx, uint64_t wall_ms, struct kv_err *err)
{
	struct state_intent *intents;
	struct arena arena = {0};
	int64_t *ids;
	size_t n, end;
	int status =
	    state_intents_load(st, route, &arena, &intents, &ids, &n, err);

	for (size_t first = 0; first < n && status == KV_OK; first = end) {
		int64_t id = ids[first];
		size_t kept = 0;

		for (end = first; end < n && ids[end] == id; end++) {
			if (!ends(&intents[end], id, ctx)) {
				intents[first + kept++] = intents[end];
			}
		}
		if (first + kept == end) {
			continue;
		}
		/* The rest of the batch is saved again, under its id. */
		status = intents_close(st, route, &id, 1, err);
		if (status == KV_OK && kept > 0) {
			status = add(st, id, route, &intents[first], kept,
				     wall_ms, err);
		}
	}
	arena_free(&arena);
	return status;
}

static int by_key(const void *key, const void *undone)
{
	return slice_cmp(((const struct state_intent *)key)->key,
			 ((const struct state_undone *)undone)->key);
}

static bool is_undone(const struct state_intent *in, int64_t id,
		      const void *commit)
{
	const struct state_commit *c = commit;
	const struct state_undone *u =
	    bsearch(in, c->undone, c->n_undone, sizeof *c->undone, by_key);

	return !in->to_reread && u != NULL && id >= u->from;
}

int intents_end_undone(struct state *st, const struct state_commit *c,
		       struct kv_err *err)
{
	if (c->n_undone == 0) {
		return KV_OK;
	}
	return intents_end_if(st, c->route, is_undone, c, c->wall_ms, err);
}

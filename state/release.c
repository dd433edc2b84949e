/* release.c: marks the held deletes that a person has released.
 *
 * A hold's ID changes with each delete that joins it. On a busy source that
 * happens faster than a person can type, so an earlier ID stays good for the
 * deletes that have waited ever since. To tell those from the others, each
 * route has a log of the deletes that have joined. It is only in memory: an ID
 * that it does not have is refused.
 *
 * A rolled-back transaction leaves its entries in the log. That is safe,
 * because an entry can only keep a delete waiting. */
#include <stdlib.h>

#include "state/state_int.h"

/* A longer log begins anew, which voids all IDs but the present one. */
#define JOINED_MAX ((size_t)65536)

/* ---- the log ---- */

int joined_begin(struct state *st, int64_t route, uint64_t *id,
		 struct kv_err *err)
{
	struct joined_log *log = &memory_of(st, route)->joined;
	struct row_tally t;
	int status = tally_get(st, route, &t, err);

	if (log->n >= JOINED_MAX) {
		log->n = 0;
	}
	*id = status == KV_OK ? hold_id(&t) : 0;
	return status;
}

void joined_add(struct state *st, int64_t route, uint64_t id, struct slice key)
{
	struct joined_log *log = &memory_of(st, route)->joined;

	mem_grow((void **)&log->entries, &log->cap, log->n + 1,
		 sizeof *log->entries);
	log->entries[log->n++] =
	    (struct joined){.id_before = id, .key_hash = sum_part(key)};
}

static int by_key_hash(const void *x, const void *y)
{
	const struct joined *a = x, *b = y;

	return (a->key_hash > b->key_hash) - (a->key_hash < b->key_hash);
}

/* Copies the entries since the hold had this ID, sorted by key. Returns their
 * number; 0: the log does not have the ID. */
static size_t joined_since(const struct joined_log *log, uint64_t id,
			   struct arena *arena, struct joined **entries)
{
	for (size_t i = 0; i < log->n; i++) {
		if (log->entries[i].id_before == id) {
			size_t n = log->n - i;

			*entries = arena_memdup(arena, &log->entries[i],
						n * sizeof **entries);
			qsort(*entries, n, sizeof **entries, by_key_hash);
			return n;
		}
	}
	return 0;
}

/* ---- marking rows ---- */

int held_set_released(struct state *st, int64_t route, bool released,
		      int64_t *n, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_HELD_RELEASE);
	int status;

	record_release(st, route, released);
	sql_int(&q, released);
	sql_int(&q, route);
	*n = sql_run(&q);
	status = sql_close(&q, err);
	if (status != KV_OK || released) {
		return status;
	}
	/* During a reconcile the held deletes are in a second table. */
	q = sql_open(st, SQL_HELD_BEFORE_KEEP);
	sql_int(&q, route);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

/* Deletes that joined the hold after its ID was shown, and keep waiting. */
struct later {
	struct state_held *rows;
	struct slice *keys;
	size_t n;
	struct arena arena;
};

/* The journal's entry for a release covers all held deletes. So it gets the
 * later ones removed before that entry, and added again after it. */
static int release_except(struct state *st, int64_t route,
			  const struct later *later, int64_t *n,
			  struct kv_err *err)
{
	struct sql q;
	int status;

	record_commit(st, &(struct state_commit){.route = route,
						 .unhold = later->keys,
						 .n_unhold = later->n});
	status = held_set_released(st, route, true, n, err);
	if (status != KV_OK) {
		return status;
	}
	record_commit(st, &(struct state_commit){.route = route,
						 .hold = later->rows,
						 .n_hold = later->n});
	q = sql_open(st, SQL_HELD_UNRELEASE);
	for (size_t i = 0; i < later->n; i++) {
		sql_int(&q, route);
		sql_blob(&q, later->keys[i]);
		*n -= sql_run(&q);
		sql_again(&q);
	}
	return sql_close(&q, err);
}

/* ---- a release ---- */

static int refuse_id(struct kv_err *err)
{
	return kv_fail(err, KV_REFUSED,
		       "nothing is released: the held deletes have changed; "
		       "review them, and release them with the ID that the "
		       "status shows");
}

/* For an ID other than the present one. It is refused unless it still covers a
 * delete that waits. */
static int find_later(struct state *st, int64_t route, uint64_t id,
		      struct later *later, struct kv_err *err)
{
	struct joined *joined = NULL;
	size_t n_joined = joined_since(&memory_of(st, route)->joined, id,
				       &later->arena, &joined);
	size_t waiting = 0;
	int status;

	if (n_joined == 0) {
		return refuse_id(err);
	}
	status = held_all(st, SQL_HELD_ALL, route, false, &later->arena,
			  &later->rows, &waiting, err);
	if (status != KV_OK) {
		return status;
	}
	later->keys =
	    arena_alloc(&later->arena, (waiting + 1) * sizeof *later->keys);
	for (size_t i = 0; i < waiting; i++) {
		struct state_held row = later->rows[i];
		struct joined wanted = {.key_hash = sum_part(row.key)};

		if (bsearch(&wanted, joined, n_joined, sizeof wanted,
			    by_key_hash) != NULL) {
			later->rows[later->n] = row;
			later->keys[later->n++] = row.key;
		}
	}
	return later->n < waiting ? KV_OK : refuse_id(err);
}

static int check_hold(struct state *st, int64_t route, uint64_t id,
		      struct later *later, struct kv_err *err)
{
	struct state_checkpoint cp;
	struct row_tally t;
	int status = state_checkpoint_load(st, route, &cp, err);

	if (status == KV_OK) {
		status = tally_get(st, route, &t, err);
	}
	if (status != KV_OK) {
		return status;
	}
	if (!cp.complete) {
		return kv_fail(
		    err, KV_REFUSED,
		    "nothing is released: both stores are being compared, and "
		    "the held deletes are being counted again; review them "
		    "when the comparison has finished");
	}
	if (hold_id(&t) == id) {
		return KV_OK;
	}
	if (t.held == 0) {
		return kv_fail(err, KV_REFUSED,
			       "nothing is released: no deletes are held");
	}
	return find_later(st, route, id, later, err);
}

int state_held_release(struct state *st, int64_t route, const char *name,
		       uint64_t hold, uint64_t wall_ms, struct state_orders *o,
		       struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_WRITE, err);
	struct later later = {0};
	int64_t n = 0;

	PRE(wall_ms != 0);
	if (status != KV_OK) {
		return status;
	}
	status = check_hold(st, route, hold, &later, err);
	if (status == KV_OK) {
		status = release_except(st, route, &later, &n, err);
	}
	if (status == KV_OK) {
		status = state_orders_load(st, name, o, err);
	}
	if (status == KV_OK && n > 0) {
		o->release_ms = wall_ms;
		status = orders_save(st, name, o, err);
	}
	arena_free(&later.arena);
	return tx_end(st, status, err);
}

int state_held_keep(struct state *st, int64_t route, const char *name,
		    struct state_orders *o, struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_WRITE, err);
	int64_t n;

	if (status != KV_OK) {
		return status;
	}
	status = held_set_released(st, route, false, &n, err);
	if (status == KV_OK) {
		status = state_orders_load(st, name, o, err);
	}
	if (status == KV_OK) {
		o->release_ms = 0;
		status = orders_save(st, name, o, err);
	}
	return tx_end(st, status, err);
}

/* cut.c: the last switch of each route that has had one, by the route's name.
 *
 *   cut_ms > 0   the route does not run
 *   discard      names a route whose ledger is half made, or of no use now
 *
 * The row has a checksum: without it a damaged one could let both directions
 * write. */
#include "state/state_int.h"

static int64_t cut_sum(const struct state_cut *c)
{
	uint64_t parts[] = {sum_text(c->name),
			    sum_text(c->discard),
			    c->cut_ms,
			    c->finished_ms,
			    c->source_index,
			    c->generation,
			    c->back,
			    c->waiting,
			    sum_text(c->stores),
			    sum_text(c->former_of)};

	return sum_of_numbers(parts, KV_COUNT(parts));
}

static void read_cut(struct sql *q, struct arena *arena, void *row)
{
	struct state_cut *c = row;

	c->name = sql_get_string(q, arena);
	c->discard = sql_get_string(q, arena);
	c->cut_ms = sql_get_u64(q);
	c->finished_ms = sql_get_u64(q);
	c->source_index = sql_get_u64(q);
	c->generation = sql_get_u64(q);
	c->back = sql_get_int(q) != 0;
	c->waiting = sql_get_int(q) != 0;
	c->stores = sql_get_string(q, arena);
	c->former_of = sql_get_string(q, arena);
	if (sql_get_int(q) != cut_sum(c)) {
		sql_stop(q, KV_BROKEN, "a cutover record is invalid");
	}
}

int state_cuts_load(struct state *st, struct arena *arena,
		    struct state_cut **cuts, size_t *n, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_CUT_LIST);

	return sql_rows(&q, arena, sizeof **cuts, read_cut, (void **)cuts, n,
			err);
}

int cut_save(struct state *st, struct state_cut c, struct kv_err *err)
{
	bool keep = c.cut_ms != 0 || c.generation != 0 || c.discard[0] != '\0';
	struct sql q = sql_open(st, keep ? SQL_CUT_SAVE : SQL_CUT_DROP);

	c.stores = c.stores == NULL ? "" : c.stores;
	c.former_of = c.former_of == NULL ? "" : c.former_of;
	sql_text(&q, c.name);
	if (keep) {
		sql_text(&q, c.discard);
		sql_u64(&q, c.cut_ms);
		sql_u64(&q, c.finished_ms);
		sql_u64(&q, c.source_index);
		sql_u64(&q, c.generation);
		sql_int(&q, c.back);
		sql_int(&q, c.waiting);
		sql_text(&q, c.stores);
		sql_text(&q, c.former_of);
		sql_int(&q, cut_sum(&c));
	}
	(void)sql_run(&q);
	return sql_close(&q, err);
}

/* Makes the next commits wait until they are on the disk, or no longer. */
static int set_synced(struct state *st, bool synced, struct kv_err *err)
{
	int64_t now = 0;
	int status = sql_number(st, "PRAGMA synchronous", &now, err);

	if (status != KV_OK || now == 0) {
		return status; /* 0: a test that never waits */
	}
	return sql_exec(st,
			synced ? "PRAGMA synchronous = FULL"
			       : "PRAGMA synchronous = NORMAL",
			err);
}

static int save_all(struct state *st, const struct state_cut *cut,
		    const char *forget, struct kv_err *err)
{
	static const struct state_orders no_orders;
	int status = tx_begin(st, SQL_BEGIN_WRITE, err);

	if (status != KV_OK) {
		return status;
	}
	for (; status == KV_OK && cut != NULL; cut = cut->with) {
		status = cut_save(st, *cut, err);
	}
	if (status == KV_OK && forget != NULL) {
		status = routes_forget(st, forget, err);
	}
	if (status == KV_OK && forget != NULL) {
		status = orders_save(st, forget, &no_orders, err);
	}
	if (status == KV_OK && forget != NULL) {
		status = stamp_save(st, forget, NULL, err);
	}
	return tx_end(st, status, err);
}

/* After a power cut an older state would let a route go on that was cut: it
 * would write what its old source has over the changes of the applications. */
int state_cut_save(struct state *st, const struct state_cut *cut,
		   const char *forget, struct kv_err *err)
{
	int status = set_synced(st, true, err);

	if (status == KV_OK) {
		status = save_all(st, cut, forget, err);
	}
	(void)set_synced(st, false, NULL);
	return status;
}

int state_cut_discard(struct state *st, const char *name, const char *discard,
		      const char *forget, struct kv_err *err)
{
	struct state_cut row = {.name = name}, *rows;
	struct arena arena;
	size_t n;
	int status;

	arena_init(&arena);
	status = state_cuts_load(st, &arena, &rows, &n, err);
	for (size_t i = 0; status == KV_OK && i < n; i++) {
		if (strcmp(rows[i].name, name) == 0) {
			row = rows[i];
		}
	}
	row.discard = discard;
	if (status == KV_OK) {
		status = state_cut_save(st, &row, forget, err);
	}
	arena_free(&arena);
	return status;
}

int state_cut_sweep(struct state *st, struct kv_err *err)
{
	return routes_sweep(st, err);
}

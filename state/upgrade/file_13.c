/* file_13.c: converts the rows of a file of schema 13.
 *
 * Each row is checked with its old checksum, and saved by the function that
 * saves such rows today. A row that fails the check is left as it is, so that
 * it stops whoever reads it, and only them. Old checksums left out the later
 * columns if those were 0. */
#include "state/summary.h"
#include "state/upgrade/convert.h"
#include "state/upgrade/upgrade.h"

#define PAGE_ROWS 4096
#define FORMER_MARK " as of generation "

struct converter {
	struct state *st;
	struct arena arena; /* for one row */
	struct kv_err *err;
};

/* Converts the row that the cursor is at. */
typedef int convert_fn(struct converter *c, struct sql *q);

/* `select` must sort by a column that has no index: SQLite has then read all
 * rows before the first one is changed. */
static int each_row(struct converter *c, const char *select, convert_fn *fn)
{
	struct sql q = sql_open_once(c->st, select);
	int status = KV_OK, closed;

	while (status == KV_OK && sql_next(&q)) {
		arena_reset(&c->arena);
		status = fn(c, &q);
	}
	closed = sql_close(&q, status == KV_OK ? c->err : NULL);
	return status == KV_OK ? closed : status;
}

static const char *next_text(struct converter *c, struct sql *q)
{
	return sql_get_string(q, &c->arena);
}

static bool has_sum(struct sql *q, const uint64_t *parts, size_t n)
{
	return sql_get_int(q) == sum_of_numbers(parts, n);
}

/* ---- what is saved under a name */

#define CUTS                                                                  \
	"SELECT name, discard, c.stores, r.stores, r.filters, r.sum, cut_ms," \
	" finished_ms, source_index, generation, back, waiting, c.sum"        \
	" FROM cut c LEFT JOIN route r USING(name) ORDER BY c.sum"

/* Reads the columns of a route's row that follow its name. */
static bool next_route(struct converter *c, struct sql *q,
		       struct route_row *row)
{
	row->stores = next_text(c, q);
	row->filters = next_text(c, q);
	return has_sum(q,
		       (uint64_t[]){sum_text(row->name), sum_text(row->stores),
				    sum_text(row->filters)},
		       3);
}

static int convert_cut(struct converter *c, struct sql *q)
{
	struct state_cut cut = {.name = next_text(c, q)};
	struct route_row ledger = {.name = cut.name};
	const char *mark = strstr(cut.name, FORMER_MARK);
	uint64_t parts[8];
	bool has_ledger;

	cut.discard = next_text(c, q);
	cut.stores = next_text(c, q);
	has_ledger = next_route(c, q, &ledger);
	parts[0] = sum_text(cut.name);
	parts[1] = sum_text(cut.discard);
	parts[2] = cut.cut_ms = sql_get_u64(q);
	parts[3] = cut.finished_ms = sql_get_u64(q);
	parts[4] = cut.source_index = sql_get_u64(q);
	parts[5] = cut.generation = sql_get_u64(q);
	cut.back = sql_get_int(q) != 0;
	cut.waiting = sql_get_int(q) != 0;
	parts[6] = (cut.back ? 1U : 0U) | (cut.waiting ? 2U : 0U);
	parts[7] = sum_text(cut.stores);
	if (!has_sum(q, parts,
		     (parts[5] | parts[6] | strlen(cut.stores)) != 0 ? 8 : 5)) {
		return KV_OK;
	}
	if (cut.stores[0] == '\0' && has_ledger) { /* schema 8 had none */
		cut.stores = ledger.stores;
	}
	if (mark != NULL && !has_ledger) {
		size_t n = (size_t)(mark - cut.name);
		char *route = arena_memdup(&c->arena, cut.name, n + 1);

		route[n] = '\0';
		cut.former_of = route;
	}
	return cut_save(c->st, cut, c->err);
}

#define ORDERS                                                        \
	"SELECT name, paused_ms, until_ms, reconcile_ms, release_ms," \
	" verify_ms, serial, sum FROM orders ORDER BY sum"

static int convert_orders(struct converter *c, struct sql *q)
{
	const char *name = next_text(c, q);
	uint64_t parts[7] = {sum_text(name)};
	struct state_orders o;
	size_t n = 5;

	parts[1] = o.paused_ms = sql_get_u64(q);
	parts[2] = o.until_ms = sql_get_u64(q);
	parts[3] = o.reconcile_ms = sql_get_u64(q);
	parts[4] = o.release_ms = sql_get_u64(q);
	parts[n] = o.verify_ms = sql_get_u64(q);
	n += o.verify_ms != 0;
	parts[n] = o.serial = sql_get_u64(q);
	n += o.serial != 0;
	o.serial = KV_MAX(o.serial, o.paused_ms);
	return has_sum(q, parts, n) ? orders_save(c->st, name, &o, c->err)
				    : KV_OK;
}

/* ---- routes */

#define ROUTES                                                                 \
	"SELECT id, name, stores, filters, r.sum,"                             \
	" owned, gone, yielded, stale, quarantine, foreign_keys, journal,"     \
	" held, hold, too_large, bad_name, unreadable, denied, left_alone,"    \
	" tally_sum,"                                                          \
	" position, complete, source_identity, target_identity, source_index," \
	" target_index, counters, fuse_since_ms, fuse_deletes, fuse_older,"    \
	" p.sum, saved FROM route r JOIN progress_13 p ON p.route = r.id"      \
	" WHERE name IS NOT NULL ORDER BY r.sum"

static bool next_tally(struct sql *q, int64_t route, struct row_tally *t)
{
	int64_t *columns[] = {&t->rows[STATE_ROW_OWNED],
			      &t->rows[STATE_ROW_GONE],
			      &t->rows[STATE_ROW_YIELDED],
			      &t->rows[STATE_ROW_STALE],
			      &t->quarantine,
			      &t->foreign,
			      &t->last_conflict,
			      &t->held,
			      &t->hold,
			      &t->classes[STATE_CLASS_SIZE],
			      &t->classes[STATE_CLASS_NAME],
			      &t->classes[STATE_CLASS_UNREADABLE],
			      &t->classes[STATE_CLASS_DENIED],
			      &t->rows[STATE_ROW_LEFT]};
	uint64_t parts[1 + KV_COUNT(columns)] = {(uint64_t)route};
	size_t n = KV_COUNT(parts);

	for (size_t i = 0; i < KV_COUNT(columns); i++) {
		*columns[i] = sql_get_int(q);
		parts[1 + i] = (uint64_t)*columns[i];
	}
	while (n > 8 && parts[n - 1] == 0) {
		n--;
	}
	return has_sum(q, parts, n);
}

static bool next_checkpoint(struct converter *c, struct sql *q, int64_t route,
			    struct old_checkpoint *old,
			    struct state_checkpoint *cp)
{
	uint64_t parts[11] = {(uint64_t)route}, complete;
	struct slice older;
	struct unpack periods;
	size_t n = 8;
	int64_t sum;

	parts[1] = cp->index = sql_get_u64(q);
	/* 0, or 1, plus 1 if it was exact, plus 2 with `owners`. */
	parts[2] = complete = sql_get_u64(q);
	cp->complete = complete != 0;
	cp->exact = complete == 2 || complete == 4;
	old->owners = complete > 2;
	parts[3] = sum_text(old->source = next_text(c, q));
	parts[4] = sum_text(old->target = next_text(c, q));
	parts[5] = cp->source_index = sql_get_u64(q);
	parts[6] = cp->target_index = sql_get_u64(q);
	parts[7] = sum_text(old->counters = next_text(c, q));
	parts[8] = cp->fuse.since_ms = sql_get_u64(q);
	parts[9] = cp->fuse.deletes = sql_get_u64(q);
	n += (parts[8] | parts[9]) != 0 ? 2 : 0;
	older = sql_get_blob(q);
	periods = (struct unpack){.p = older.p, .n = older.n};
	for (size_t i = 0; i < STATE_FUSE_OLDER; i++) {
		cp->fuse.older[i] = unpack_u64(&periods);
	}
	if (older.n > 0) {
		parts[n++] = sum_part(older);
	}
	sum = sql_get_int(q);
	if (sql_get_int(q) == 0) { /* none was saved yet */
		*cp = (struct state_checkpoint){0};
		*old = (struct old_checkpoint){false, "", "", ""};
		return sum == 0;
	}
	return sum == sum_of_numbers(parts, n);
}

#define SPECIAL_ROWS                                                         \
	SELECT_ROWS " WHERE route = ? AND key > ? AND kind IN (3, 4)"        \
		    " AND (version_b = 0x7fffffffffffffff"                   \
		    " OR (source_index | version_a | version_b) = 0) ORDER " \
		    "BY key LIMIT ?"

/* Converts the rows that stood for another kind, a page at a time. Their old
 * checksums are those of today. */
static int convert_ledger(struct converter *c, int64_t route,
			  struct row_tally *t)
{
	struct arena page = {0};
	struct slice after = {0};
	bool has_more = true;
	int status = KV_OK;

	while (status == KV_OK && has_more) {
		struct sql q = sql_open_once(c->st, SPECIAL_ROWS);
		struct state_row *rows = NULL;
		bool is_damaged; /* the row after the `n` intact ones */
		size_t n = 0;

		arena_reset(&page);
		sql_int(&q, route);
		sql_blob(&q, after);
		sql_int(&q, PAGE_ROWS);
		ledger_rows(&q, route, &page, &rows, &n);
		is_damaged = q.status == KV_BROKEN;
		status = sql_close(&q, c->err);
		has_more = is_damaged || n == PAGE_ROWS;
		if (has_more) {
			after = slice_dup(&c->arena,
					  rows[is_damaged ? n : n - 1].key);
		}
		for (size_t i = 0; i < n; i++) {
			convert_row(&rows[i]);
		}
		if (status == KV_OK || is_damaged) {
			status = ledger_put(c->st, route, rows, n, t, c->err);
		}
	}
	arena_free(&page);
	return status;
}

/* The names that a route leaves out were a status row of their own. */
static int move_left_out(struct converter *c, const struct route_row *route)
{
	char *name = kv_asprintf("left out: %s", route->name);
	struct sql q = sql_open_once(
	    c->st, "UPDATE live SET left_out = o.seen, left_out_text = o.error"
		   " FROM live o WHERE o.route = ? AND live.route = ?");

	sql_int(&q, state_live_number(name));
	sql_int(&q, route->id);
	(void)sql_run(&q);
	kv_free(name);
	return sql_close(&q, c->err);
}

/* Each part is converted with those before it, so it ends at a damaged one. */
static int convert_route(struct converter *c, struct sql *q)
{
	struct route_row row = {.id = sql_get_int(q), .former_filters = ""};
	struct state_checkpoint cp = {0};
	struct old_checkpoint old;
	struct row_tally t = {0};

	row.name = next_text(c, q);
	if (!next_route(c, q, &row)) {
		return KV_OK;
	}
	row.filters = convert_filters(row.stores, row.filters, &c->arena);
	if (route_row_save(c->st, &row, c->err) != KV_OK ||
	    move_left_out(c, &row) != KV_OK) {
		return c->err->status;
	}
	if (!next_tally(q, row.id, &t)) {
		return KV_OK;
	}
	if (convert_ledger(c, row.id, &t) != KV_OK ||
	    tally_set(c->st, row.id, &t, c->err) != KV_OK) {
		return c->err->status;
	}
	if (!next_checkpoint(c, q, row.id, &old, &cp)) {
		return KV_OK;
	}
	if (convert_checkpoint(c->st, row.name, &old, &cp, c->err) != KV_OK) {
		return c->err->status;
	}
	return checkpoint_save(c->st, row.id, &cp, c->err);
}

/* ---- the file */

#define REASONS "SELECT DISTINCT why FROM deleted ORDER BY why"

static int convert_deletes(struct converter *c, struct sql *q)
{
	const char *why = next_text(c, q);
	struct sql set =
	    sql_open_once(c->st, "UPDATE deleted SET kind = ? WHERE why = ?");

	sql_int(&set, convert_deletion(why));
	sql_text(&set, why);
	(void)sql_run(&set);
	return sql_close(&set, c->err);
}

#define WITHOUT_CHECKSUMS                                 \
	"UPDATE quarantine SET cause = 6 WHERE reason = " \
	"'" OLD_CONTESTED_REASON "';"                     \
	"DROP TABLE progress_13"

int upgrade_file(struct state *st, struct kv_err *err)
{
	struct kv_err own = {0};
	struct converter c = {.st = st, .err = &own};
	/* The cut rows come first, because they check their routes' old rows.
	 */
	int status = each_row(&c, CUTS, convert_cut);

	if (status == KV_OK) {
		status = each_row(&c, ORDERS, convert_orders);
	}
	if (status == KV_OK) {
		status = each_row(&c, ROUTES, convert_route);
	}
	if (status == KV_OK) {
		status = each_row(&c, REASONS, convert_deletes);
	}
	arena_free(&c.arena);
	if (status != KV_OK) {
		return kv_fail(err, status, "%s", own.text);
	}
	return sql_exec(st, WITHOUT_CHECKSUMS, err);
}

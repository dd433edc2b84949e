/* routes.c: a route's name and fingerprint.
 *
 *   name unknown            -> adds a row, and its progress       NEW
 *   both texts as saved     -> nothing                            SAME
 *   other filters           -> saves them and the former ones,
 *                              and makes the checkpoint
 *                              incomplete: a reconcile comes even
 *                              after a crash here                 FILTERS
 *   other stores            -> the old row loses its name, and a
 *                              new one gets it, in one
 *                              transaction; then all that belongs
 *                              to the old one is removed in steps STORES
 */
#include "state/fields.h"
#include "state/state_int.h"

/* Rows that one transaction removes, so that a large ledger does not fill the
 * WAL, and others do not wait for long. */
#define SWEEP_ROWS 10000

/* ---- dropping a route */

static int sweep_step(struct state *st, enum sql_id id, int64_t route,
		      int64_t *changed, struct kv_err *err)
{
	struct sql q = sql_open(st, id);

	sql_int(&q, route);
	if (sqlite3_bind_parameter_count(q.query.s) > 1) {
		sql_int(&q, SWEEP_ROWS);
	}
	*changed = sql_run(&q);
	return sql_close(&q, err);
}

static int sweep_list(struct state *st, enum sql_id id, int64_t route,
		      struct kv_err *err)
{
	int64_t changed = 1;
	int status = KV_OK;

	while (status == KV_OK && changed > 0) {
		status = sweep_step(st, id, route, &changed, err);
	}
	return status;
}

/* Removes the lists in steps, each in a transaction of its own. The last
 * transaction removes the rest, with the row that says there is something to
 * remove. */
static int sweep_route(struct state *st, int64_t route, struct kv_err *err)
{
	static const enum sql_id lists[] = {
	    SQL_LEDGER_SWEEP,	 SQL_CONFLICT_SWEEP, SQL_QUARANTINE_SWEEP,
	    SQL_FOREIGN_SWEEP,	 SQL_HELD_SWEEP,     SQL_DELETED_SWEEP,
	    SQL_DIFFERENCE_SWEEP};
	static const enum sql_id rest[] = {SQL_INTENT_DROP,   SQL_NEWEST_DROP,
					   SQL_LIVE_DROP,     SQL_LEASE_DROP,
					   SQL_HELD_FORGET,   SQL_VERIFY_DROP,
					   SQL_PROGRESS_DROP, SQL_ROUTE_DROP};
	int64_t changed;
	int status = KV_OK;

	for (size_t i = 0; status == KV_OK && i < KV_COUNT(lists); i++) {
		status = sweep_list(st, lists[i], route, err);
	}
	if (status == KV_OK) {
		status = tx_begin(st, SQL_BEGIN_WRITE, err);
	}
	if (status != KV_OK) {
		return status;
	}
	for (size_t i = 0; status == KV_OK && i < KV_COUNT(rest); i++) {
		status = sweep_step(st, rest[i], route, &changed, err);
	}
	return tx_end(st, status, err);
}

/* The checksum of a route without a name. Its rows are removed, so a damaged
 * route must not look like one. */
static int64_t left_sum(int64_t route)
{
	uint64_t parts[] = {sum_text("left"), (uint64_t)route};

	return sum_of_numbers(parts, KV_COUNT(parts));
}

static int find_left(struct state *st, int64_t *route, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_ROUTE_LEFT);

	*route = 0;
	if (sql_next(&q)) {
		*route = sql_get_int(&q);
		if (sql_get_int(&q) != left_sum(*route)) {
			sql_stop(&q, KV_BROKEN, "a route without a name");
		}
	}
	return sql_close(&q, err);
}

int routes_sweep(struct state *st, struct kv_err *err)
{
	int64_t route;
	int status = find_left(st, &route, err);

	while (status == KV_OK && route != 0) {
		status = sweep_route(st, route, err);
		if (status == KV_OK) {
			status = find_left(st, &route, err);
		}
	}
	return status;
}

/* ---- a route's row */

static int64_t row_sum(const struct route_row *r)
{
	uint64_t parts[] = {sum_text(r->name), sum_text(r->stores),
			    sum_text(r->filters), sum_text(r->former_filters)};

	return sum_of_numbers(parts, KV_COUNT(parts));
}

static int find_in(struct sql *q, const char *name, struct arena *arena,
		   struct route_row *found, struct kv_err *err)
{
	*found = (struct route_row){0};
	while (found->id == 0 && sql_next(q)) {
		struct route_row r = {.id = sql_get_int(q)};

		r.name = sql_get_string(q, arena);
		r.stores = sql_get_string(q, arena);
		r.filters = sql_get_string(q, arena);
		r.former_filters = sql_get_string(q, arena);
		if (sql_get_int(q) != row_sum(&r)) {
			sql_stop(q, KV_BROKEN, "a route's fingerprint");
		} else if (strcmp(r.name, name) == 0) {
			*found = r;
		}
	}
	return sql_close(q, err);
}

/* A route whose name is damaged must not look like a new one with an empty
 * ledger. So a name that the index lacks is looked for in all rows, until both
 * have been found intact. */
int route_row_load(struct state *st, const char *name, struct arena *arena,
		   struct route_row *row, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_ROUTE_NAMED);
	int64_t unindexed = 0;
	int status;

	sql_text(&q, name);
	status = find_in(&q, name, arena, row, err);
	if (status != KV_OK || row->id != 0 || st->routes_intact) {
		return status;
	}
	q = sql_open(st, SQL_ROUTE_LIST);
	status = find_in(&q, name, arena, row, err);
	if (status == KV_OK && row->id == 0) {
		status =
		    sql_number(st,
			       "SELECT count(*) FROM route AS a NOT INDEXED"
			       " WHERE name IS NOT NULL AND id IS NOT"
			       " (SELECT id FROM route WHERE name = a.name)",
			       &unindexed, err);
		st->routes_intact = status == KV_OK && unindexed == 0;
	}
	return status;
}

int route_row_save(struct state *st, const struct route_row *row,
		   struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_ROUTE_SAVE);

	sql_text(&q, row->stores);
	sql_text(&q, row->filters);
	sql_text(&q, row->former_filters);
	sql_int(&q, row_sum(row));
	sql_int(&q, row->id);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

static int add_route(struct state *st, const struct state_fingerprint *fp,
		     int64_t *route, struct kv_err *err)
{
	struct route_row row = {0, fp->name, fp->stores, fp->filters, ""};
	struct sql q = sql_open(st, SQL_ROUTE_ADD);
	int status;

	sql_text(&q, row.name);
	sql_text(&q, row.stores);
	sql_text(&q, row.filters);
	sql_int(&q, row_sum(&row));
	(void)sql_run(&q);
	*route = sqlite3_last_insert_rowid(st->db);
	status = sql_close(&q, err);
	if (status == KV_OK) {
		status = progress_add(st, *route, err);
	}
	if (status == KV_OK) {
		status = tally_set(st, *route, &(struct row_tally){0}, err);
	}
	return status == KV_OK
		   ? checkpoint_save(st, *route, &(struct state_checkpoint){0},
				     err)
		   : status;
}

static int leave_route(struct state *st, int64_t route, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_ROUTE_LEAVE);

	sql_int(&q, left_sum(route));
	sql_int(&q, route);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

int routes_forget(struct state *st, const char *name, struct kv_err *err)
{
	struct arena arena = {0};
	struct route_row row;
	int status = route_row_load(st, name, &arena, &row, err);

	arena_free(&arena);
	return status == KV_OK && row.id != 0 ? leave_route(st, row.id, err)
					      : status;
}

/* ---- the fingerprint */

static enum state_match match_of(const struct route_row *saved,
				 const struct state_fingerprint *fp)
{
	bool (*same_stores)(struct slice saved, struct slice now) =
	    fp->same_stores != NULL ? fp->same_stores : slice_eq;

	if (saved->id == 0) {
		return STATE_ROUTE_NEW;
	}
	if (!same_stores(slice_str(saved->stores), slice_str(fp->stores))) {
		return STATE_ROUTE_STORES;
	}
	return strcmp(saved->filters, fp->filters) == 0 ? STATE_ROUTE_SAME
							: STATE_ROUTE_FILTERS;
}

static int refilter(struct state *st, struct route_row row,
		    const struct state_fingerprint *fp, struct kv_err *err)
{
	struct slice before = slice_str(row.filters);
	struct state_checkpoint cp;
	int status = state_checkpoint_load(st, row.id, &cp, err);
	char *former;

	if (status != KV_OK) {
		return status;
	}
	former = kv_strdup(cp.has_former_filters ? row.former_filters : "");
	if (!fields_have(slice_str(former), "filters", before)) {
		fields_append(&former, "filters", row.filters);
	}
	row.filters = fp->filters;
	row.former_filters = former;
	status = route_row_save(st, &row, err);
	kv_free(former);

	if (cp.complete || cp.is_settings_pass) {
		cp.is_settings_pass =
		    fp->same_policies != NULL &&
		    fp->same_policies(before, slice_str(fp->filters));
	}
	cp.replaces_replay = false;
	cp.complete = false;
	cp.has_former_filters = true;
	cp.widened_at = 0;
	return status == KV_OK ? checkpoint_save(st, row.id, &cp, err) : status;
}

static int match_route(struct state *st, const struct state_fingerprint *fp,
		       struct arena *arena, int64_t *route,
		       enum state_match *match, struct kv_err *err)
{
	struct route_row row;
	int status = route_row_load(st, fp->name, arena, &row, err);

	if (status != KV_OK) {
		return status;
	}
	*route = row.id;
	*match = match_of(&row, fp);
	row.stores = fp->stores; /* as it is today, for the next comparison */
	if (*match == STATE_ROUTE_SAME) {
		return route_row_save(st, &row, err);
	}
	if (*match == STATE_ROUTE_FILTERS) {
		return refilter(st, row, fp, err);
	}
	if (*match == STATE_ROUTE_STORES) {
		status = leave_route(st, row.id, err);
	}
	return status == KV_OK ? add_route(st, fp, route, err) : status;
}

int state_route_open(struct state *st, const struct state_fingerprint *fp,
		     int64_t *route, enum state_match *match,
		     struct kv_err *err)
{
	struct arena arena = {0};
	int status = tx_begin(st, SQL_BEGIN_WRITE, err);

	*route = 0;
	*match = STATE_ROUTE_NEW;
	if (status != KV_OK) {
		return status;
	}
	status =
	    tx_end(st, match_route(st, fp, &arena, route, match, err), err);
	arena_free(&arena);
	if (status == KV_OK && *match == STATE_ROUTE_STORES) {
		status = routes_sweep(st, err);
	}
	return status;
}

int state_route_find(struct state *st, const char *name, int64_t *route,
		     struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_ROUTE_NAMED);

	sql_text(&q, name);
	*route = sql_next(&q) ? sql_get_int(&q) : 0;
	return sql_close(&q, err);
}

/* routes.c: a route's name and fingerprint.
 *
 *   name unknown            -> adds a row, and its progress       NEW
 *   both texts as saved     -> nothing                            SAME
 *   other filters           -> saves them, and makes the
 *                              checkpoint incomplete: a reconcile
 *                              comes even after a crash here      FILTERS
 *   other stores            -> the old row loses its name, and a
 *                              new one gets it, in one
 *                              transaction; then all that belongs
 *                              to the old one is removed in steps STORES
 */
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
	uint8_t bytes[16];
	struct pack b = {.p = bytes};

	pack_u64(&b, sum_part(slice_str("left")));
	pack_u64(&b, (uint64_t)route);
	return sum_of(slice_of(b.p, b.n));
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

/* ---- the fingerprint */

static int64_t fingerprint_sum(struct slice name, struct slice stores,
			       struct slice filters)
{
	uint8_t bytes[24];
	struct pack b = {.p = bytes};

	pack_u64(&b, sum_part(name));
	pack_u64(&b, sum_part(stores));
	pack_u64(&b, sum_part(filters));
	return sum_of(slice_of(b.p, b.n));
}

static int64_t sum_of_fingerprint(const struct state_fingerprint *fp)
{
	return fingerprint_sum(slice_str(fp->name), slice_str(fp->stores),
			       slice_str(fp->filters));
}

static bool same_stores(const struct state_fingerprint *fp, struct slice saved)
{
	struct slice now = slice_str(fp->stores);

	return fp->same_stores != NULL ? fp->same_stores(saved, now)
				       : slice_eq(saved, now);
}

/* Reads a row. True: it is the route's, and the results are set. */
static bool compare_route(struct sql *q, const struct state_fingerprint *fp,
			  int64_t *route, enum state_match *match,
			  bool *same_policies)
{
	int64_t id = sql_get_int(q);
	struct slice name = sql_get_blob(q);
	struct slice stores = sql_get_blob(q);
	struct slice filters = sql_get_blob(q);

	if (sql_get_int(q) != fingerprint_sum(name, stores, filters)) {
		sql_stop(q, KV_BROKEN, "a route's fingerprint");
		return false;
	}
	if (!slice_eq(name, slice_str(fp->name))) {
		return false;
	}
	*route = id;
	*same_policies = fp->same_policies != NULL &&
			 fp->same_policies(filters, slice_str(fp->filters));
	if (!same_stores(fp, stores)) {
		*match = STATE_ROUTE_STORES;
	} else if (!slice_eq(filters, slice_str(fp->filters))) {
		*match = STATE_ROUTE_FILTERS;
	} else {
		*match = STATE_ROUTE_SAME;
	}
	return true;
}

static int find_in(struct sql *q, const struct state_fingerprint *fp,
		   int64_t *route, enum state_match *match, bool *same_policies,
		   struct kv_err *err)
{
	while (sql_next(q) &&
	       !compare_route(q, fp, route, match, same_policies)) {
	}
	return sql_close(q, err);
}

/* A route whose name is damaged must not look like a new one with an empty
 * ledger. So a name that the index lacks is looked for in all rows, until both
 * have been found intact. */
static int find_route(struct state *st, const struct state_fingerprint *fp,
		      int64_t *route, enum state_match *match,
		      bool *same_policies, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_ROUTE_NAMED);
	int64_t unindexed = 0;
	int status;

	*match = STATE_ROUTE_NEW;
	sql_text(&q, fp->name);
	status = find_in(&q, fp, route, match, same_policies, err);
	if (status != KV_OK || *match != STATE_ROUTE_NEW || st->routes_intact) {
		return status;
	}
	q = sql_open(st, SQL_ROUTE_LIST);
	status = find_in(&q, fp, route, match, same_policies, err);
	if (status == KV_OK && *match == STATE_ROUTE_NEW) {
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

static int add_route(struct state *st, const struct state_fingerprint *fp,
		     int64_t *route, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_ROUTE_ADD);
	int status;

	sql_text(&q, fp->name);
	sql_text(&q, fp->stores);
	sql_text(&q, fp->filters);
	sql_int(&q, sum_of_fingerprint(fp));
	(void)sql_run(&q);
	*route = sqlite3_last_insert_rowid(st->db);
	status = sql_close(&q, err);
	if (status != KV_OK) {
		return status;
	}
	return progress_add(st, *route, err);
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
	struct state_fingerprint fp = {
	    .name = name, .stores = "", .filters = ""};
	enum state_match match;
	int64_t route = 0;
	bool same_policies;
	int status = find_route(st, &fp, &route, &match, &same_policies, err);

	return status == KV_OK && match != STATE_ROUTE_NEW
		   ? leave_route(st, route, err)
		   : status;
}

static int refilter(struct state *st, int64_t route,
		    const struct state_fingerprint *fp, bool same_policies,
		    struct kv_err *err)
{
	struct state_checkpoint cp;
	struct sql q = sql_open(st, SQL_ROUTE_FILTERS);
	int status;

	sql_text(&q, fp->filters);
	sql_int(&q, sum_of_fingerprint(fp));
	sql_int(&q, route);
	(void)sql_run(&q);
	status = sql_close(&q, err);
	if (status == KV_OK) {
		status = state_checkpoint_load(st, route, &cp, err);
	}
	if (status == KV_OK && (cp.complete || cp.is_settings_pass)) {
		cp.is_settings_pass = same_policies;
		cp.replaces_replay = false;
		cp.complete = false;
		status = checkpoint_save(st, route, &cp, err);
	}
	return status;
}

/* Saves the text of the stores as it is today, for the next comparison. */
static int rename_stores(struct state *st, int64_t route,
			 const struct state_fingerprint *fp, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_ROUTE_STORES);

	sql_text(&q, fp->stores);
	sql_int(&q, sum_of_fingerprint(fp));
	sql_int(&q, route);
	(void)sql_run(&q);
	return sql_close(&q, err);
}

static int match_route(struct state *st, const struct state_fingerprint *fp,
		       int64_t *route, enum state_match *match,
		       struct kv_err *err)
{
	bool same_policies = false;
	int status = find_route(st, fp, route, match, &same_policies, err);

	if (status == KV_OK && *match == STATE_ROUTE_FILTERS) {
		status = refilter(st, *route, fp, same_policies, err);
	}
	if (status == KV_OK &&
	    (*match == STATE_ROUTE_FILTERS || *match == STATE_ROUTE_SAME)) {
		return rename_stores(st, *route, fp, err);
	}
	if (status == KV_OK && *match == STATE_ROUTE_STORES) {
		status = leave_route(st, *route, err);
	}
	if (status == KV_OK && *match != STATE_ROUTE_SAME) {
		status = add_route(st, fp, route, err);
	}
	return status;
}

int state_route_open(struct state *st, const struct state_fingerprint *fp,
		     int64_t *route, enum state_match *match,
		     struct kv_err *err)
{
	int status = tx_begin(st, SQL_BEGIN_WRITE, err);

	*route = 0;
	*match = STATE_ROUTE_NEW;
	if (status != KV_OK) {
		return status;
	}
	status = tx_end(st, match_route(st, fp, route, match, err), err);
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

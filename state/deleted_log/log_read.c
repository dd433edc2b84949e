/* log_read.c: finds values in the log of deleted values. */
#include "state/deleted_log/log_int.h"

/* The parts of a query: see begin_query(). */
#define OF_ROUTES                                                              \
	" route IN (SELECT id FROM route WHERE name IN (?1, ?2)) AND time_ms " \
	">= ?3"
#define IN_TREE " (?4 = x'' OR key = ?4 OR (key >= ?5 AND key < ?6))"

static void bind_bound(sqlite3_stmt *s, int at, struct slice tree, char last)
{
	char *bound = kv_malloc(tree.n + 1);

	if (tree.n > 0) {
		memcpy(bound, tree.p, tree.n);
	}
	bound[tree.n] = last;
	(void)sqlite3_bind_blob64(s, at, bound, tree.n + 1, SQLITE_TRANSIENT);
	kv_free(bound);
}

static int begin_query(struct deleted_log *log, const char *sql,
		       const struct deleted_query *q, sqlite3_stmt **s)
{
	int rc = log_sql_prepare(log, sql, s);

	if (rc == SQLITE_OK) {
		log_sql_text(*s, 1, q->route);
		log_sql_text(*s, 2, q->reverse);
		log_sql_uint(*s, 3, q->since_ms);
		log_sql_bytes(*s, 4, q->tree);
		bind_bound(*s, 5, q->tree, '/');
		bind_bound(*s, 6, q->tree, '/' + 1);
	}
	return rc;
}

/* ---- bursts ---- */

/* The seconds with deletes, the latest first. A second is a surge if it has ten
 * times the deletes of any in the half minute before. The second just before it
 * is not compared, because it may have the surge's first deletes. */
#define SECONDS_WITH_DELETES                                              \
	"SELECT first, last, count(*) OVER earlier >= 3"                  \
	" AND n >= 10 * max(n) OVER earlier"                              \
	" FROM (SELECT time_ms / 1000 AS second, min(time_ms) AS first,"  \
	" max(time_ms) AS last, count(*) AS n FROM value WHERE" OF_ROUTES \
	" AND is_deleted AND" IN_TREE " GROUP BY second)"                 \
	" WINDOW earlier AS (ORDER BY second"                             \
	" RANGE BETWEEN 31 PRECEDING AND 2 PRECEDING) ORDER BY second DESC"

static int find_times(struct deleted_log *log, const struct deleted_query *q,
		      struct deleted_burst *bursts, size_t most, size_t *n)
{
	sqlite3_stmt *s = NULL;
	uint64_t floor_ms = 0; /* the burst has no earlier deletes */
	int rc = begin_query(log, SECONDS_WITH_DELETES, q, &s);

	if (rc != SQLITE_OK) {
		return rc;
	}
	while (sqlite3_step(s) == SQLITE_ROW) {
		uint64_t first_ms = log_sql_column(s, 0);
		uint64_t last_ms = log_sql_column(s, 1);

		if (*n > 0 && last_ms >= floor_ms &&
		    last_ms + DELETED_QUIET_MS > bursts[*n - 1].first_ms) {
			bursts[*n - 1].first_ms = first_ms;
		} else if (*n < most) {
			bursts[(*n)++] =
			    (struct deleted_burst){first_ms, last_ms, 0};
			floor_ms = 0;
		} else {
			break;
		}
		if (log_sql_column(s, 2) != 0) {
			floor_ms = (first_ms / 1000 - 1) * 1000;
		}
	}
	return sqlite3_finalize(s);
}

static int count_keys(struct deleted_log *log, struct deleted_query q,
		      struct deleted_burst *burst)
{
	sqlite3_stmt *s = NULL;
	int rc;

	q.since_ms = burst->first_ms;
	rc = begin_query(log,
			 "SELECT count(DISTINCT key) FROM value WHERE" OF_ROUTES
			 " AND time_ms <= ?7 AND is_deleted AND" IN_TREE,
			 &q, &s);
	if (rc != SQLITE_OK) {
		return rc;
	}
	log_sql_uint(s, 7, burst->last_ms);
	return log_sql_finish(s, &burst->keys);
}

int deleted_log_bursts(struct deleted_log *log, const struct deleted_query *q,
		       struct deleted_burst *bursts, size_t most, size_t *n,
		       struct kv_err *err)
{
	int status = log_file_open(log, false, err);
	int rc;

	*n = 0;
	if (log->db == NULL) {
		return status;
	}
	rc = find_times(log, q, bursts, most, n);
	for (size_t i = 0; rc == SQLITE_OK && i < *n; i++) {
		rc = count_keys(log, *q, &bursts[i]);
	}
	return log_file_check(log, rc, err);
}

/* ---- values ---- */

int deleted_log_lacks_until(struct deleted_log *log, const char *route,
			    struct state_logged last, uint64_t *ms,
			    struct kv_err *err)
{
	sqlite3_stmt *s = NULL;
	int status = log_file_open(log, false, err);
	int rc;

	*ms = last.time_ms;
	if (log->db == NULL) {
		return status;
	}
	rc = log_sql_prepare(
	    log,
	    "SELECT max(lacks_until_ms, iif(serial < ?2, ?3, 0))"
	    " FROM route WHERE name = ?1",
	    &s);
	if (rc == SQLITE_OK) {
		log_sql_text(s, 1, route);
		log_sql_uint(s, 2, last.serial);
		log_sql_uint(s, 3, last.time_ms);
		rc = log_sql_finish(s, ms);
	}
	return log_file_check(log, rc, err);
}

int deleted_log_common_kept(struct deleted_log *log,
			    const struct deleted_query *q, unsigned *kept,
			    struct kv_err *err)
{
	sqlite3_stmt *s = NULL;
	uint64_t common = 0;
	int status = log_file_open(log, false, err);
	int rc;

	*kept = 0;
	if (log->db == NULL) {
		return status;
	}
	rc = begin_query(log,
			 "SELECT iif(min(kept) = max(kept), min(kept), 0)"
			 " FROM value WHERE" OF_ROUTES " AND" IN_TREE,
			 q, &s);
	if (rc == SQLITE_OK) {
		rc = log_sql_finish(s, &common);
	}
	*kept = (unsigned)common;
	return log_file_check(log, rc, err);
}

static struct slice bytes_at(sqlite3_stmt *s, int at)
{
	const void *bytes = sqlite3_column_blob(s, at);

	return slice_of(bytes, (size_t)sqlite3_column_bytes(s, at));
}

static struct deleted_value value_at(sqlite3_stmt *s)
{
	return (struct deleted_value){
	    .key = bytes_at(s, 1),
	    .value = bytes_at(s, 2),
	    .attrs = bytes_at(s, 3),
	    .kept = (unsigned)log_sql_column(s, 4),
	    .is_deleted = log_sql_column(s, 5) != 0,
	    .leased = sqlite3_column_type(s, 6) != SQLITE_NULL,
	    .lease = {.id = log_sql_column(s, 6),
		      .ttl_s = (uint32_t)log_sql_column(s, 7)}};
}

/* Only the IDs are sorted, so that no temporary file gets the values. */
int deleted_log_read(struct deleted_log *log, const struct deleted_query *q,
		     bool is_deleted, deleted_visit *visit, void *ctx,
		     struct kv_err *err)
{
	sqlite3_stmt *s = NULL;
	int status = log_file_open(log, false, err);
	int rc;

	if (log->db == NULL) {
		return status;
	}
	rc = begin_query(
	    log,
	    "SELECT route IS (SELECT id FROM route WHERE name = ?2),"
	    " key, value, attrs, kept, is_deleted, lease, ttl_s"
	    " FROM value WHERE id IN (SELECT id FROM value"
	    " WHERE" OF_ROUTES ") AND is_deleted = ?7 AND" IN_TREE
	    " ORDER BY id",
	    q, &s);
	if (rc != SQLITE_OK) {
		return log_file_check(log, rc, err);
	}
	log_sql_uint(s, 7, is_deleted ? 1 : 0);
	while (status == KV_OK && sqlite3_step(s) == SQLITE_ROW) {
		struct deleted_value v = value_at(s);

		status = visit(ctx, &v, log_sql_column(s, 0) != 0, err);
	}
	rc = sqlite3_finalize(s);
	return status != KV_OK ? status : log_file_check(log, rc, err);
}

/* log_write.c: appends to the log of deleted values, and keeps it within its
 * limits. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/statvfs.h>

#include "state/deleted_log/log_int.h"
#include "state/state_int.h"
#include "store/base/log.h"

/* About what a row and its index entry take beside key, value and attrs. */
#define ROW_BYTES 40
/* The most that one transaction drops, and that the WAL gathers. */
#define STEP_MAX (UINT64_C(4) << 20)

#define SELECT_SIZES \
	"SELECT v.id, length(key) + length(attrs) + length(value) FROM "

/* ---- room ---- */

/* The WAL may take up to four steps: one that it has gathered, and a drop of
 * another, for which as many pages are moved. */
struct room {
	uint64_t used, limit; /* of the database */
	uint64_t step;
};

static int measure_used(struct deleted_log *log, struct room *room)
{
	uint64_t pages = 0;
	int rc = log_sql_number(log, "PRAGMA page_count", &pages);

	room->used = pages * LOG_PAGE_BYTES;
	return rc;
}

static int measure(struct deleted_log *log, struct room *room,
		   struct kv_err *err)
{
	int rc = measure_used(log, room);
	struct statvfs fs;
	uint64_t all;

	if (rc != SQLITE_OK) {
		return log_file_check(log, rc, err);
	}
	if (statvfs(log->path, &fs) != 0) {
		return kv_fail(err, KV_BROKEN, "cannot examine %s: %s",
			       log->path, strerror(errno));
	}
	all = KV_MIN(((uint64_t)fs.f_bavail * fs.f_frsize + room->used) / 4,
		     DELETED_LOG_MAX);
	room->step = KV_MIN(all / 16, STEP_MAX);
	room->limit = all - 4 * room->step;
	return KV_OK;
}

static int limit_wal(struct deleted_log *log, const struct room *room)
{
	char sql[64];

	(void)snprintf(sql, sizeof sql, "PRAGMA journal_size_limit = %" PRIu64,
		       room->step);
	(void)sqlite3_wal_autocheckpoint(
	    log->db, (int)(room->step / LOG_PAGE_BYTES + 1));
	return log_sql_run(log, sql);
}

/* Drops the first values that `select` gives, about `bytes` of them, and adds
 * their number to *dropped. */
static int drop_some(struct deleted_log *log, sqlite3_stmt *select,
		     uint64_t bytes, uint64_t *dropped)
{
	sqlite3_stmt *drop = NULL;
	uint64_t *ids = NULL, taken = 0;
	size_t n = 0, cap = 0;
	int rc = log_sql_run(log, "BEGIN IMMEDIATE");

	while (rc == SQLITE_OK && taken <= bytes &&
	       sqlite3_step(select) == SQLITE_ROW) {
		mem_grow((void **)&ids, &cap, n + 1, sizeof *ids);
		ids[n++] = log_sql_column(select, 0);
		taken += log_sql_column(select, 1) + ROW_BYTES;
	}
	if (rc == SQLITE_OK) {
		rc = sqlite3_reset(select);
	}
	if (rc == SQLITE_OK) {
		rc = log_sql_prepare(log, "DELETE FROM value WHERE id = ?",
				     &drop);
	}
	for (size_t i = 0; rc == SQLITE_OK && i < n; i++) {
		log_sql_uint(drop, 1, ids[i]);
		(void)sqlite3_step(drop);
		rc = sqlite3_reset(drop);
	}
	(void)sqlite3_finalize(drop);
	kv_free(ids);
	if (rc == SQLITE_OK) {
		rc = log_sql_run(log, "COMMIT");
	}
	*dropped += rc == SQLITE_OK ? n : 0;
	return rc;
}

/* Drops the oldest values until so many more bytes fit, or none is left. */
static int make_room(struct deleted_log *log, struct room *room, uint64_t bytes,
		     uint64_t *dropped)
{
	sqlite3_stmt *oldest = NULL;
	uint64_t before = UINT64_MAX;
	int rc;

	if (room->used + bytes <= room->limit) {
		return SQLITE_OK;
	}
	rc = log_sql_prepare(log, SELECT_SIZES "value v ORDER BY id", &oldest);
	while (rc == SQLITE_OK && room->used + bytes > room->limit &&
	       *dropped != before) {
		before = *dropped;
		rc = drop_some(log, oldest, room->step, dropped);
		if (rc == SQLITE_OK) {
			rc = measure_used(log, room);
		}
	}
	(void)sqlite3_finalize(oldest);
	return rc;
}

/* ---- appending ---- */

static uint64_t bytes_of(const struct deleted_append *a)
{
	uint64_t bytes = 0;

	for (size_t i = 0; i < a->n; i++) {
		const struct deleted_value *v = &a->values[i];

		bytes += v->key.n + v->attrs.n + v->value.n + ROW_BYTES;
	}
	return bytes;
}

/* A serial that is lower than the log's only means that the route was killed
 * before it saved its checkpoint. */
static int note_append(struct deleted_log *log, const struct deleted_append *a,
		       uint64_t *route)
{
	sqlite3_stmt *s = NULL;
	int rc = log_sql_prepare(
	    log,
	    "INSERT INTO route(name, keep_ms, serial, lacks_until_ms)"
	    " VALUES(?1, ?2, ?5, ?4) ON CONFLICT(name) DO UPDATE"
	    " SET keep_ms = ?2, serial = ?5,"
	    " lacks_until_ms = max(lacks_until_ms, iif(serial < ?3, ?4, 0))"
	    " RETURNING id",
	    &s);

	if (rc != SQLITE_OK) {
		return rc;
	}
	log_sql_text(s, 1, a->route);
	log_sql_uint(s, 2, a->keep_ms);
	log_sql_uint(s, 3, a->before.serial);
	log_sql_uint(s, 4, a->before.time_ms);
	log_sql_uint(s, 5, a->now.serial);
	return log_sql_finish(s, route);
}

static int insert_value(sqlite3_stmt *s, const struct deleted_value *v)
{
	log_sql_uint(s, 3, v->is_deleted);
	log_sql_uint(s, 4, v->kept);
	if (v->leased) {
		log_sql_uint(s, 5, v->lease.id);
		log_sql_uint(s, 6, v->lease.ttl_s);
	} else {
		(void)sqlite3_bind_null(s, 5);
		(void)sqlite3_bind_null(s, 6);
	}
	log_sql_bytes(s, 7, v->key);
	log_sql_bytes(s, 8, v->attrs);
	log_sql_bytes(s, 9, v->value);
	(void)sqlite3_step(s);
	return sqlite3_reset(s);
}

static int insert_values(struct deleted_log *log,
			 const struct deleted_append *a)
{
	sqlite3_stmt *s = NULL;
	uint64_t route = 0;
	int rc = log_sql_run(
	    log, a->syncs ? "PRAGMA synchronous = FULL; BEGIN IMMEDIATE"
			  : "PRAGMA synchronous = NORMAL; BEGIN IMMEDIATE");

	if (rc == SQLITE_OK) {
		rc = note_append(log, a, &route);
	}
	if (rc == SQLITE_OK) {
		rc = log_sql_prepare(
		    log,
		    "INSERT INTO value(route, time_ms, is_deleted, kept, lease,"
		    " ttl_s, key, attrs, value) VALUES(?, ?, ?, ?, ?, ?, ?, ?, "
		    "?)",
		    &s);
	}
	if (rc == SQLITE_OK) {
		log_sql_uint(s, 1, route);
		log_sql_uint(s, 2, a->now.time_ms);
	}
	for (size_t i = 0; rc == SQLITE_OK && i < a->n; i++) {
		rc = insert_value(s, &a->values[i]);
	}
	(void)sqlite3_finalize(s);
	return rc == SQLITE_OK ? log_sql_run(log, "COMMIT") : rc;
}

static int append(struct deleted_log *log, struct deleted_append *a,
		  struct kv_err *err)
{
	uint64_t bytes = bytes_of(a);
	struct room room = {};
	int status = log_file_open(log, true, err);
	int rc;

	if (status == KV_OK) {
		status = measure(log, &room, err);
	}
	if (status != KV_OK) {
		return status;
	}
	if (bytes > room.limit) {
		return kv_fail(err, KV_NO_SPACE,
			       "%s would take more than a quarter of the free "
			       "space; free some space",
			       log->path);
	}
	rc = limit_wal(log, &room);
	if (rc == SQLITE_OK) {
		rc = make_room(log, &room, bytes, &a->displaced);
	}
	if (rc == SQLITE_OK) {
		rc = insert_values(log, a);
	}
	return log_file_check(log, rc, err);
}

int deleted_log_append(struct deleted_log *log, struct deleted_append *a,
		       struct kv_err *err)
{
	int status = append(log, a, err);

	if (status == KV_OK || !log->is_damaged) {
		return status;
	}
	LOG_WARN("the log of deleted values is damaged, and is begun again",
		 LOG_S("file", log->path));
	status = log_file_remove(log, err);
	return status == KV_OK ? append(log, a, err) : status;
}

/* ---- pruning ---- */

int deleted_log_set_keep(struct deleted_log *log, const char *route,
			 uint64_t keep_ms, struct kv_err *err)
{
	sqlite3_stmt *s = NULL;
	uint64_t none = 0;
	int status = log_file_open(log, false, err);
	int rc;

	if (log->db == NULL) {
		return status;
	}
	rc = log_sql_prepare(log,
			     "UPDATE route SET keep_ms = ?2"
			     " WHERE name = ?1 AND keep_ms != ?2",
			     &s);
	if (rc == SQLITE_OK) {
		log_sql_text(s, 1, route);
		log_sql_uint(s, 2, keep_ms);
		rc = log_sql_finish(s, &none);
	}
	return log_file_check(log, rc, err);
}

static int drop_expired(struct deleted_log *log, const struct room *room,
			uint64_t now_ms, uint64_t *dropped)
{
	sqlite3_stmt *expired = NULL;
	uint64_t before = UINT64_MAX;
	int rc = log_sql_prepare(log,
				 SELECT_SIZES
				 "route r CROSS JOIN value v ON v.route = r.id"
				 " WHERE v.time_ms <= ? - r.keep_ms",
				 &expired);

	while (rc == SQLITE_OK && *dropped != before) {
		before = *dropped;
		log_sql_uint(expired, 1, now_ms);
		rc = drop_some(log, expired, room->step, dropped);
	}
	(void)sqlite3_finalize(expired);
	return rc;
}

int deleted_log_prune(struct deleted_log *log, uint64_t now_ms,
		      struct kv_err *err)
{
	struct room room = {};
	uint64_t dropped = 0;
	int status = log_file_open(log, false, err);
	int rc;

	if (log->db != NULL) {
		status = measure(log, &room, err);
	}
	if (log->db == NULL || status != KV_OK) {
		return status;
	}
	rc = limit_wal(log, &room);
	if (rc == SQLITE_OK) {
		rc = drop_expired(log, &room, now_ms, &dropped);
	}
	if (rc == SQLITE_OK) {
		rc = measure_used(log, &room);
	}
	if (rc == SQLITE_OK) {
		rc = make_room(log, &room, 0, &dropped);
	}
	/* Until then, both files still have the dropped values. */
	if (rc == SQLITE_OK && dropped > 0) {
		rc = log_sql_run(log, "PRAGMA wal_checkpoint(TRUNCATE)");
	}
	return log_file_check(log, rc, err);
}

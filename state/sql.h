/* sql.h: SQLite as state/ uses it. Statements are named, and prepared once. A
 * cursor remembers its first error, so that the caller checks only at its end.
 * After a transaction the handle is usable whatever failed. SQLite's codes
 * become KV_ codes here and nowhere else.
 *
 *   struct sql q = sql_open(st, SQL_LEDGER_GET);
 *   sql_int(&q, route), sql_blob(&q, key);      binds ?1, ?2, ...
 *   while (sql_next(&q)) sql_get_int(&q) ...    reads column 0, 1, ...
 *   return sql_close(&q, err);                  resets; the first error of all
 */
#ifndef KV_STATE_SQL_H
#define KV_STATE_SQL_H

#include <sqlite3.h>

#include "state/state.h"
#include "store/base/query.h"

/* Rows of the ledger that one statement adds. */
#define LEDGER_RUN 16
#define LEDGER_VALUES "(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"
#define LEDGER_VALUES_4 \
	LEDGER_VALUES ", " LEDGER_VALUES ", " LEDGER_VALUES ", " LEDGER_VALUES

#define ROW_COLUMNS                                                    \
	"kind, source_index, version_a, version_b, hash, sum, leased," \
	" acl, lease, lease_ttl, revived_index"
#define VERIFY_COLUMNS                                                   \
	"began_ms, place, keys, ended_ms, ended_keys, outdated,"         \
	" repaired_ms, repaired_keys, repairs, missing, extra, changed," \
	" newer"
#define DELETED_COLUMNS \
	"key, wall_ms, source_index, why, kind, version_a, version_b, hash"
#define SELECT_ROWS "SELECT " ROW_COLUMNS ", key FROM ledger"
#define INTO_LEDGER                                                           \
	" INTO ledger(source_index, version_a, version_b, hash, sum, leased," \
	" acl, lease, lease_ttl, revived_index, route, key, kind) VALUES "
/* The values of enum state_row_kind that count as such. */
#define KINDS_OURS "1, 4, 7, 8"
#define KINDS_YIELDED "3, 6"

#define SELECT_SUMMARY                                                       \
	"SELECT r.id, r.name, r.stores, r.filters, r.former_filters,"        \
	" p.owned + p.yielded + p.stale + p.overridden + p.claims + "        \
	"p.revived,"                                                         \
	" p.quarantine, p.foreign_keys, p.held, p.hold,"                     \
	" (SELECT coalesce(sum(i.n), 0) FROM intent i WHERE i.route = "      \
	"r.id),"                                                             \
	" (SELECT count(*) FROM ledger d INDEXED BY ledger_leased"           \
	" WHERE d.route = r.id AND d.leased = 1),"                           \
	" l.phase, l.seen, l.applied, l.held, l.error, l.wall_ms, l.lag_ms," \
	" l.side, l.left_out, l.left_out_text"                               \
	" FROM route r JOIN progress p ON p.route = r.id"                    \
	" LEFT JOIN live l ON l.route = r.id"

/* X(name, text). The partial index of tombstones is named where it is needed:
 * the planner would prefer the primary key and read the whole ledger. */
#define SQL_MAP(X)                                                             \
	X(BEGIN_READ, "BEGIN")                                                 \
	X(BEGIN_WRITE, "BEGIN IMMEDIATE")                                      \
	X(COMMIT, "COMMIT")                                                    \
	X(ROLLBACK, "ROLLBACK")                                                \
	X(ROUTE_LIST, "SELECT id, name, stores, filters, former_filters, sum"  \
		      " FROM route NOT INDEXED WHERE name IS NOT NULL")        \
	X(ROUTE_NAMED, "SELECT id, name, stores, filters, former_filters, sum" \
		       " FROM route WHERE name = ?")                           \
	X(ROUTE_ADD, "INSERT INTO route(name, stores, filters, sum)"           \
		     " VALUES(?, ?, ?, ?)")                                    \
	X(ROUTE_SAVE, "UPDATE route SET stores = ?, filters = ?,"              \
		      " former_filters = ?, sum = ? WHERE id = ?")             \
	X(ROUTE_LEAVE, "UPDATE route SET name = NULL, sum = ? WHERE id = ?")   \
	X(ROUTE_LEFT, "SELECT id, sum FROM route WHERE name IS NULL LIMIT 1")  \
	X(ROUTE_DROP, "DELETE FROM route WHERE id = ?")                        \
	X(PROGRESS_ADD, "INSERT INTO progress(route) VALUES(?)")               \
	X(PROGRESS_DROP, "DELETE FROM progress WHERE route = ?")               \
	X(CHECKPOINT_LOAD,                                                     \
	  "SELECT source_identity, target_identity, checkpoint, sum"           \
	  " FROM progress WHERE route = ?")                                    \
	X(CHECKPOINT_SAVE,                                                     \
	  "UPDATE progress SET source_identity = ?, target_identity = ?,"      \
	  " checkpoint = ?, sum = ? WHERE route = ?")                          \
	X(TALLY_GET,                                                           \
	  "SELECT owned, gone, yielded, stale, left_alone, overridden, "       \
	  "claims,"                                                            \
	  " revived, quarantine, foreign_keys, last_conflict, held, hold,"     \
	  " too_large, bad_name, unreadable, denied, acls, parents, leases,"   \
	  " tally_sum FROM progress WHERE route = ?")                          \
	X(DETAILS,                                                             \
	  "SELECT (SELECT coalesce(sum(n), 0) FROM intent WHERE route = ?1),"  \
	  " (SELECT count(*) FROM ledger INDEXED BY ledger_leased"             \
	  " WHERE route = ?1 AND leased = 1)")                                 \
	X(TALLY_SET,                                                           \
	  "UPDATE progress SET owned = ?, gone = ?, yielded = ?, stale = ?,"   \
	  " left_alone = ?, overridden = ?, claims = ?, revived = ?,"          \
	  " quarantine = ?, foreign_keys = ?, last_conflict = ?, held = ?,"    \
	  " hold = ?, too_large = ?, bad_name = ?, unreadable = ?,"            \
	  " denied = ?, acls = ?, parents = ?, leases = ?, tally_sum = ?"      \
	  " WHERE route = ?")                                                  \
	X(LEDGER_LEASED_PAGE, SELECT_ROWS                                      \
	  " INDEXED BY ledger_leased"                                          \
	  " WHERE route = ? AND leased = 1 AND kind IN (" KINDS_YIELDED        \
	  ", 5) AND key > ?"                                                   \
	  " ORDER BY key LIMIT ?")                                             \
	X(LEDGER_LEASED_OURS, SELECT_ROWS                                      \
	  " INDEXED BY ledger_leased"                                          \
	  " WHERE route = ? AND leased = 1 AND kind IN (" KINDS_OURS           \
	  ") AND key > ? ORDER BY key LIMIT ?")                                \
	X(LEDGER_LEASES,                                                       \
	  "SELECT lease, max(lease_ttl), count(*) FROM ledger"                 \
	  " INDEXED BY ledger_leases WHERE route = ? AND lease <> 0"           \
	  " GROUP BY lease")                                                   \
	X(LEDGER_LEASE_KEYS,                                                   \
	  "SELECT count(*) FROM ledger INDEXED BY ledger_leases"               \
	  " WHERE route = ? AND lease = ? AND lease <> 0")                     \
	X(LEDGER_YIELDED_PAGE,                                                 \
	  SELECT_ROWS " WHERE route = ? AND kind IN (" KINDS_YIELDED ")"       \
		      " AND key > ? ORDER BY key LIMIT ?")                     \
	X(LEDGER_PAGE,                                                         \
	  SELECT_ROWS " WHERE route = ? AND key > ? ORDER BY key LIMIT ?")     \
	X(LEDGER_FIRST, SELECT_ROWS " WHERE route = ? AND kind = 1"            \
				    " ORDER BY key LIMIT ?")                   \
	X(LEDGER_LAST, SELECT_ROWS " WHERE route = ? AND kind = 1"             \
				   " ORDER BY key DESC LIMIT ?")               \
	X(LEDGER_GET,                                                          \
	  "SELECT " ROW_COLUMNS " FROM ledger WHERE route = ? AND key = ?")    \
	X(LEDGER_NEWEST, SELECT_ROWS " WHERE route = ? AND kind = 1"           \
				     " ORDER BY source_index DESC LIMIT ?")    \
	X(LEDGER_NEWEST_UNLEASED,                                              \
	  SELECT_ROWS " WHERE route = ? AND kind = 1"                          \
		      " AND leased = 0 ORDER BY source_index DESC LIMIT 1")    \
	X(LEDGER_INDEXES,                                                      \
	  "SELECT source_index, key FROM ledger WHERE route = ? AND kind = 1") \
	X(LEDGER_KIND, "SELECT kind FROM ledger WHERE route = ? AND key = ?")  \
	X(LEDGER_UPDATE,                                                       \
	  "UPDATE ledger SET source_index = ?, version_a = ?, version_b = ?,"  \
	  " hash = ?, sum = ?, leased = ?, acl = ?, lease = ?,"                \
	  " lease_ttl = ?, revived_index = ?"                                  \
	  " WHERE route = ? AND key = ? AND kind = ?")                         \
	X(LEDGER_PUT,                                                          \
	  "INSERT" INTO_LEDGER LEDGER_VALUES                                   \
	  " ON CONFLICT(route, key) DO UPDATE SET"                             \
	  " source_index = excluded.source_index,"                             \
	  " version_a = excluded.version_a, version_b = excluded.version_b,"   \
	  " hash = excluded.hash, sum = excluded.sum,"                         \
	  " leased = excluded.leased, kind = excluded.kind,"                   \
	  " acl = excluded.acl, lease = excluded.lease,"                       \
	  " lease_ttl = excluded.lease_ttl,"                                   \
	  " revived_index = excluded.revived_index")                           \
	X(LEDGER_NEW, "INSERT" INTO_LEDGER LEDGER_VALUES                       \
		      " ON CONFLICT(route, key) DO NOTHING")                   \
	X(LEDGER_ANY, "SELECT 1 FROM ledger WHERE route = ? AND key >= ?"      \
		      " AND key <= ? LIMIT 1")                                 \
	X(LEDGER_NEW_RUN,                                                      \
	  "INSERT OR IGNORE" INTO_LEDGER LEDGER_VALUES_4 ", " LEDGER_VALUES_4  \
	  ", " LEDGER_VALUES_4 ", " LEDGER_VALUES_4)                           \
	X(LEDGER_DROP, "DELETE FROM ledger WHERE route = ? AND key = ?")       \
	X(LEDGER_PURGE, "DELETE FROM ledger INDEXED BY ledger_gone"            \
			" WHERE route = ? AND kind = 2 AND source_index <= ?") \
	X(LEASE_LOAD, "SELECT name, ttl_ms, sum FROM lease WHERE route = ?")   \
	X(LEASE_SAVE,                                                          \
	  "INSERT INTO lease(route, name, ttl_ms, sum) VALUES(?, ?, ?, ?)"     \
	  " ON CONFLICT(route) DO UPDATE SET name = excluded.name,"            \
	  " ttl_ms = excluded.ttl_ms, sum = excluded.sum")                     \
	X(LEASE_DROP, "DELETE FROM lease WHERE route = ?")                     \
	X(ORDERS_LOAD,                                                         \
	  "SELECT paused_ms, until_ms, reconcile_ms, release_ms, verify_ms,"   \
	  " serial, sum FROM orders WHERE name = ?")                           \
	X(ORDERS_SAVE,                                                         \
	  "INSERT OR REPLACE INTO orders(name, paused_ms, until_ms,"           \
	  " reconcile_ms, release_ms, verify_ms, serial, sum)"                 \
	  " VALUES(?, ?, ?, ?, ?, ?, ?, ?)")                                   \
	X(ORDERS_DROP, "DELETE FROM orders WHERE name = ?")                    \
	X(CUT_LIST,                                                            \
	  "SELECT name, discard, cut_ms, finished_ms, source_index,"           \
	  " generation, back, waiting, stores, former_of, sum FROM cut"        \
	  " ORDER BY name")                                                    \
	X(CUT_SAVE,                                                            \
	  "INSERT OR REPLACE INTO cut(name, discard, cut_ms, finished_ms,"     \
	  " source_index, generation, back, waiting, stores, former_of, sum)"  \
	  " VALUES(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)")                          \
	X(CUT_DROP, "DELETE FROM cut WHERE name = ?")                          \
	X(STAMP_LOAD,                                                          \
	  "SELECT journal, term, seq, exact, led, unshared, sum FROM stamp"    \
	  " WHERE name = ?")                                                   \
	X(STAMP_SAVE,                                                          \
	  "INSERT OR REPLACE INTO stamp(name, journal, term, seq,"             \
	  " exact, led, unshared, sum) VALUES(?, ?, ?, ?, ?, ?, ?, ?)")        \
	X(STAMP_DROP, "DELETE FROM stamp WHERE name = ?")                      \
	X(STAMP_LIST, "SELECT name FROM stamp")                                \
	X(STRAY_LOAD, "SELECT 1 FROM stray WHERE server = ?")                  \
	X(STRAY_SAVE, "INSERT OR IGNORE INTO stray(server) VALUES(?)")         \
	X(STRAY_DROP, "DELETE FROM stray WHERE server = ?")                    \
	X(VERIFY_LOAD,                                                         \
	  "SELECT " VERIFY_COLUMNS " FROM verify WHERE route = ?")             \
	X(VERIFY_SAVE,                                                         \
	  "INSERT OR REPLACE INTO verify(" VERIFY_COLUMNS ", route)"           \
	  " VALUES(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)")                 \
	X(VERIFY_DROP, "DELETE FROM verify WHERE route = ?")                   \
	X(DIFFERENCE_COUNT,                                                    \
	  "SELECT kind, count(*) FROM difference"                              \
	  " WHERE route = ?1 AND key > ?2 AND (key <= ?3 OR ?3 = x'')"         \
	  " GROUP BY kind")                                                    \
	X(DIFFERENCE_DROP,                                                     \
	  "DELETE FROM difference"                                             \
	  " WHERE route = ?1 AND key > ?2 AND (key <= ?3 OR ?3 = x'')")        \
	X(DIFFERENCE_ADD,                                                      \
	  "INSERT OR REPLACE INTO difference(route, key, kind, wall_ms)"       \
	  " VALUES(?, ?, ?, ?)")                                               \
	X(DIFFERENCE_GET, "SELECT kind, wall_ms FROM difference"               \
			  " WHERE route = ? AND key = ?")                      \
	X(DIFFERENCE_PAGE,                                                     \
	  "SELECT key, kind, wall_ms FROM difference"                          \
	  " WHERE route = ? AND key > ? ORDER BY key LIMIT ?")                 \
	X(DIFFERENCE_SWEEP,                                                    \
	  "DELETE FROM difference WHERE route = ?1 AND key IN"                 \
	  " (SELECT key FROM difference WHERE route = ?1 LIMIT ?2)")           \
	X(NEWEST_LOAD, "SELECT low, rows FROM newest WHERE route = ?")         \
	X(NEWEST_SAVE, "INSERT INTO newest(route, low, rows) VALUES(?, ?, ?)"  \
		       " ON CONFLICT(route) DO UPDATE SET"                     \
		       " low = excluded.low, rows = excluded.rows")            \
	X(NEWEST_DROP, "DELETE FROM newest WHERE route = ?")                   \
	X(INTENT_LAST, "SELECT max(id) FROM intent")                           \
	X(INTENT_ADD, "INSERT INTO intent(id, route, wall_ms, n, sum, rows)"   \
		      " VALUES(?, ?, ?, ?, ?, ?)")                             \
	X(INTENT_LOAD, "SELECT id, n, sum, rows FROM intent WHERE route = ?"   \
		       " ORDER BY id")                                         \
	X(INTENT_CLOSE, "DELETE FROM intent WHERE id = ? AND route = ?")       \
	X(INTENT_DROP, "DELETE FROM intent WHERE route = ?")                   \
	X(CONFLICT_ADD,                                                        \
	  "INSERT INTO conflict(route, seq, key, wall_ms, source_hash,"        \
	  " target_hash, source_index, decision)"                              \
	  " VALUES(?, ?, ?, ?, ?, ?, ?, ?)")                                   \
	X(CONFLICT_TRIM, "DELETE FROM conflict WHERE route = ? AND seq <= ?")  \
	X(CONFLICT_PAGE,                                                       \
	  "SELECT seq, key, wall_ms, source_hash, target_hash, source_index,"  \
	  " decision FROM conflict WHERE route = ? AND seq > ?"                \
	  " ORDER BY seq LIMIT ?")                                             \
	X(QUARANTINE_PUT,                                                      \
	  "INSERT OR REPLACE INTO quarantine(reason, source_index, wall_ms,"   \
	  " stale, class, cause, route, key) VALUES(?, ?, ?, ?, ?, ?, ?, ?)")  \
	X(QUARANTINE_CLASS,                                                    \
	  "SELECT class FROM quarantine WHERE route = ? AND key = ?")          \
	X(QUARANTINE_REMOVE,                                                   \
	  "DELETE FROM quarantine WHERE route = ? AND key = ?")                \
	X(QUARANTINE_PAGE,                                                     \
	  "SELECT key, reason, source_index, wall_ms, stale, class, cause "    \
	  "FROM "                                                              \
	  "quarantine"                                                         \
	  " WHERE route = ? AND key > ? ORDER BY key LIMIT ?")                 \
	X(QUARANTINE_BY_CAUSE,                                                 \
	  "SELECT key, reason, source_index, wall_ms, stale, class, cause"     \
	  " FROM quarantine WHERE route = ? AND cause = ? ORDER BY key")       \
	X(QUARANTINE_GET, "SELECT key, reason, source_index, wall_ms, stale, " \
			  "class, cause FROM quarantine"                       \
			  " WHERE route = ? AND key = ?")                      \
	X(FOREIGN_ADD,                                                         \
	  "INSERT OR IGNORE INTO foreign_key(route, key) VALUES(?, ?)")        \
	X(FOREIGN_REMOVE,                                                      \
	  "DELETE FROM foreign_key WHERE route = ? AND key = ?")               \
	X(FOREIGN_CLEAR, "DELETE FROM foreign_key WHERE route = ?")            \
	X(QUARANTINE_CLEAR,                                                    \
	  "DELETE FROM quarantine WHERE route = ? AND class <> 6")             \
	X(FOREIGN_PAGE, "SELECT key FROM foreign_key"                          \
			" WHERE route = ? AND key > ? ORDER BY key LIMIT ?")   \
	X(FOREIGN_GET,                                                         \
	  "SELECT 1 FROM foreign_key WHERE route = ? AND key = ?")             \
	X(HELD_ADD, "INSERT OR IGNORE INTO held(source_index, wall_ms,"        \
		    " is_foreign, released, route, key)"                       \
		    " VALUES(?, ?, ?, ?, ?, ?)")                               \
	X(HELD_BEFORE_KEEP,                                                    \
	  "UPDATE held_before SET released = 0 WHERE route = ?")               \
	X(HELD_BEFORE, "SELECT released FROM held_before"                      \
		       " WHERE route = ? AND key = ?")                         \
	X(HELD_KEEP,                                                           \
	  "INSERT OR REPLACE INTO held_before(route, key, released)"           \
	  " SELECT route, key, released FROM held WHERE route = ?")            \
	X(HELD_BEFORE_REMOVE,                                                  \
	  "DELETE FROM held_before WHERE route = ? AND key = ?")               \
	X(HELD_FORGET, "DELETE FROM held_before WHERE route = ?")              \
	X(HELD_RELEASE, "UPDATE held SET released = ?1 WHERE route = ?2"       \
			" AND released <> ?1")                                 \
	X(HELD_UNRELEASE,                                                      \
	  "UPDATE held SET released = 0 WHERE route = ? AND key = ?")          \
	X(HELD_RELEASED,                                                       \
	  "SELECT key, source_index, wall_ms, is_foreign FROM held"            \
	  " INDEXED BY held_released WHERE route = ? AND released = 1"         \
	  " ORDER BY key LIMIT ?")                                             \
	X(HELD_REMOVE, "DELETE FROM held WHERE route = ? AND key = ?")         \
	X(HELD_CLEAR, "DELETE FROM held WHERE route = ?")                      \
	X(HELD_PAGE, "SELECT key, source_index, wall_ms, is_foreign FROM held" \
		     " WHERE route = ? AND key > ? ORDER BY key LIMIT ?")      \
	X(HELD_ALL, "SELECT key, source_index, wall_ms, is_foreign FROM held"  \
		    " WHERE route = ? AND released = ? ORDER BY key")          \
	X(HELD_BEFORE_ALL, "SELECT key, 0, 0, 0 FROM held_before"              \
			   " WHERE route = ? AND released = ? ORDER BY key")   \
	X(HELD_GET, "SELECT 1 FROM held WHERE route = ? AND key = ?")          \
	X(HELD_FOREIGN,                                                        \
	  "SELECT count(*) FROM held WHERE route = ? AND is_foreign = 1")      \
	X(DELETED_LAST, "SELECT coalesce(max(seq), 0) FROM deleted"            \
			" WHERE route = ?")                                    \
	X(DELETED_ADD, "INSERT INTO deleted(route, seq, " DELETED_COLUMNS ")"  \
		       " VALUES(?, ?, ?, ?, ?, ?, ?, ?, ?, ?)")                \
	X(DELETED_TRIM, "DELETE FROM deleted WHERE route = ? AND seq <= ?")    \
	X(DELETED_GET, "SELECT " DELETED_COLUMNS " FROM deleted"               \
		       " WHERE route = ? AND key = ?"                          \
		       " ORDER BY seq DESC LIMIT 1")                           \
	X(DELETED_ALL, "SELECT " DELETED_COLUMNS " FROM deleted"               \
		       " WHERE route = ? ORDER BY seq")                        \
	X(DELETED_KEYS,                                                        \
	  "SELECT key FROM deleted d WHERE route = ? AND NOT EXISTS"           \
	  " (SELECT 1 FROM foreign_key f WHERE f.route = d.route"              \
	  " AND f.key = d.key)")                                               \
	X(DELETED_SWEEP, "DELETE FROM deleted WHERE route = ?1 AND seq IN"     \
			 " (SELECT seq FROM deleted WHERE route = ?1"          \
			 " LIMIT ?2)")                                         \
	X(HELD_SWEEP, "DELETE FROM held WHERE route = ?1 AND key IN"           \
		      " (SELECT key FROM held WHERE route = ?1 LIMIT ?2)")     \
	X(LEDGER_SWEEP, "DELETE FROM ledger WHERE route = ?1 AND key IN"       \
			" (SELECT key FROM ledger WHERE route = ?1 LIMIT ?2)") \
	X(CONFLICT_SWEEP,                                                      \
	  "DELETE FROM conflict WHERE route = ?1 AND seq IN"                   \
	  " (SELECT seq FROM conflict WHERE route = ?1 LIMIT ?2)")             \
	X(QUARANTINE_SWEEP,                                                    \
	  "DELETE FROM quarantine WHERE route = ?1 AND key IN"                 \
	  " (SELECT key FROM quarantine WHERE route = ?1 LIMIT ?2)")           \
	X(FOREIGN_SWEEP,                                                       \
	  "DELETE FROM foreign_key WHERE route = ?1 AND key IN"                \
	  " (SELECT key FROM foreign_key WHERE route = ?1 LIMIT ?2)")          \
	X(LIVE_SAVE,                                                           \
	  "INSERT OR REPLACE INTO live(route, phase, seen, applied, held,"     \
	  " error, wall_ms, lag_ms, side, left_out, left_out_text)"            \
	  " VALUES(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)")                          \
	X(LIVE_LOAD,                                                           \
	  "SELECT phase, seen, applied, held, error, wall_ms, lag_ms, side,"   \
	  " left_out, left_out_text FROM live WHERE route = ?")                \
	X(LIVE_DROP, "DELETE FROM live WHERE route = ?")                       \
	X(SUMMARIES,                                                           \
	  SELECT_SUMMARY " WHERE r.name IS NOT NULL ORDER BY r.name")          \
	X(SUMMARY, SELECT_SUMMARY " WHERE r.name = ?")                         \
	X(BACKLOG_PUT,                                                         \
	  "INSERT INTO temp.backlog(route, key, position, flags, source_key,"  \
	  " value, attrs, lease, lease_ttl) VALUES(?, ?, ?, ?, ?, ?, ?, ?, ?)" \
	  " ON CONFLICT(route, key) DO UPDATE SET"                             \
	  " position = excluded.position,"                                     \
	  " flags = CASE WHEN excluded.flags & 3 = 3 AND flags & 3 = 1"        \
	  " THEN flags ELSE excluded.flags END,"                               \
	  " source_key = excluded.source_key, value = excluded.value,"         \
	  " attrs = excluded.attrs, lease = excluded.lease,"                   \
	  " lease_ttl = excluded.lease_ttl"                                    \
	  " WHERE excluded.position >= position")                              \
	X(BACKLOG_REPORTED, "UPDATE temp.backlog SET flags = flags & ~2"       \
			    " WHERE route = ? AND key = ? AND flags & 3 = 3")  \
	X(BACKLOG_CREATED, "UPDATE temp.backlog SET created = max(created, ?)" \
			   " WHERE route = ? AND key = ?")                     \
	X(BACKLOG_PAGE,                                                        \
	  "SELECT key, position, flags, source_key, value, attrs, created,"    \
	  " lease, lease_ttl"                                                  \
	  " FROM temp.backlog"                                                 \
	  " WHERE route = ? ORDER BY position, key LIMIT ?")                   \
	X(BACKLOG_PASSED,                                                      \
	  "SELECT key, position, flags, source_key, value, attrs, created,"    \
	  " lease, lease_ttl"                                                  \
	  " FROM temp.backlog INDEXED BY backlog_reported"                     \
	  " WHERE route = ? AND key > x'2F' AND key < ? AND flags & 2 = 0"     \
	  " ORDER BY position, key LIMIT ?")                                   \
	X(BACKLOG_DROP, "DELETE FROM temp.backlog WHERE route = ? AND key = ?" \
			" AND position <= ?")                                  \
	X(SORT_PUT,                                                            \
	  "INSERT OR REPLACE INTO temp.sorted(route, key, source_key, value,"  \
	  " attrs, rest, position) VALUES(?, ?, ?, ?, ?, ?, ?)")               \
	X(SORT_PAGE, "SELECT key, source_key, value, attrs, rest, position"    \
		     " FROM temp.sorted"                                       \
		     " WHERE route = ? AND key > ? ORDER BY key LIMIT ?")      \
	X(SORT_CLEAR, "DELETE FROM temp.sorted WHERE route = ?")               \
	X(BACKLOG_CLEAR, "DELETE FROM temp.backlog WHERE route = ?")

enum sql_id {
#define X(name, text) SQL_##name,
	SQL_MAP(X)
#undef X
	    SQL_COUNT
};

/* A query on the state file. It counts parameters and columns, and its errors
 * name the file. */
struct sql {
	struct state *st;
	struct query query;
	int status;	  /* KV_ code set by sql_stop */
	const char *what; /* the text for it */
	int param;
	int column;
};

struct sql sql_open(struct state *st, enum sql_id id);
/* The same for a statement that is not kept. */
struct sql sql_open_once(struct state *st, const char *text);
/* Bind the next parameter. Bytes and text must stay valid until sql_again or
 * sql_close. */
void sql_int(struct sql *q, int64_t value);
void sql_u64(struct sql *q, uint64_t value);
void sql_blob(struct sql *q, struct slice bytes);
void sql_text(struct sql *q, const char *text);
/* Like sql_blob, for a few bytes that do not stay. */
void sql_blob_copy(struct sql *q, struct slice bytes);
void sql_null(struct sql *q);
/* Goes to the next row. False at the end and after an error. */
bool sql_next(struct sql *q);
/* Runs a statement without rows, and returns how many rows it changed. */
int64_t sql_run(struct sql *q);
/* Resets the statement for the next set of parameters. */
void sql_again(struct sql *q);
/* Read the next column of the row. Bytes are valid until the next row. */
int64_t sql_get_int(struct sql *q);
uint64_t sql_get_u64(struct sql *q);
/* A lease takes two columns: its ID and its TTL. */
void sql_lease(struct sql *q, struct key_lease lease);
struct key_lease sql_get_lease(struct sql *q);
struct slice sql_get_blob(struct sql *q);
/* Copies the text, cut at cap - 1 bytes. NULL reads as "". */
void sql_get_text(struct sql *q, char *buf, size_t cap);
/* The same as a copy in the arena. */
char *sql_get_string(struct sql *q, struct arena *arena);
/* Has nothing failed so far? For loops over several cursors. */
bool sql_is_ok(const struct sql *q);
/* Ends the cursor with `status` and a constant text. It does not replace an
 * earlier error, of SQLite or of the caller. */
void sql_stop(struct sql *q, int status, const char *what);
int sql_close(struct sql *q, struct kv_err *err) KV_MUSTCHECK;
/* Reads all rows into an array in the arena, and closes the cursor. `read`
 * fills in one zeroed element of `size` bytes. *n is 0 after an error. */
int sql_rows(struct sql *q, struct arena *arena, size_t size,
	     void (*read)(struct sql *q, struct arena *arena, void *row),
	     void **rows, size_t *n, struct kv_err *err) KV_MUSTCHECK;

/* A transaction: tx_begin, the work, tx_end with the work's status. On any
 * error nothing of it stays, and the handle can be used again. */
int tx_begin(struct state *st, enum sql_id how,
	     struct kv_err *err) KV_MUSTCHECK;
int tx_end(struct state *st, int status, struct kv_err *err) KV_MUSTCHECK;

/* Runs statements without results: pragmas and the schema. */
int sql_exec(struct state *st, const char *text,
	     struct kv_err *err) KV_MUSTCHECK;
/* Reads one number with a statement that is not kept. */
int sql_number(struct state *st, const char *text, int64_t *value,
	       struct kv_err *err) KV_MUSTCHECK;

/* Sets err for a SQLite code, with the file's name and what to do. */
int sql_fail(struct state *st, int rc, struct kv_err *err);
/* Sets err for a file whose content is impossible. */
int sql_broken(const struct state *st, const char *what, struct kv_err *err);

#endif /* KV_STATE_SQL_H */

/* schema.c: creates the tables, indexes and triggers of a kv file, and checks
 * that a file has them. schema.h explains them. */
#include "store/sqlite/schema.h"

#include <string.h>

/* People may add columns with defaults to kv. They are between these two texts.
 */
#define KV_HEAD                                           \
	"CREATE TABLE kv(key TEXT NOT NULL PRIMARY KEY, " \
	"value TEXT NOT NULL DEFAULT ''"
#define KV_TAIL ") WITHOUT ROWID"

/* The triggers delete the old row of a key before they insert another one, and
 * do not use REPLACE. If the statement that fires a trigger has its own
 * conflict policy, SQLite uses that one inside the trigger as well: with OR
 * IGNORE, a REPLACE would do nothing. So no insert here has a conflict. OR
 * ROLLBACK only saves time: SQLite then needs no journal for each statement. */
/* clang-format off */
static const struct schema_object objects[] = {
	{"kv", KV_HEAD KV_TAIL},
	{"kv_bytes",
	 "CREATE UNIQUE INDEX kv_bytes ON kv(CAST(key AS BLOB))"},
	{"kv_log",
	 "CREATE TABLE kv_log(revision INTEGER PRIMARY KEY AUTOINCREMENT, "
	 "key BLOB NOT NULL UNIQUE, gone INTEGER NOT NULL)"},
	{"kv_gone",
	 "CREATE INDEX kv_gone ON kv_log(revision) WHERE gone"},
	{"kv_meta",
	 "CREATE TABLE kv_meta(id INTEGER PRIMARY KEY CHECK(id = 1), "
	 "version INTEGER NOT NULL, identity TEXT NOT NULL, "
	 "keep INTEGER NOT NULL, floor INTEGER NOT NULL)"},
	{"kv_inserted",
	 "CREATE TRIGGER kv_inserted AFTER INSERT ON kv BEGIN\n"
	 " DELETE FROM kv_log WHERE key = CAST(NEW.key AS BLOB);\n"
	 " INSERT OR ROLLBACK INTO kv_log(key, gone)\n"
	 "  VALUES(CAST(NEW.key AS BLOB), 0);\n"
	 "END"},
	{"kv_updated",
	 "CREATE TRIGGER kv_updated AFTER UPDATE OF key, value ON kv BEGIN\n"
	 " DELETE FROM kv_log WHERE key = CAST(OLD.key AS BLOB);\n"
	 " DELETE FROM kv_log WHERE key = CAST(NEW.key AS BLOB);\n"
	 " INSERT OR ROLLBACK INTO kv_log(key, gone)\n"
	 "  SELECT CAST(OLD.key AS BLOB), 1\n"
	 "  WHERE CAST(OLD.key AS BLOB) <> CAST(NEW.key AS BLOB);\n"
	 " INSERT OR ROLLBACK INTO kv_log(key, gone)\n"
	 "  VALUES(CAST(NEW.key AS BLOB), 0);\n"
	 "END"},
	{"kv_deleted",
	 "CREATE TRIGGER kv_deleted AFTER DELETE ON kv BEGIN\n"
	 " DELETE FROM kv_log WHERE key = CAST(OLD.key AS BLOB);\n"
	 " INSERT OR ROLLBACK INTO kv_log(key, gone)\n"
	 "  VALUES(CAST(OLD.key AS BLOB), 1);\n"
	 "END"},
	{"kv_trimmed",
	 "CREATE TRIGGER kv_trimmed AFTER INSERT ON kv_log WHEN NEW.gone BEGIN\n"
	 " UPDATE OR ROLLBACK kv_meta SET floor =\n"
	 "  (SELECT max(revision) FROM kv_log\n"
	 "   WHERE gone AND revision <= NEW.revision - keep)\n"
	 "  WHERE EXISTS(SELECT 1 FROM kv_log\n"
	 "   WHERE gone AND revision <= NEW.revision - keep);\n"
	 " DELETE FROM kv_log WHERE gone\n"
	 "  AND revision <= (SELECT NEW.revision - keep FROM kv_meta);\n"
	 "END"},
};
/* clang-format on */

/* Runs a query without parameters. *out is the number that it returns, or 0. */
static int query_int(sqlite3 *h, const char *sql, int64_t *out)
{
	sqlite3_stmt *s = NULL;
	int rc = sqlite3_prepare_v2(h, sql, -1, &s, NULL);

	if (rc != SQLITE_OK) {
		return rc;
	}
	rc = sqlite3_step(s);
	if (rc == SQLITE_ROW) {
		*out = sqlite3_column_int64(s, 0);
		rc = SQLITE_OK;
	} else if (rc == SQLITE_DONE) {
		*out = 0;
		rc = SQLITE_OK;
	}
	(void)sqlite3_finalize(s);
	return rc;
}

int schema_is_empty(sqlite3 *h)
{
	int64_t n = 0;

	if (query_int(h, "SELECT count(*) FROM sqlite_schema", &n) !=
	    SQLITE_OK) {
		return -1;
	}
	return n == 0;
}

/* Runs and frees a text from sqlite3_mprintf(). */
static int exec_printed(sqlite3 *h, char *sql)
{
	int rc =
	    sql == NULL ? SQLITE_NOMEM : sqlite3_exec(h, sql, NULL, NULL, NULL);

	sqlite3_free(sql);
	return rc;
}

static int make_objects(sqlite3 *h, const struct schema_object *o, size_t n)
{
	int rc = SQLITE_OK;

	PRE(!sqlite3_get_autocommit(h));
	for (size_t i = 0; i < n && rc == SQLITE_OK; i++) {
		rc = sqlite3_exec(h, o[i].sql, NULL, NULL, NULL);
	}
	return rc;
}

/* The revisions start after 1, as the index 0 has another meaning for a watch
 * ("from now"). */
int schema_make(sqlite3 *h, uint64_t keep)
{
	static const char rows[] =
	    "INSERT INTO kv_meta VALUES(1, %d, lower(hex(randomblob(16))), "
	    "%lld, 0);"
	    "INSERT INTO sqlite_sequence(name, seq) VALUES('kv_log', 1)";
	int rc = make_objects(h, objects, KV_COUNT(objects));

	return rc != SQLITE_OK
		   ? rc
		   : exec_printed(h, sqlite3_mprintf(rows, SCHEMA_VERSION,
						     (long long)keep));
}

#define DROP_JUMPS \
	"DROP TABLE IF EXISTS kv_setbacks; DROP TABLE IF EXISTS kv_gaps;"
#define RAISE_VERSION "UPDATE kv_meta SET version = max(version, %d)"

int schema_add(sqlite3 *h, enum schema_part part)
{
	int rc = SQLITE_OK;

	PRE(part != SCHEMA_HISTORY);
	if (part == SCHEMA_JUMPS) {
		/* With history=off, an older release leaves these behind. */
		rc = sqlite3_exec(h, DROP_JUMPS, NULL, NULL, NULL);
	} else if (part == SCHEMA_ATTRS) {
		rc = exec_printed(
		    h, sqlite3_mprintf(RAISE_VERSION, SCHEMA_VERSION_ATTRS));
	}
	if (rc != SQLITE_OK) {
		return rc;
	}
	return make_objects(h, schema_parts[part].all, schema_parts[part].n);
}

int schema_set_history(sqlite3 *h, bool has, uint64_t keep_ms, uint64_t newest)
{
	static const char drop[] =
	    "DROP TRIGGER kv_inserting; DROP TRIGGER kv_updating;"
	    "DROP TRIGGER kv_renaming; DROP TRIGGER kv_deleting;"
	    "DROP TRIGGER kv_logged; DROP TABLE kv_past; DROP TABLE kv_times;"
	    "DROP TABLE kv_history;" DROP_JUMPS
	    "UPDATE kv_meta SET version = %d WHERE version = %d";
	static const char change[] = "UPDATE kv_history SET keep_ms = %lld";
	static const char rows[] =
	    "INSERT INTO kv_history VALUES(1, %lld, %lld, 0);"
	    "UPDATE sqlite_sequence SET seq = (SELECT floor FROM kv_history) "
	    "WHERE name = 'kv_log';"
	    "INSERT INTO kv_times SELECT floor, " SCHEMA_NOW " "
	    "FROM kv_history;" RAISE_VERSION;
	int rc;

	if (keep_ms == 0) {
		return has ? exec_printed(
				 h, sqlite3_mprintf(drop, SCHEMA_VERSION,
						    SCHEMA_VERSION_HISTORY))
			   : SQLITE_OK;
	}
	if (has) {
		return exec_printed(
		    h, sqlite3_mprintf(change, (long long)keep_ms));
	}
	rc = make_objects(h, schema_history, KV_COUNT(schema_history));
	if (rc == SQLITE_OK) {
		rc = schema_add(h, SCHEMA_JUMPS);
	}
	return rc != SQLITE_OK
		   ? rc
		   : exec_printed(h, sqlite3_mprintf(rows, (long long)keep_ms,
						     (long long)newest,
						     SCHEMA_VERSION_HISTORY));
}

static bool sql_matches(const struct schema_object *o, const char *sql)
{
	size_t n = sql == NULL ? 0 : strlen(sql);

	if (sql == NULL) {
		return false;
	}
	if (o != &objects[0]) {
		return strcmp(sql, o->sql) == 0;
	}
	return n >= strlen(KV_HEAD KV_TAIL) &&
	       strncmp(sql, KV_HEAD, strlen(KV_HEAD)) == 0 &&
	       strcmp(sql + n - strlen(KV_TAIL), KV_TAIL) == 0;
}

static int check_object(sqlite3_stmt *s, const struct schema_object *o, int *rc,
			struct kv_err *err)
{
	int status = KV_OK;

	(void)sqlite3_bind_text(s, 1, o->name, -1, SQLITE_STATIC);
	*rc = sqlite3_step(s);
	if (*rc == SQLITE_DONE && o == &objects[0]) {
		status =
		    kv_fail(err, KV_BAD_ARGUMENT,
			    "this is another program's database: it has "
			    "tables, but not the table kv; use a new file");
	} else if (*rc == SQLITE_DONE) {
		status = kv_fail(err, KV_BROKEN,
				 "%s is missing, so changes of kv may have "
				 "been missed: copy the keys into a new file",
				 o->name);
	} else if (*rc != SQLITE_ROW) {
		status = KV_NOT_REACHABLE;
	} else if (!sql_matches(o, (const char *)sqlite3_column_text(s, 0))) {
		status =
		    kv_fail(err, o == &objects[0] ? KV_BAD_ARGUMENT : KV_BROKEN,
			    "%s was not created by kvmirror, or has been "
			    "changed: copy the keys into a new file",
			    o->name);
	}
	if (status != KV_NOT_REACHABLE) {
		*rc = SQLITE_OK;
	}
	(void)sqlite3_reset(s);
	return status;
}

/* Checks that kv has no other unique index. With one, a REPLACE could delete
 * another key without calling a trigger. */
static int check_unique(sqlite3 *h, int *rc, struct kv_err *err)
{
	sqlite3_stmt *s = NULL;
	int status = KV_OK;

	*rc = sqlite3_prepare_v2(
	    h,
	    "SELECT name FROM pragma_index_list('kv') "
	    "WHERE \"unique\" AND origin <> 'pk' AND name <> 'kv_bytes'",
	    -1, &s, NULL);
	if (*rc == SQLITE_OK) {
		*rc = sqlite3_step(s);
	}
	if (*rc == SQLITE_ROW) {
		status = kv_fail(err, KV_BROKEN,
				 "index %s is unique, so that a REPLACE may "
				 "delete other keys unnoticed: drop it",
				 (const char *)sqlite3_column_text(s, 0));
	} else if (*rc != SQLITE_DONE) {
		status = KV_NOT_REACHABLE;
	}
	if (status != KV_NOT_REACHABLE) {
		*rc = SQLITE_OK;
	}
	(void)sqlite3_finalize(s);
	return status;
}

static int check_objects(sqlite3 *h, const struct schema_object *o, size_t n,
			 int *rc, struct kv_err *err)
{
	sqlite3_stmt *s = NULL;
	int status = KV_OK;

	*rc = sqlite3_prepare_v2(
	    h, "SELECT sql FROM sqlite_schema WHERE name = ?", -1, &s, NULL);
	if (*rc != SQLITE_OK) {
		return KV_NOT_REACHABLE;
	}
	for (size_t i = 0; i < n && status == KV_OK; i++) {
		status = check_object(s, &o[i], rc, err);
	}
	(void)sqlite3_finalize(s);
	return status;
}

static int find_parts(sqlite3 *h, bool has[SCHEMA_PARTS])
{
	int rc = SQLITE_OK;

	for (size_t i = 0; i < SCHEMA_PARTS && rc == SQLITE_OK; i++) {
		const struct schema_objects *part = &schema_parts[i];
		char sql[128];
		int64_t found = 0;

		(void)sqlite3_snprintf(
		    sizeof sql, sql,
		    "SELECT 1 FROM sqlite_schema WHERE name = %Q",
		    part->all[part->n - 1].name);
		rc = query_int(h, sql, &found);
		has[i] = found != 0;
	}
	return rc;
}

int schema_check(sqlite3 *h, bool has[SCHEMA_PARTS], int *rc,
		 struct kv_err *err)
{
	int64_t version = 0;
	int status = check_objects(h, objects, KV_COUNT(objects), rc, err);

	if (status == KV_OK) {
		status = check_unique(h, rc, err);
	}
	if (status != KV_OK) {
		return status;
	}
	*rc = query_int(h, "SELECT version FROM kv_meta", &version);
	if (*rc == SQLITE_OK) {
		*rc = find_parts(h, has);
	}
	if (*rc != SQLITE_OK) {
		return KV_NOT_REACHABLE;
	}
	if (!IN(SCHEMA_VERSION, version, SCHEMA_VERSION_ATTRS)) {
		return kv_fail(err, KV_BROKEN,
			       "its layout is version %lld, this kvmirror "
			       "knows versions up to %d",
			       (long long)version, SCHEMA_VERSION_ATTRS);
	}
	has[SCHEMA_ATTRS] = version == SCHEMA_VERSION_ATTRS;
	has[SCHEMA_HISTORY] = has[SCHEMA_HISTORY] || has[SCHEMA_JUMPS] ||
			      version == SCHEMA_VERSION_HISTORY;
	for (size_t i = 0; i < SCHEMA_PARTS && status == KV_OK; i++) {
		if (has[i]) {
			status = check_objects(h, schema_parts[i].all,
					       schema_parts[i].n, rc, err);
		}
	}
	return status;
}

int schema_find_other_triggers(sqlite3 *h, bool *found)
{
	int64_t any = 0;
	int rc = query_int(
	    h,
	    "SELECT 1 FROM sqlite_schema WHERE type = 'trigger' AND name NOT "
	    "IN "
	    "('kv_inserted', 'kv_updated', 'kv_deleted', 'kv_trimmed')",
	    &any);

	*found = any != 0;
	return rc;
}

/* place_sqlite.c: a file, through a connection of the test's own; see place.h.
 *
 *   kv --triggers--> record: the test's own table, read by replay
 */
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/lib/integration/place_impl.h"
#include "tests/lib/integration/program.h"

struct place_sqlite {
	char file[TEMP_PATH_MAX + 32];
	char backup[TEMP_PATH_MAX + 40];
	sqlite3 *h;
	sqlite3_stmt *put, *del, *get;
};

static void sql(struct place *p, const char *text)
{
	struct place_sqlite *s = p->own;
	char *why = NULL;

	if (sqlite3_exec(s->h, text, NULL, NULL, &why) != SQLITE_OK) {
		place_give_up("%s: %s: %s", s->file, text,
			      why == NULL ? "?" : why);
	}
}

static sqlite3_stmt *statement(struct place *p, const char *text)
{
	struct place_sqlite *s = p->own;
	sqlite3_stmt *st = NULL;

	if (sqlite3_prepare_v2(s->h, text, -1, &st, NULL) != SQLITE_OK) {
		place_give_up("%s: %s: %s", s->file, text,
			      sqlite3_errmsg(s->h));
	}
	return st;
}

/* The program makes the file; from there on it is anybody's. */
static void make_file(const char *file)
{
	char uri[PLACE_URI_MAX];
	const char *argv[] = {program_path(), "store", "put", uri,
			      "/outside",     "x",     NULL};

	(void)snprintf(uri, sizeof uri, "sqlite:%s", file);
	if (process_run(argv, NULL, PLACE_WRITE_MS) != 0) {
		place_give_up("%s store put %s fails", argv[0], uri);
	}
}

static void connect_file(struct place *p)
{
	struct place_sqlite *s = p->own;

	if (sqlite3_open(s->file, &s->h) != SQLITE_OK ||
	    sqlite3_busy_timeout(s->h, PLACE_WRITE_MS) != SQLITE_OK) {
		place_give_up("%s cannot be opened", s->file);
	}
	sql(p, "PRAGMA synchronous=OFF");
	s->put = statement(p, "INSERT INTO kv(key, value) VALUES(?1, ?2) "
			      "ON CONFLICT DO UPDATE SET value = ?2");
	s->del = statement(p, "DELETE FROM kv WHERE key = ?1");
	s->get =
	    statement(p, "SELECT CAST(value AS BLOB) FROM kv WHERE key = ?1 "
			 "OR key = CAST(?1 AS BLOB)");
}

static void disconnect(struct place *p)
{
	struct place_sqlite *s = p->own;

	(void)sqlite3_finalize(s->put);
	(void)sqlite3_finalize(s->del);
	(void)sqlite3_finalize(s->get);
	(void)sqlite3_close(s->h);
}

static const char *sqlite_missing(void)
{
	return NULL;
}

static void sqlite_start(struct place *p, const char *tag, bool killed)
{
	struct place_sqlite *s = calloc(1, sizeof *s);

	(void)killed;
	if (s == NULL) {
		abort();
	}
	p->own = s;
	(void)snprintf(s->file, sizeof s->file, "%s/%s.db", p->dir, tag);
	(void)snprintf(s->backup, sizeof s->backup, "%s.backup", s->file);
	make_file(s->file);
	connect_file(p);
}

static void sqlite_uri(const struct place *p, const char *prefix,
		       char buf[PLACE_URI_MAX])
{
	const struct place_sqlite *s = p->own;

	(void)snprintf(buf, PLACE_URI_MAX, "sqlite:%s%s%s", s->file,
		       *prefix == '\0' ? "" : "?prefix=", prefix);
}

/* ---- reading and writing --------------------------------------------------*/

static void run_op(struct place *p, const struct place_op *op)
{
	struct place_sqlite *s = p->own;
	sqlite3_stmt *st = op->value == NULL ? s->del : s->put;

	(void)sqlite3_bind_text(st, 1, op->key, -1, SQLITE_STATIC);
	if (op->value != NULL) {
		(void)sqlite3_bind_blob(st, 2, op->value, (int)op->n,
					SQLITE_STATIC);
	}
	if (sqlite3_step(st) != SQLITE_DONE) {
		place_give_up("%s: %s: %s", s->file, op->key,
			      sqlite3_errmsg(s->h));
	}
	(void)sqlite3_reset(st);
}

static void sqlite_write(struct place *p, const struct place_op *ops, size_t n)
{
	sql(p, "BEGIN IMMEDIATE");
	for (size_t i = 0; i < n; i++) {
		run_op(p, &ops[i]);
	}
	sql(p, "COMMIT");
}

static void sqlite_clear(struct place *p, const char *prefix)
{
	char text[256];

	(void)snprintf(text, sizeof text,
		       "DELETE FROM kv WHERE substr(CAST(key AS TEXT), 1, "
		       "length('%s/')) = '%s/'",
		       prefix, prefix);
	sql(p, text);
}

static char *copy(const void *p, size_t n)
{
	char *c = malloc(n + 1);

	if (c == NULL) {
		abort();
	}
	if (n > 0) {
		memcpy(c, p, n);
	}
	c[n] = '\0';
	return c;
}

static char *sqlite_get(struct place *p, const char *key, size_t *n)
{
	struct place_sqlite *s = p->own;
	char *value = NULL;

	(void)sqlite3_bind_text(s->get, 1, key, -1, SQLITE_STATIC);
	if (sqlite3_step(s->get) == SQLITE_ROW) {
		const void *blob = sqlite3_column_blob(s->get, 0);

		*n = (size_t)sqlite3_column_bytes(s->get, 0);
		value = copy(blob, *n);
	}
	(void)sqlite3_reset(s->get);
	return value;
}

/* Of rows (key, value) those below the prefix. */
static void each_row(struct place *p, const char *text, const char *prefix,
		     place_each_fn each, void *ctx)
{
	struct place_sqlite *s = p->own;
	sqlite3_stmt *st = statement(p, text);
	size_t cut = strlen(prefix);
	int rc;

	(void)sqlite3_bind_text(st, 1, prefix, -1, SQLITE_STATIC);
	while ((rc = sqlite3_step(st)) == SQLITE_ROW) {
		const char *key = (const char *)sqlite3_column_text(st, 0);
		bool gone = sqlite3_column_type(st, 1) == SQLITE_NULL;
		const char *value = sqlite3_column_blob(st, 1);

		if (key[cut] == '/') {
			each(ctx, key + cut,
			     gone	     ? NULL
			     : value == NULL ? ""
					     : value,
			     (size_t)sqlite3_column_bytes(st, 1));
		}
	}
	if (rc != SQLITE_DONE) {
		place_give_up("%s: %s", s->file, sqlite3_errmsg(s->h));
	}
	(void)sqlite3_finalize(st);
}

static void sqlite_each(struct place *p, const char *prefix, place_each_fn each,
			void *ctx)
{
	each_row(p,
		 "SELECT CAST(key AS TEXT), CAST(value AS BLOB) FROM kv "
		 "WHERE substr(CAST(key AS TEXT), 1, length(?1)) = ?1",
		 prefix, each, ctx);
}

static void see_one(void *ctx, const char *name, const char *value, size_t n)
{
	(void)name;
	(void)value;
	(void)n;
	*(bool *)ctx = true;
}

static bool sqlite_any(struct place *p, const char *prefix)
{
	bool any = false;

	each_row(p,
		 "SELECT CAST(key AS TEXT), CAST(value AS BLOB) FROM kv "
		 "WHERE substr(CAST(key AS TEXT), 1, length(?1) + 1) = "
		 "?1 || '/' LIMIT 1",
		 prefix, see_one, &any);
	return any;
}

/* ---- the capture ----------------------------------------------------------*/

static void sqlite_capture(struct place *p)
{
	sql(p, "BEGIN IMMEDIATE;"
	       "CREATE TABLE IF NOT EXISTS record(id INTEGER PRIMARY KEY, "
	       "key, value);"
	       "DELETE FROM record;"
	       "CREATE TRIGGER IF NOT EXISTS record_put AFTER INSERT ON kv "
	       "BEGIN INSERT INTO record(key, value) "
	       "VALUES(NEW.key, NEW.value); END;"
	       "CREATE TRIGGER IF NOT EXISTS record_set AFTER UPDATE ON kv "
	       "BEGIN INSERT INTO record(key, value) "
	       "VALUES(NEW.key, NEW.value); END;"
	       "CREATE TRIGGER IF NOT EXISTS record_gone AFTER DELETE ON kv "
	       "BEGIN INSERT INTO record(key) VALUES(OLD.key); END;"
	       "COMMIT");
}

static void sqlite_replay(struct place *p, place_each_fn each, void *ctx)
{
	each_row(p,
		 "SELECT CAST(key AS TEXT), CAST(value AS BLOB) FROM record "
		 "WHERE substr(CAST(key AS TEXT), 1, length(?1)) = ?1 "
		 "ORDER BY id",
		 p->prefix, each, ctx);
}

/* ---- its life -------------------------------------------------------------*/

static void sqlite_freeze(struct place *p)
{
	sql(p, "BEGIN IMMEDIATE");
}

static void sqlite_thaw(struct place *p)
{
	sql(p, "ROLLBACK");
}

static void sqlite_compact(struct place *p)
{
	sql(p, "BEGIN IMMEDIATE; UPDATE kv_meta SET keep = 1;"
	       "INSERT INTO kv VALUES('/elsewhere', '');"
	       "DELETE FROM kv WHERE key = '/elsewhere';"
	       "UPDATE kv_meta SET keep = 1000000; COMMIT");
}

/* A file is replaced as a whole: what belonged to the old one goes first. */
static void replace(struct place *p, const char *by)
{
	struct place_sqlite *s = p->own;
	char name[TEMP_PATH_MAX + 40];

	disconnect(p);
	(void)snprintf(name, sizeof name, "%s-wal", s->file);
	(void)remove(name);
	(void)snprintf(name, sizeof name, "%s-shm", s->file);
	(void)remove(name);
	if (rename(by, s->file) != 0) {
		place_give_up("%s cannot take the place of %s", by, s->file);
	}
	connect_file(p);
}

static void sqlite_wipe(struct place *p)
{
	struct place_sqlite *s = p->own;
	char name[TEMP_PATH_MAX + 40];

	(void)snprintf(name, sizeof name, "%s.new", s->file);
	make_file(name);
	replace(p, name);
}

static void sqlite_backup(struct place *p)
{
	struct place_sqlite *s = p->own;
	sqlite3_backup *b;
	sqlite3 *to;

	(void)remove(s->backup);
	if (sqlite3_open(s->backup, &to) != SQLITE_OK ||
	    (b = sqlite3_backup_init(to, "main", s->h, "main")) == NULL ||
	    sqlite3_backup_step(b, -1) != SQLITE_DONE ||
	    sqlite3_backup_finish(b) != SQLITE_OK ||
	    sqlite3_close(to) != SQLITE_OK) {
		place_give_up("%s: no backup", s->file);
	}
}

static void sqlite_restore(struct place *p)
{
	struct place_sqlite *s = p->own;
	char name[TEMP_PATH_MAX + 40];
	const char *argv[] = {"cp", s->backup, name, NULL};

	(void)snprintf(name, sizeof name, "%s.new", s->file);
	if (process_run(argv, NULL, PLACE_WRITE_MS) != 0) {
		place_give_up("%s cannot be copied", s->backup);
	}
	replace(p, name);
}

const struct place_ops place_sqlite_ops = {
    .name = "sqlite",
    .tells_past = true,
    .missing = sqlite_missing,
    .start = sqlite_start,
    .end = disconnect,
    .uri = sqlite_uri,
    .write = sqlite_write,
    .clear = sqlite_clear,
    .get = sqlite_get,
    .each = sqlite_each,
    .any = sqlite_any,
    .capture = sqlite_capture,
    .replay = sqlite_replay,
    .freeze = sqlite_freeze,
    .thaw = sqlite_thaw,
    .compact = sqlite_compact,
    .wipe = sqlite_wipe,
    .backup = sqlite_backup,
    .restore = sqlite_restore,
};

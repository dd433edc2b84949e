/* schema_history.c: the tables and triggers that version 2 adds. schema.h
 * explains them. */
#include "store/sqlite/schema.h"

/* Copies the current version of a key into kv_past. This must happen before the
 * change, as a REPLACE calls no delete trigger. If the change is then ignored,
 * kv_past has a copy of a current version, which does no harm. */
#define SAVE(row, value)                                                     \
	" INSERT OR ROLLBACK INTO kv_past SELECT revision, key,\n  " value   \
	"\n"                                                                 \
	"  FROM kv_log WHERE key = CAST(" row ".key AS BLOB) AND NOT gone\n" \
	"  ON CONFLICT(revision) DO NOTHING"
#define SAVE_OLD SAVE("OLD", "OLD.value")
#define SAVE_NEW                                                       \
	SAVE("NEW", "(SELECT value FROM kv WHERE CAST(key AS BLOB) = " \
		    "CAST(NEW.key AS BLOB))")

#define NO_SHORTCUT SCHEMA_SHORTCUT "() IS NOT NULL"

/* clang-format off */
const struct schema_object schema_history[SCHEMA_HISTORY_OBJECTS] = {
	{"kv_history",
	 "CREATE TABLE kv_history(id INTEGER PRIMARY KEY CHECK(id = 1), "
	 "keep_ms INTEGER NOT NULL, floor INTEGER NOT NULL, "
	 "clock INTEGER NOT NULL)"},
	{"kv_times",
	 "CREATE TABLE kv_times(first INTEGER PRIMARY KEY, "
	 "ms INTEGER NOT NULL)"},
	{"kv_past",
	 "CREATE TABLE kv_past(revision INTEGER PRIMARY KEY, "
	 "key BLOB NOT NULL, value BLOB)"},
	{"kv_past_keys",
	 "CREATE INDEX kv_past_keys ON kv_past(key)"},
	{"kv_past_gone",
	 "CREATE INDEX kv_past_gone ON kv_past(key) WHERE value IS NULL"},
	{"kv_inserting",
	 "CREATE TRIGGER kv_inserting BEFORE INSERT ON kv\n"
	 " WHEN " NO_SHORTCUT " BEGIN\n"
	 SAVE_NEW ";\n"
	 "END"},
	{"kv_updating",
	 "CREATE TRIGGER kv_updating BEFORE UPDATE OF key, value ON kv BEGIN\n"
	 SAVE_OLD ";\n"
	 "END"},
	{"kv_renaming",
	 "CREATE TRIGGER kv_renaming BEFORE UPDATE OF key ON kv BEGIN\n"
	 SAVE_NEW ";\n"
	 "END"},
	{"kv_deleting",
	 "CREATE TRIGGER kv_deleting BEFORE DELETE ON kv BEGIN\n"
	 SAVE_OLD ";\n"
	 "END"},
	/* 'now' stays the same throughout a statement. One that OR FAIL has
	 * stopped keeps its changes, but SQLite does not update sqlite_sequence
	 * then, and could use a revision twice. */
	{"kv_logged",
	 "CREATE TRIGGER kv_logged AFTER INSERT ON kv_log\n"
	 " WHEN NEW.gone OR " NO_SHORTCUT " AND\n"
	 " (SELECT clock FROM kv_history) >= 0 BEGIN\n"
	 " INSERT OR ROLLBACK INTO kv_past SELECT NEW.revision, NEW.key, NULL\n"
	 "  WHERE NEW.gone;\n"
	 " UPDATE OR ROLLBACK sqlite_sequence SET seq = NEW.revision\n"
	 "  WHERE name = 'kv_log';\n"
	 " UPDATE OR ROLLBACK kv_history SET clock =\n"
	 "  " SCHEMA_NOW "\n"
	 "  WHERE id = 1 AND clock >= 0 AND clock <>\n"
	 "  " SCHEMA_NOW ";\n"
	 "END"},
	/* The first change of a SQL statement. */
	{"kv_clocked",
	 "CREATE TRIGGER kv_clocked AFTER UPDATE OF clock ON kv_history\n"
	 " WHEN NEW.clock > 0 BEGIN\n"
	 " INSERT OR ROLLBACK INTO kv_times VALUES(\n"
	 "  (SELECT max(revision) FROM kv_log),\n"
	 "  " SCHEMA_STAMP ");\n"
	 "END"},
	/* Raises the floor past the writes that are too old, but only by a few
	 * at a time, so that no write takes long. */
	{"kv_timed",
	 "CREATE TRIGGER kv_timed AFTER INSERT ON kv_times\n"
	 " WHEN (SELECT ms FROM kv_times ORDER BY first LIMIT 1 OFFSET 1) <\n"
	 " " SCHEMA_NOW " -\n"
	 " (SELECT keep_ms FROM kv_history) BEGIN\n"
	 " UPDATE OR ROLLBACK kv_history SET floor =\n"
	 "  (SELECT coalesce(min(CASE WHEN ms + keep_ms >=\n"
	 "   " SCHEMA_NOW "\n"
	 "   THEN first END), max(first)) - 1\n"
	 "   FROM (SELECT first, ms FROM kv_times ORDER BY first LIMIT 32));\n"
	 "END"},
	/* Each change that the floor passes makes the version before it
	 * unreachable. */
	{"kv_pruned",
	 "CREATE TRIGGER kv_pruned AFTER UPDATE OF floor ON kv_history BEGIN\n"
	 " DELETE FROM kv_past WHERE revision IN\n"
	 "  (SELECT (SELECT p.revision FROM kv_past p WHERE p.key = c.key\n"
	 "    AND p.revision < c.revision ORDER BY p.revision DESC LIMIT 1)\n"
	 "   FROM (SELECT key, revision FROM kv_past\n"
	 "    WHERE revision > OLD.floor AND revision <= NEW.floor\n"
	 "    UNION ALL SELECT key, revision FROM kv_log\n"
	 "    WHERE revision > OLD.floor AND revision <= NEW.floor) c);\n"
	 " DELETE FROM kv_past WHERE +value IS NULL\n"
	 "  AND revision > OLD.floor AND revision <= NEW.floor;\n"
	 " DELETE FROM kv_times WHERE first <\n"
	 "  (SELECT max(first) FROM kv_times WHERE first <= NEW.floor);\n"
	 "END"},
};
/* clang-format on */

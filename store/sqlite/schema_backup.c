/* schema_backup.c: the tables that make a file a backup (see
 * store/internal/backup.h).
 *
 * Only the attributes need a version of their own. Releases that know versions
 * 1 and 2 ignore the other parts.
 */
#include "store/sqlite/schema.h"

/* clang-format off */

/* A row is valid from the revision `since` until before `until`, which is NULL
 * for the present. A key with the default attributes has none. `kind` is an
 * enum store_kept. Parents belong to a `tree`, the prefix of a route, and their
 * keys are relative to it. They have no revisions of their own, so `until_ms`
 * tells apart what happened between two revisions. In a row of the present, it
 * says when the parent was last found lost (see store_backup.doubts_source). */
static const struct schema_object attrs[] = {
	{"kv_attrs",
	 "CREATE TABLE kv_attrs(key BLOB NOT NULL, since INTEGER NOT NULL, "
	 "until INTEGER, kind INTEGER NOT NULL, attrs BLOB NOT NULL, "
	 "PRIMARY KEY(key, since)) WITHOUT ROWID"},
	{"kv_attrs_ended",
	 "CREATE INDEX kv_attrs_ended ON kv_attrs(until) "
	 "WHERE until IS NOT NULL"},
	{"kv_parents",
	 "CREATE TABLE kv_parents(id INTEGER PRIMARY KEY, tree BLOB NOT NULL, "
	 "key BLOB NOT NULL, since INTEGER NOT NULL, until INTEGER, "
	 "until_ms INTEGER, counter INTEGER NOT NULL, "
	 "directory INTEGER NOT NULL, optional INTEGER NOT NULL, "
	 "attrs BLOB NOT NULL)"},
	{"kv_parents_ended",
	 "CREATE INDEX kv_parents_ended ON kv_parents(until, tree, key)"},
	{"kv_attrs_deleted",
	 "CREATE TRIGGER kv_attrs_deleted AFTER INSERT ON kv_log\n"
	 " WHEN NEW.gone BEGIN\n"
	 " UPDATE OR ROLLBACK kv_attrs SET until = NEW.revision\n"
	 "  WHERE key = NEW.key AND until IS NULL AND since =\n"
	 "  (SELECT max(since) FROM kv_attrs WHERE key = NEW.key);\n"
	 "END"},
};

/* The lease that a key had at its server, for the version of the key with the
 * revision `since`. `until` is the revision of the key's next change, or NULL.
 * `ttl` is as in struct key_lease. */
static const struct schema_object leases[] = {
	{"kv_leases",
	 "CREATE TABLE kv_leases(key BLOB NOT NULL, since INTEGER NOT NULL, "
	 "until INTEGER, lease INTEGER NOT NULL, ttl INTEGER NOT NULL, "
	 "PRIMARY KEY(key, since)) WITHOUT ROWID"},
	{"kv_leases_ended",
	 "CREATE INDEX kv_leases_ended ON kv_leases(until) "
	 "WHERE until IS NOT NULL"},
	{"kv_leases_changed",
	 "CREATE TRIGGER kv_leases_changed AFTER INSERT ON kv_log BEGIN\n"
	 " UPDATE OR ROLLBACK kv_leases SET until = NEW.revision\n"
	 "  WHERE key = NEW.key AND until IS NULL AND since =\n"
	 "  (SELECT max(since) FROM kv_leases WHERE key = NEW.key);\n"
	 "END"},
};

/* This table only has to exist. */
static const struct schema_object accepts[] = {
	{"kv_accepts_attrs", "CREATE TABLE kv_accepts_attrs(unused)"},
};

/* One row for each time that a route has followed its source without a break
 * and with the same settings, from the revision `since` on. */
static const struct schema_object manifests[] = {
	{"kv_backups",
	 "CREATE TABLE kv_backups(id INTEGER PRIMARY KEY, tree BLOB NOT NULL, "
	 "route BLOB NOT NULL, since INTEGER NOT NULL, settings BLOB NOT NULL, "
	 "kept INTEGER NOT NULL, followed_ms INTEGER NOT NULL, "
	 "uncopied INTEGER NOT NULL)"},
	{"kv_backups_trees",
	 "CREATE INDEX kv_backups_trees ON kv_backups(tree, route)"},
};

/* The first write that pruning must keep, if the longest gap does not count. */
#define FIRST_TO_KEEP \
	"(SELECT min(first) FROM kv_times\n" \
	"  WHERE first <= NEW.floor AND ms + NEW.keep_ms +\n" \
	"  (SELECT max(length_ms) FROM kv_gaps) >= " SCHEMA_NOW ")"

/* kv_setbacks has the writes at which the clock was behind `ms`, the time that
 * they got. kv_gaps has those that came more than a minute after the one
 * before. A clock that jumps ahead looks like such a gap, so the longest one
 * does not count towards the age of the history. */
static const struct schema_object jumps[] = {
	{"kv_setbacks",
	 "CREATE TABLE kv_setbacks(first INTEGER PRIMARY KEY, "
	 "ms INTEGER NOT NULL, clock INTEGER NOT NULL)"},
	{"kv_gaps",
	 "CREATE TABLE kv_gaps(first INTEGER PRIMARY KEY, "
	 "length_ms INTEGER NOT NULL)"},
	{"kv_gaps_lengths",
	 "CREATE INDEX kv_gaps_lengths ON kv_gaps(length_ms)"},
	{"kv_timing",
	 "CREATE TRIGGER kv_timing BEFORE INSERT ON kv_times BEGIN\n"
	 " DELETE FROM kv_setbacks WHERE first >= NEW.first\n"
	 "  AND NEW.ms - " SCHEMA_SLACK_MS " > " SCHEMA_NOW ";\n"
	 " INSERT OR ROLLBACK INTO kv_setbacks\n"
	 "  SELECT NEW.first, NEW.ms, " SCHEMA_NOW "\n"
	 "  WHERE NEW.ms - " SCHEMA_SLACK_MS " > " SCHEMA_NOW ";\n"
	 " DELETE FROM kv_gaps WHERE first >= NEW.first;\n"
	 " INSERT OR ROLLBACK INTO kv_gaps SELECT NEW.first, NEW.ms - ms\n"
	 "  FROM (SELECT ms FROM kv_times ORDER BY first DESC LIMIT 1)\n"
	 "  WHERE NEW.ms - ms > 60000;\n"
	 "END"},
	{"kv_pruning",
	 "CREATE TRIGGER kv_pruning BEFORE UPDATE OF floor ON kv_history\n"
	 " WHEN " FIRST_TO_KEEP " IS NOT NULL BEGIN\n"
	 " UPDATE OR ROLLBACK kv_history SET floor = " FIRST_TO_KEEP " - 1\n"
	 "  WHERE floor < " FIRST_TO_KEEP " - 1;\n"
	 " SELECT RAISE(IGNORE);\n"
	 "END"},
	{"kv_jumps_pruned",
	 "CREATE TRIGGER kv_jumps_pruned AFTER UPDATE OF floor ON kv_history\n"
	 " BEGIN\n"
	 " DELETE FROM kv_gaps WHERE first <= NEW.floor + 1;\n"
	 " DELETE FROM kv_setbacks WHERE first <\n"
	 "  (SELECT max(first) FROM kv_times WHERE first <= NEW.floor);\n"
	 "END"},
};
/* clang-format on */

const struct schema_objects schema_parts[SCHEMA_PARTS] = {
    [SCHEMA_HISTORY] = {schema_history, KV_COUNT(schema_history)},
    [SCHEMA_ATTRS] = {attrs, KV_COUNT(attrs)},
    [SCHEMA_ACCEPTS] = {accepts, KV_COUNT(accepts)},
    [SCHEMA_MANIFESTS] = {manifests, KV_COUNT(manifests)},
    [SCHEMA_LEASES] = {leases, KV_COUNT(leases)},
    [SCHEMA_JUMPS] = {jumps, KV_COUNT(jumps)},
};

/* schema.h: the tables of a kv file. An empty file gets them; in other files
 * they are checked.
 *
 *   kv(key, value)            the keys; people may read and write them
 *     | triggers
 *     v
 *   kv_log(revision, key, gone)   the newest change of each key: one row for
 *     |                           every key in kv, one for each deleted key
 *     v                           until it is trimmed
 *   kv_meta(identity, keep, floor, ...)   one row
 *
 * kv has a unique index on the bytes of the key. So 'x' and x'78' are the same
 * key, and the order is bytewise.
 *
 * kv has no rowid, because of REPLACE. It deletes all rows that conflict with
 * the inserted one, and by default without calling the delete trigger. With a
 * rowid, it could delete another key that way. Here it can only delete a row
 * with the same key, and the insert trigger then writes the correct log.
 *
 * The revisions are those of kv_log. With AUTOINCREMENT they are never used
 * again. The row of a deleted key (gone = 1) is removed after `keep` more
 * changes. `floor` is the latest revision that was removed in this way. A watch
 * can only resume after that one.
 *
 * That is version 1. Version 2 adds the history:
 *
 *   kv_past(revision, key, value)   each version that was replaced or deleted,
 *                                   and each delete, whose value is NULL
 *   kv_times(first, ms)             one row for each write: the revisions from
 *                                   `first` on arrived at `ms`
 *   kv_history(keep_ms, floor, clock)   one row; `floor` is the oldest
 *                                   revision that can be read
 *
 * At revision R, a key is what its last row up to R in kv_log or kv_past says.
 * So a new key needs no row in kv_past, and a first copy stays fast.
 *
 * `ms` never goes down. `clock` is what the clock really said at the last SQL
 * statement, which tells it from the next one. In a transaction of kvmirror it
 * is -1, so that the triggers add no other row to kv_times, and afterwards 0.
 *
 * Version 3 has attributes, with or without a history. schema_backup.c explains
 * them, and the parts that any version may have.
 */
#ifndef KV_SQLITE_SCHEMA_H
#define KV_SQLITE_SCHEMA_H

#include <sqlite3.h>

#include "store/base/status.h"

#define SCHEMA_VERSION 1
#define SCHEMA_VERSION_HISTORY 2
#define SCHEMA_VERSION_ATTRS 3
#define SCHEMA_KEEP 1000000 /* default of option `log` */

/* SQL for the wall time, and for `ms` of a new row in kv_times. */
#define SCHEMA_NOW \
	"CAST((julianday('now') - 2440587.5) * 86400000 + 0.5 AS INT)"
#define SCHEMA_STAMP                                                    \
	"max((SELECT ms FROM kv_times ORDER BY first DESC LIMIT 1),\n " \
	" " SCHEMA_NOW ")"

/* When kvmirror inserts a new key, the triggers of the history have nothing to
 * do, but to find that out from the tables would slow a first copy by a sixth.
 * So its connection replaces this function by one that returns NULL during such
 * an insert. It has to be one that every other program has, too. */
#define SCHEMA_SHORTCUT "sqlite_source_id"

struct schema_object {
	const char *name;
	const char *sql;
};
#define SCHEMA_HISTORY_OBJECTS 13
extern const struct schema_object schema_history[SCHEMA_HISTORY_OBJECTS];

/* The optional parts of a file. */
enum schema_part {
	SCHEMA_HISTORY,
	SCHEMA_ATTRS,
	SCHEMA_ACCEPTS, /* it may get SCHEMA_ATTRS without being asked */
	SCHEMA_MANIFESTS,
	SCHEMA_LEASES,
	SCHEMA_JUMPS, /* of the clock; only with SCHEMA_HISTORY */
	SCHEMA_PARTS
};

/* A file has the part if it has the last of its objects. */
struct schema_objects {
	const struct schema_object *all;
	size_t n;
};
extern const struct schema_objects schema_parts[SCHEMA_PARTS];

/* A clock that goes back by no more than this has not jumped. */
#define SCHEMA_SLACK_MS "5000"

/* Adds a part other than the history, in a write transaction that the caller
 * has started. Returns SQLite's code. */
int schema_add(sqlite3 *h, enum schema_part part) KV_MUSTCHECK;

/* 1: the file has no table, index, trigger or view. 0: it has some. -1: an
 * error, see sqlite3_errcode(). */
int schema_is_empty(sqlite3 *h) KV_MUSTCHECK;

/* Creates everything, in a write transaction that the caller has started.
 * Returns SQLite's code. */
int schema_make(sqlite3 *h, uint64_t keep) KV_MUSTCHECK;

/* Sets how long the file keeps its history, in a write transaction that the
 * caller has started. `has`: it has one now. A new one begins at the revision
 * `newest`. 0 ms removes it. Returns SQLite's code. */
int schema_set_history(sqlite3 *h, bool has, uint64_t keep_ms,
		       uint64_t newest) KV_MUSTCHECK;

/* Checks that the file has all tables, indexes and triggers, unchanged.
 * KV_BAD_ARGUMENT: this is the file of another program. KV_BROKEN: something is
 * missing or was changed. KV_NOT_REACHABLE, without a text: the file could not
 * be read; *rc is SQLite's code. `has` says which parts the file has. */
int schema_check(sqlite3 *h, bool has[SCHEMA_PARTS], int *rc,
		 struct kv_err *err) KV_MUSTCHECK;

/* Has the file a trigger beyond those that every file has: one of a part, or a
 * user's? Returns SQLite's code. */
int schema_find_other_triggers(sqlite3 *h, bool *found) KV_MUSTCHECK;

#endif /* KV_SQLITE_SCHEMA_H */

/* schema.c: the tables, and the steps that update older files.
 *
 *   user_version 0 --step--> 1 --step--> 2 ...   all in one transaction
 *
 * A new file takes all steps, too, so that every file is made in the same way.
 * A step is never changed after its release: another one is added. What SQL
 * cannot convert, upgrade/ does after the last step.
 *
 *   route      a route's name and fingerprint; name NULL: to be removed
 *   progress   its checkpoint, and the counts of its rows in other tables
 *   ledger     a row for each key, without a rowid (a second copy of the key)
 *   newest     the few newest ledger rows (see newest.c)
 *   intent     a row for each batch under way, with its keys
 *   lease      the session that holds a route's leased copies
 *   conflict, quarantine, foreign_key, held, deleted   the lists
 *   held_before   `held` as it was when the reconcile under way began
 *   orders     what a person has asked of a route, by its name
 *   cut        which store of a route is primary, by its name (see cut.c)
 *   stamp      how far the file has followed a route's journal, by its name
 *   stray      servers that are not the store of their URI
 *   live       what a running agent last saved for `status`
 *   verify     how far a comparison of both stores is, and what the last one
 *              found; difference: the keys that it names
 */
#include "state/upgrade/upgrade.h"

static const char *const schema_steps[SCHEMA_VERSION] = {
    "CREATE TABLE route(id INTEGER PRIMARY KEY, name TEXT UNIQUE,"
    " stores TEXT NOT NULL, filters TEXT NOT NULL, sum INTEGER NOT NULL);"
    "CREATE TABLE progress(route INTEGER PRIMARY KEY,"
    " saved INTEGER NOT NULL DEFAULT 0,"
    " position INTEGER NOT NULL DEFAULT 0,"
    " complete INTEGER NOT NULL DEFAULT 0,"
    " source_identity TEXT NOT NULL DEFAULT '',"
    " target_identity TEXT NOT NULL DEFAULT '',"
    " source_index INTEGER NOT NULL DEFAULT 0,"
    " target_index INTEGER NOT NULL DEFAULT 0,"
    " counters TEXT NOT NULL DEFAULT '',"
    " sum INTEGER NOT NULL DEFAULT 0,"
    " owned INTEGER NOT NULL DEFAULT 0,"
    " gone INTEGER NOT NULL DEFAULT 0,"
    " yielded INTEGER NOT NULL DEFAULT 0,"
    " stale INTEGER NOT NULL DEFAULT 0,"
    " quarantine INTEGER NOT NULL DEFAULT 0,"
    " foreign_keys INTEGER NOT NULL DEFAULT 0,"
    " journal INTEGER NOT NULL DEFAULT 0,"
    " tally_sum INTEGER NOT NULL);"
    "CREATE TABLE ledger(route INTEGER NOT NULL, key BLOB NOT NULL,"
    " kind INTEGER NOT NULL, source_index INTEGER NOT NULL,"
    " version_a INTEGER NOT NULL, version_b INTEGER NOT NULL,"
    " hash BLOB NOT NULL, sum INTEGER NOT NULL,"
    " PRIMARY KEY(route, key)) WITHOUT ROWID;"
    "CREATE INDEX ledger_gone ON ledger(route, source_index)"
    " WHERE kind = 2;"
    "CREATE TABLE newest(route INTEGER PRIMARY KEY, low INTEGER NOT NULL,"
    " rows BLOB NOT NULL);"
    "CREATE TABLE intent(id INTEGER PRIMARY KEY, route INTEGER NOT NULL,"
    " wall_ms INTEGER NOT NULL, n INTEGER NOT NULL, sum INTEGER NOT NULL,"
    " rows BLOB NOT NULL);"
    "CREATE TABLE conflict(route INTEGER NOT NULL, seq INTEGER NOT NULL,"
    " key BLOB NOT NULL, wall_ms INTEGER NOT NULL, source_hash BLOB,"
    " target_hash BLOB, source_index INTEGER NOT NULL,"
    " decision TEXT NOT NULL, PRIMARY KEY(route, seq)) WITHOUT ROWID;"
    "CREATE TABLE quarantine(route INTEGER NOT NULL, key BLOB NOT NULL,"
    " reason TEXT NOT NULL, source_index INTEGER NOT NULL,"
    " wall_ms INTEGER NOT NULL, stale INTEGER NOT NULL,"
    " PRIMARY KEY(route, key)) WITHOUT ROWID;"
    "CREATE TABLE foreign_key(route INTEGER NOT NULL, key BLOB NOT NULL,"
    " PRIMARY KEY(route, key)) WITHOUT ROWID;"
    "CREATE TABLE live(route INTEGER PRIMARY KEY, phase TEXT NOT NULL,"
    " seen INTEGER NOT NULL, applied INTEGER NOT NULL,"
    " held TEXT NOT NULL, error TEXT NOT NULL,"
    " wall_ms INTEGER NOT NULL);",

    /* The period of the fuse survives a restart; `status` shows the lag. */
    "ALTER TABLE progress ADD COLUMN"
    " fuse_since_ms INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE progress ADD COLUMN"
    " fuse_deletes INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE live ADD COLUMN lag_ms INTEGER NOT NULL DEFAULT 0;",

    /* The earlier periods of the fuse. The flags of intents have further bits,
     * which a version with schema 2 would misread. */
    "ALTER TABLE progress ADD COLUMN fuse_older BLOB NOT NULL DEFAULT x'';",

    /* Leased keys, and the lease that they belong to. The flags of intents have
     * another bit, which a version with schema 3 would ignore. */
    "ALTER TABLE ledger ADD COLUMN leased INTEGER NOT NULL DEFAULT 0;"
    "CREATE INDEX ledger_leased ON ledger(route) WHERE leased = 1;"
    "CREATE TABLE lease(route INTEGER PRIMARY KEY, name TEXT NOT NULL,"
    " ttl_ms INTEGER NOT NULL, sum INTEGER NOT NULL);",

    /* Deletes that wait for a person. */
    "ALTER TABLE progress ADD COLUMN held INTEGER NOT NULL DEFAULT 0;"
    "CREATE TABLE held(route INTEGER NOT NULL, key BLOB NOT NULL,"
    " source_index INTEGER NOT NULL, wall_ms INTEGER NOT NULL,"
    " is_foreign INTEGER NOT NULL, PRIMARY KEY(route, key)) WITHOUT ROWID;",

    /* Why keys were deleted at the target. */
    "CREATE TABLE deleted(route INTEGER NOT NULL, seq INTEGER NOT NULL,"
    " key BLOB NOT NULL, wall_ms INTEGER NOT NULL,"
    " source_index INTEGER NOT NULL, why TEXT NOT NULL,"
    " PRIMARY KEY(route, seq)) WITHOUT ROWID;",

    /* Orders of a person: a pause, a reconcile, the release of deletes that
     * wait. The class of a quarantined key's reason. */
    "CREATE TABLE orders(name TEXT PRIMARY KEY, paused_ms INTEGER NOT NULL,"
    " until_ms INTEGER NOT NULL, reconcile_ms INTEGER NOT NULL,"
    " release_ms INTEGER NOT NULL, sum INTEGER NOT NULL) WITHOUT ROWID;"
    "ALTER TABLE progress ADD COLUMN hold INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE held ADD COLUMN released INTEGER NOT NULL DEFAULT 0;"
    "CREATE INDEX held_released ON held(route, key) WHERE released = 1;"
    "CREATE TABLE held_before(route INTEGER NOT NULL, key BLOB NOT NULL,"
    " released INTEGER NOT NULL, PRIMARY KEY(route, key)) WITHOUT ROWID;"
    "ALTER TABLE quarantine ADD COLUMN class INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE progress ADD COLUMN too_large INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE progress ADD COLUMN bad_name INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE progress ADD COLUMN unreadable INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE progress ADD COLUMN denied INTEGER NOT NULL DEFAULT 0;",

    /* Routes that were cut over, and keys that a cutover leaves alone. */
    "CREATE TABLE cut(name TEXT PRIMARY KEY, discard TEXT NOT NULL,"
    " cut_ms INTEGER NOT NULL, finished_ms INTEGER NOT NULL,"
    " source_index INTEGER NOT NULL, sum INTEGER NOT NULL) WITHOUT ROWID;"
    "ALTER TABLE progress ADD COLUMN left_alone INTEGER NOT NULL DEFAULT 0;"

    /* Comparisons of both stores while a route follows. */
    "ALTER TABLE orders ADD COLUMN verify_ms INTEGER NOT NULL DEFAULT 0;"
    "CREATE TABLE verify(route INTEGER PRIMARY KEY,"
    " began_ms INTEGER NOT NULL, place BLOB NOT NULL, keys INTEGER NOT NULL,"
    " tried_ms INTEGER NOT NULL, ended_ms INTEGER NOT NULL,"
    " ended_keys INTEGER NOT NULL, missing INTEGER NOT NULL,"
    " extra INTEGER NOT NULL, changed INTEGER NOT NULL);"
    "CREATE TABLE difference(route INTEGER NOT NULL, key BLOB NOT NULL,"
    " kind INTEGER NOT NULL, wall_ms INTEGER NOT NULL,"
    " PRIMARY KEY(route, key)) WITHOUT ROWID;",

    /* Which store is primary: a row of `cut` mirrors the mark in the stores. */
    "ALTER TABLE cut ADD COLUMN generation INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE cut ADD COLUMN back INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE cut ADD COLUMN waiting INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE cut ADD COLUMN stores TEXT NOT NULL DEFAULT '';",

    /* With `ha`, the file is a cache of a journal in the target. */
    "CREATE TABLE stamp(name TEXT PRIMARY KEY, journal INTEGER NOT NULL,"
    " term INTEGER NOT NULL, seq INTEGER NOT NULL, exact INTEGER NOT NULL,"
    " led INTEGER NOT NULL, sum INTEGER NOT NULL) WITHOUT ROWID;",

    /* No table changes, but older versions must refuse the file. They would
     * misread new kinds of rows in `cut`, and let a route in doubt write. */
    "",

    /* Which pause or resume came later, and what a journal does not know. */
    "ALTER TABLE orders ADD COLUMN serial INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE stamp ADD COLUMN unshared INTEGER NOT NULL DEFAULT 0;"

    /* A standby has open intents for each of its routes. */
    "CREATE INDEX intent_route ON intent(route);"

    /* Servers that are not the store of their URI. */
    "CREATE TABLE stray(server TEXT PRIMARY KEY) WITHOUT ROWID;",

    /* Codes for what older versions knew only by how a text begins: enum
       state_cause, and the side of an error. */
    "ALTER TABLE quarantine ADD COLUMN cause INTEGER NOT NULL DEFAULT 0;"
    "UPDATE quarantine SET cause = CASE"
    " WHEN reason GLOB 'the source does not let it be read*' THEN 1"
    " WHEN reason GLOB 'the target does not let it be read*' THEN 2"
    " WHEN reason GLOB 'no room at the target*' THEN 3"
    " WHEN reason GLOB 'no right to write it at the target*' THEN 4"
    " WHEN reason GLOB 'the target''s value cannot be saved*' THEN 5"
    " ELSE 0 END;"
    "ALTER TABLE live ADD COLUMN side INTEGER NOT NULL DEFAULT 0;"
    "UPDATE live SET side = CASE WHEN error GLOB 'source: *' THEN 1"
    " WHEN error GLOB 'target: *' THEN 2 ELSE 0 END;",

    /* Each column means one thing. No checksum is -1, so a row of `progress`
       counts as damaged until upgrade_file() has found the old one intact. */
    "ALTER TABLE progress RENAME TO progress_13;"
    "CREATE TABLE progress(route INTEGER PRIMARY KEY,"
    " source_identity TEXT NOT NULL DEFAULT '',"
    " target_identity TEXT NOT NULL DEFAULT '',"
    " checkpoint TEXT NOT NULL DEFAULT '', sum INTEGER NOT NULL DEFAULT -1,"
    " owned INTEGER, gone INTEGER, yielded INTEGER, stale INTEGER,"
    " left_alone INTEGER, overridden INTEGER, claims INTEGER, revived INTEGER,"
    " quarantine INTEGER, foreign_keys INTEGER, last_conflict INTEGER,"
    " held INTEGER, hold INTEGER, too_large INTEGER, bad_name INTEGER,"
    " unreadable INTEGER, denied INTEGER, acls INTEGER, parents INTEGER,"
    " leases INTEGER, tally_sum INTEGER NOT NULL DEFAULT -1);"
    "INSERT INTO progress(route) SELECT route FROM progress_13;"
    "ALTER TABLE route ADD COLUMN former_filters TEXT NOT NULL DEFAULT '';"
    "ALTER TABLE ledger ADD COLUMN revived_index INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE ledger ADD COLUMN acl BLOB NOT NULL DEFAULT x'';"
    "ALTER TABLE ledger ADD COLUMN lease INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE ledger ADD COLUMN lease_ttl INTEGER NOT NULL DEFAULT 0;"
    "CREATE INDEX ledger_leases ON ledger(route, lease, lease_ttl)"
    " WHERE lease <> 0;"
    "ALTER TABLE deleted ADD COLUMN kind INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE deleted ADD COLUMN version_a INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE deleted ADD COLUMN version_b INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE deleted ADD COLUMN hash BLOB NOT NULL DEFAULT x'';"
    "ALTER TABLE cut ADD COLUMN former_of TEXT NOT NULL DEFAULT '';"
    "ALTER TABLE verify ADD COLUMN outdated INTEGER NOT NULL DEFAULT 0;"
    "UPDATE verify SET outdated = ended_ms <> 0 AND tried_ms <> ended_ms;"
    "ALTER TABLE verify DROP COLUMN tried_ms;"
    "ALTER TABLE verify ADD COLUMN newer INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE verify ADD COLUMN repaired_ms INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE verify ADD COLUMN repaired_keys INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE verify ADD COLUMN repairs INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE live ADD COLUMN left_out INTEGER NOT NULL DEFAULT 0;"
    "ALTER TABLE live ADD COLUMN left_out_text TEXT NOT NULL DEFAULT '';",
};

int schema_version(struct state *st, int64_t *version, struct kv_err *err)
{
	int status = sql_number(st, "PRAGMA user_version", version, err);

	if (status != KV_OK) {
		return status;
	}
	if (*version < 0) {
		return sql_broken(st, "it has no schema version", err);
	}
	if (*version > SCHEMA_VERSION) {
		return kv_fail(err, KV_BROKEN,
			       "state file %s was written by a newer kvmirror "
			       "(schema %lld, this one knows %d); use that one",
			       st->path, (long long)*version, SCHEMA_VERSION);
	}
	return KV_OK;
}

static int take_steps(struct state *st, int64_t from, struct kv_err *err)
{
	char text[96];
	int status = KV_OK;

	for (int64_t v = from; status == KV_OK && v < SCHEMA_VERSION; v++) {
		status = sql_exec(st, schema_steps[v], err);
	}
	if (status == KV_OK && from <= 13) {
		status = upgrade_file(st, err);
	}
	if (status != KV_OK) {
		return status;
	}
	(void)sqlite3_snprintf(
	    sizeof text, text,
	    "PRAGMA application_id = %d; PRAGMA user_version = %d",
	    SCHEMA_APPLICATION_ID, SCHEMA_VERSION);
	return sql_exec(st, text, err);
}

int schema_migrate(struct state *st, struct kv_err *err)
{
	int64_t version;
	int status = schema_version(st, &version, err);

	if (status != KV_OK || version == SCHEMA_VERSION) {
		return status;
	}
	status = tx_begin(st, SQL_BEGIN_WRITE, err);
	if (status != KV_OK) {
		return status;
	}
	return tx_end(st, take_steps(st, version, err), err);
}

int state_schema_check(struct state *st, struct kv_err *err)
{
	int64_t version;
	int64_t id = 0;
	int status = sql_number(st, "PRAGMA application_id", &id, err);

	if (status == KV_OK && id != SCHEMA_APPLICATION_ID) {
		status = sql_broken(st, "it is not a kvmirror state file", err);
	}
	if (status == KV_OK) {
		status = schema_version(st, &version, err);
	}
	if (status == KV_OK && version == 0) {
		status = sql_broken(st, "it has no schema version", err);
	}
	return status;
}

/* kvfile_lock.c: locks. A held lock is a row in the table kv_hold, with its
 * holder, its token and the time when it ends. The key that the lock is named
 * after is not touched, except with at_key.
 *
 *   lock    if there is no row, or its time is over, writes a row with a larger
 *           token. To seize the lock, writes it in any case
 *   renew   if the row has our token and its time is not over, moves the time
 *   unlock  deletes the row with our token
 *
 * The row with an empty key keeps the last token. A token is at least the wall
 * time in milliseconds. So tokens also grow if the file is replaced by an older
 * copy.
 *
 * The times are wall times. All programs that use the locks of a file must have
 * the same clock, so they must run on one machine. If the clock is set back,
 * locks last longer. If it is set forward, they end early; writes that name the
 * token are then refused.
 *
 * The value of a lock with at_key is recorded in the table kv_lock: its key,
 * its revision as the token, and the time 0. The next holder removes the value,
 * whether or not it uses at_key. As there is no server that notices a dead
 * holder, readers and writers also remove it once its row in kv_hold is over.
 */
#include "store/sqlite/kvfile.h"

#include <errno.h>
#include <unistd.h>

#include "store/sqlite/kvfile_sql.h"

/* The table is created with the first lock. */
#define TABLE                                                     \
	"CREATE TABLE IF NOT EXISTS kv_hold("                     \
	"key BLOB NOT NULL PRIMARY KEY, token INTEGER NOT NULL, " \
	"until_ms INTEGER NOT NULL, holder BLOB NOT NULL) WITHOUT ROWID"

#define VALUES_TABLE                          \
	"CREATE TABLE IF NOT EXISTS kv_lock(" \
	"key BLOB NOT NULL PRIMARY KEY, "     \
	"token INTEGER NOT NULL, until_ms INTEGER NOT NULL) WITHOUT ROWID"
/* The rows of kv_lock that at_key has made, and whose lock is over at ?2. */
#define ORPHANS                                                           \
	"FROM kv_lock AS o WHERE o.until_ms = 0 AND NOT EXISTS(SELECT 1 " \
	"FROM kv_hold h WHERE h.key = o.key AND h.until_ms > ?2)"

/* Runs a statement with up to three parameters: a key and two numbers. *out is
 * the first column of the first row, or 0. *rows is 1 if there is a row, or the
 * number of changed rows. Returns SQLite's code. */
static int run_sql(struct kvfile *f, const char *sql, struct slice key,
		   int64_t a, int64_t b, int64_t *out, int *rows)
{
	struct query q = query_open(f, sql);

	*rows = 0;
	*out = 0;
	query_bind_bytes(&q, 1, key);
	query_bind_uint(&q, 2, (uint64_t)a);
	query_bind_uint(&q, 3, (uint64_t)b);
	if (query_step(&q)) {
		*out = (int64_t)query_uint(&q, 0);
		*rows = 1;
	} else if (q.rc == SQLITE_OK && sqlite3_column_count(q.s) == 0) {
		*rows = sqlite3_changes(f->h);
	}
	return query_close(&q);
}

static int fail_locking(struct kvfile *f, int rc, struct kv_err *err)
{
	return kvfile_fail(f, rc, "locking", err);
}

/* Sets err to `status`: the lock is not held any more. */
static int is_over(const struct kvfile_lock_row *lock, int status,
		   struct kv_err *err)
{
	char key[SLICE_PRINT_MAX];

	return kv_fail_tagged(err, status, KV_TAG_NAMES_KEY,
			      "lock %s: it is not held any more",
			      slice_print(lock->key, key, sizeof key));
}

/* Ends the transaction. Commits it only if rv is KV_OK. */
static int end_transaction(struct kvfile *f, int rv, struct kv_err *err)
{
	if (rv == KV_OK) {
		return kvfile_commit(f, err);
	}
	kvfile_end(f);
	return rv;
}

static int has_table(struct kvfile *f, const char *name, bool *out)
{
	int64_t ignored;
	int rows;
	int rc = run_sql(
	    f, "SELECT 1 FROM sqlite_schema WHERE name = CAST(?1 AS TEXT)",
	    slice_str(name), 0, 0, &ignored, &rows);

	*out = rows > 0;
	return rc;
}

/* ---- is it held? --------------------------------------------------------- */

/* KV_CANNOT_LOCK: another holder has the lock, until hold->until_ms. */
static int check_row(struct kvfile *f, struct kvfile_lock_row *lock,
		     struct kv_err *err)
{
	struct query q = query_open(
	    f, "SELECT until_ms, holder FROM kv_hold WHERE key = ?1");
	int rv = KV_OK;
	int rc;

	query_bind_bytes(&q, 1, lock->key);
	if (query_step(&q)) {
		lock->until_ms = query_uint(&q, 0);
		if (lock->until_ms > lock->now_ms) {
			lock->holder =
			    slice_dup(lock->arena, stmt_column(q.s, 1));
			rv = KV_CANNOT_LOCK;
		}
	}
	rc = query_close(&q);
	return rc == SQLITE_OK ? rv : fail_locking(f, rc, err);
}

static int check_free(struct kvfile *f, struct kvfile_lock_row *lock,
		      struct kv_err *err)
{
	bool there;
	int rc = has_table(f, "kv_hold", &there);

	if (lock->seize) {
		return KV_OK;
	}
	if (rc != SQLITE_OK) {
		return fail_locking(f, rc, err);
	}
	return there ? check_row(f, lock, err) : KV_OK;
}

int kvfile_has_lock(struct kvfile *f, const struct kvfile_lock_row *lock,
		    struct kv_err *err)
{
	int64_t until = 0;
	bool there = false;
	int rows = 0;
	int rc = has_table(f, "kv_hold", &there);

	if (rc == SQLITE_OK && there) {
		rc = run_sql(f,
			     "SELECT until_ms FROM kv_hold "
			     "WHERE key = ?1 AND token = ?2",
			     lock->key, (int64_t)lock->token, 0, &until, &rows);
	}
	if (rc != SQLITE_OK) {
		return fail_locking(f, rc, err);
	}
	return rows > 0 && (uint64_t)until > lock->now_ms
		   ? KV_OK
		   : is_over(lock, KV_CANNOT_LOCK, err);
}

/* If the file was deleted, the lock is lost: whoever wants it next creates
 * another file and gets it. */
int kvfile_check(struct kvfile *f, const struct kvfile_lock_row *lock,
		 struct kv_err *err)
{
	struct kvfile_head head;
	int rv = kvfile_begin(f, KVFILE_READ_ONLY, &head, err);

	if (rv == KV_OK) {
		rv = kvfile_has_lock(f, lock, err);
		kvfile_end(f);
	} else if (access(f->path, F_OK) != 0 && errno == ENOENT) {
		rv = is_over(lock, KV_CANNOT_LOCK, err);
	}
	return rv;
}

/* ---- locking ------------------------------------------------------------- */

/* Undoes put_value(): removes the row of kv_lock, and the key, unless somebody
 * has written another value there. */
static int clear_value(struct kvfile *f, struct slice key)
{
	static const char *const sql[] = {
	    "DELETE FROM kv AS k WHERE " KVFILE_BYTES " = ?1 AND EXISTS("
	    "SELECT 1 FROM kv_lock o JOIN kv_log l ON l.key = o.key "
	    "AND l.revision = o.token WHERE o.key = ?1)",
	    "DELETE FROM kv_lock WHERE key = ?1"};
	int64_t ignored;
	bool there;
	int rows;
	int rc = has_table(f, "kv_lock", &there);

	for (size_t i = 0; i < KV_COUNT(sql) && there && rc == SQLITE_OK; i++) {
		rc = run_sql(f, sql[i], key, 0, 0, &ignored, &rows);
	}
	return rc;
}

/* For at_key: creates the key. KV_KEY_EXISTS, without a text: it exists. */
static int put_value(struct kvfile *f, const struct kvfile_lock_row *lock,
		     struct kv_err *err)
{
	struct store_op op = {.kind = STORE_OP_PUT, .value = lock->value};
	int64_t ignored;
	int rows;
	int rc = run_sql(f, "SELECT 1 FROM kv k WHERE " KVFILE_BYTES " = ?1",
			 lock->key, 0, 0, &ignored, &rows);

	if (rows > 0) {
		return KV_KEY_EXISTS;
	}
	if (rc == SQLITE_OK) {
		rc = run_sql(f, VALUES_TABLE, lock->key, 0, 0, &ignored, &rows);
	}
	if (rc == SQLITE_OK) {
		rc = kvfile_do(f, &op, lock->key);
	}
	if (rc == SQLITE_OK) {
		rc = run_sql(f, "INSERT INTO kv_lock VALUES(?1, ?2, 0)",
			     lock->key, (int64_t)op.index, 0, &ignored, &rows);
	}
	return rc == SQLITE_OK ? KV_OK : fail_locking(f, rc, err);
}

static int put_row(struct kvfile *f, struct slice key, uint64_t token,
		   uint64_t until_ms, struct slice holder)
{
	struct query q =
	    query_open(f, "INSERT OR REPLACE INTO kv_hold(key, token, "
			  "until_ms, holder) VALUES(?1, ?2, ?3, ?4)");

	query_bind_bytes(&q, 1, key);
	query_bind_uint(&q, 2, token);
	query_bind_uint(&q, 3, until_ms);
	query_bind_bytes(&q, 4, holder);
	return query_finish(&q);
}

static int take_lock(struct kvfile *f, struct kvfile_lock_row *lock,
		     uint64_t index)
{
	const struct slice none = slice_of(NULL, 0);
	int64_t last, ignored;
	int rows;
	int rc = run_sql(f, TABLE, none, 0, 0, &ignored, &rows);

	if (rc == SQLITE_OK) {
		rc = run_sql(f, "SELECT token FROM kv_hold WHERE key = ?1",
			     none, 0, 0, &last, &rows);
	}
	if (rc == SQLITE_OK) {
		lock->token =
		    KV_MAX(KV_MAX((uint64_t)last, index) + 1, lock->now_ms);
		rc = put_row(f, none, lock->token, 0, none);
	}
	if (rc == SQLITE_OK) {
		rc = put_row(f, lock->key, lock->token,
			     lock->now_ms + lock->ttl_ms, lock->value);
	}
	return rc == SQLITE_OK ? clear_value(f, lock->key) : rc;
}

/* First checks in a read transaction whether the lock is free. Otherwise
 * programs that wait for a lock would block all writes again and again. */
int kvfile_lock(struct kvfile *f, struct kvfile_lock_row *lock,
		struct kv_err *err)
{
	struct kvfile_head head;
	int rv = kvfile_begin(f, KVFILE_READ, &head, err);
	int rc;

	if (rv == KV_OK) {
		rv = check_free(f, lock, err);
		kvfile_end(f);
	}
	if (rv == KV_OK) {
		rv = kvfile_begin(f, KVFILE_WRITE, &head, err);
	}
	if (rv != KV_OK) {
		return rv;
	}
	rv = check_free(f, lock, err);
	if (rv == KV_OK) {
		rc = take_lock(f, lock, head.index);
		rv = rc == SQLITE_OK ? KV_OK : fail_locking(f, rc, err);
	}
	if (rv == KV_OK && lock->at_key) {
		rv = put_value(f, lock, err);
	}
	return end_transaction(f, rv, err);
}

int kvfile_renew(struct kvfile *f, const struct kvfile_lock_row *lock,
		 struct kv_err *err)
{
	struct kvfile_head head;
	int64_t ignored;
	int rows;
	int rv = kvfile_begin(f, KVFILE_WRITE, &head, err);
	int rc;

	if (rv != KV_OK) {
		return rv;
	}
	rv = kvfile_has_lock(f, lock, err);
	if (rv == KV_OK) {
		rc = run_sql(f,
			     "UPDATE kv_hold SET until_ms = ?3 "
			     "WHERE key = ?1 AND token = ?2",
			     lock->key, (int64_t)lock->token,
			     (int64_t)(lock->now_ms + lock->ttl_ms), &ignored,
			     &rows);
		rv = rc == SQLITE_OK ? KV_OK : fail_locking(f, rc, err);
	}
	return end_transaction(f, rv, err);
}

int kvfile_unlock(struct kvfile *f, const struct kvfile_lock_row *lock,
		  struct kv_err *err)
{
	struct kvfile_head head;
	int64_t ignored;
	bool there;
	int rows = 0;
	int rv = kvfile_begin(f, KVFILE_WRITE, &head, err);
	int rc;

	if (rv != KV_OK) {
		return rv;
	}
	rc = has_table(f, "kv_hold", &there);
	if (rc == SQLITE_OK && there) {
		rc = run_sql(
		    f, "DELETE FROM kv_hold WHERE key = ?1 AND token = ?2",
		    lock->key, (int64_t)lock->token, 0, &ignored, &rows);
	}
	if (rc == SQLITE_OK && rows > 0) {
		rc = clear_value(f, lock->key);
	}
	if (rc != SQLITE_OK) {
		rv = fail_locking(f, rc, err);
	} else if (rows == 0) {
		rv = is_over(lock, KV_KEY_NOT_FOUND, err);
	}
	return end_transaction(f, rv, err);
}

/* ---- values that have outlived their lock -------------------------------- */

/* Looks at the cached schema first, so other files pay next to nothing. */
static bool has_orphans(struct kvfile *f)
{
	int64_t ignored;
	int rows = 0;

	return sqlite3_table_column_metadata(f->h, "main", "kv_lock", NULL,
					     NULL, NULL, NULL, NULL,
					     NULL) == SQLITE_OK &&
	       run_sql(f, "SELECT 1 " ORPHANS, slice_of(NULL, 0),
		       (int64_t)f->now_ms, 0, &ignored, &rows) == SQLITE_OK &&
	       rows > 0;
}

void kvfile_sweep(struct kvfile *f)
{
	static const char *const sql[] = {
	    "DELETE FROM kv AS k WHERE " KVFILE_BYTES " IN (SELECT key FROM "
	    "kv_log WHERE (key, revision) IN (SELECT key, token " ORPHANS "))",
	    "DELETE " ORPHANS};
	struct kvfile_head head;
	struct kv_err err = {0};
	int64_t ignored;
	int rows, rc = SQLITE_OK;

	if (!has_orphans(f) ||
	    kvfile_begin(f, KVFILE_WRITE, &head, &err) != KV_OK) {
		return;
	}
	for (size_t i = 0; i < KV_COUNT(sql) && rc == SQLITE_OK; i++) {
		rc = run_sql(f, sql[i], slice_of(NULL, 0), (int64_t)f->now_ms,
			     0, &ignored, &rows);
	}
	if (end_transaction(f, rc == SQLITE_OK ? KV_OK : KV_BROKEN, &err) ==
	    KV_OK) {
		f->swept = true;
	}
}

int kvfile_begin_swept(struct kvfile *f, enum kvfile_mode mode,
		       struct kvfile_head *head, struct kv_err *err)
{
	int rv = kvfile_begin(f, mode, head, err);

	if (rv != KV_OK || !has_orphans(f)) {
		return rv;
	}
	kvfile_end(f);
	kvfile_sweep(f);
	return kvfile_begin(f, mode, head, err);
}

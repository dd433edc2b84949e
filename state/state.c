/* state.c: opens and closes the state file.
 *
 *   write   folder -> lock -> check the header -> (make a new file) -> SQLite
 *           -> version, migration -> remove what dropped routes have left
 *   read    check the header -> SQLite, read-only -> version
 *           -> (an older one: a temporary copy, migration)
 *   memory  SQLite in memory -> schema
 */
#include <unistd.h>

#include "state/state_int.h"
#include "store/base/text/percent.h"

#define BUSY_MS 5000
#define BUSY_CHECKPOINT_MS 100

/* In frames of the WAL, which are pages of 4 KiB: from WAL_COPY on it is copied
 * back into the file; from WAL_BEGIN on also when somebody waits. If a reader
 * prevents that, it is tried again after WAL_AGAIN more. From WAL_WAIT on we
 * wait for readers, so that they cannot make the WAL grow for ever. */
#define WAL_COPY 2000
#define WAL_BEGIN 4000
#define WAL_AGAIN 500
#define WAL_WAIT 16000

/* Files of up to so many bytes are checked as a whole at each start, which
 * takes some 20 ms. In a larger one damage is found when it is read. */
#define CHECK_SIZE (8 << 20)

#define PRAGMAS                                 \
	"PRAGMA synchronous = NORMAL;"          \
	"PRAGMA secure_delete = OFF;"           \
	"PRAGMA cache_size = -4096;"            \
	"PRAGMA temp_store = FILE;"             \
	"PRAGMA journal_size_limit = 67108864;" \
	"PRAGMA cell_size_check = ON;"

/* ---- SQLite's handle */

static void db_close(struct state *st)
{
	for (size_t i = 0; i < SQL_COUNT; i++) {
		(void)sqlite3_finalize(st->stmts[i]);
		st->stmts[i] = NULL;
	}
	if (sqlite3_close(st->db) != SQLITE_OK) {
		PRE(false); /* a statement was not closed */
	}
	st->db = NULL;
}

static int db_open(struct state *st, const char *name, int flags,
		   struct kv_err *err)
{
	/* One thread at a time uses the state (see state.h): no mutex is
	 * needed. */
	int rc = sqlite3_open_v2(name, &st->db,
				 flags | SQLITE_OPEN_NOMUTEX |
				     SQLITE_OPEN_PRIVATECACHE |
				     SQLITE_OPEN_EXRESCODE,
				 NULL);

	if (st->db == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "no memory for state file %s",
			       st->path);
	}
	if (rc != SQLITE_OK) {
		return sql_fail(st, rc, err);
	}
	(void)sqlite3_busy_timeout(st->db, BUSY_MS);
	/* The schema is read from the file: it must not be able to run
	 * anything. */
	(void)sqlite3_db_config(st->db, SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0,
				NULL);
	(void)sqlite3_db_config(st->db, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL);
	return KV_OK;
}

/* SQLite calls it after each commit: copies the WAL back into the file when it
 * is long enough. The commit is done, whatever happens here. When the disk is
 * full, the next commit reports it. */
static int wal_cb(void *ctx, sqlite3 *db, const char *name, int frames)
{
	struct state *st = ctx;
	int mode = SQLITE_CHECKPOINT_PASSIVE;
	int left = 0;
	int copied = 0;

	if (frames < st->checkpoint_at) {
		/* SQLite has started the WAL again from its beginning. */
		if (frames < WAL_COPY) {
			st->checkpoint_at = WAL_COPY;
		}
		return SQLITE_OK;
	}
	/* A write to the target waits for this commit. The one with its result
	 * follows soon, and can wait for the copy. Outside a group this may be
	 * the thread of the loop, which must not wait for a disk. */
	if (st->in_begin && (!st->in_group.open || frames < WAL_BEGIN)) {
		return SQLITE_OK;
	}
	if (frames >= WAL_WAIT) {
		mode = SQLITE_CHECKPOINT_RESTART;
	}
	(void)sqlite3_busy_timeout(db, BUSY_CHECKPOINT_MS);
	(void)sqlite3_wal_checkpoint_v2(db, name, mode, &left, &copied);
	(void)sqlite3_busy_timeout(db, BUSY_MS);
	st->checkpoint_at = frames + WAL_AGAIN;
	return SQLITE_OK;
}

/* ---- a file, to write */

static int make_file(struct state *st, struct kv_err *err)
{
	char *fresh = file_beside(st->path, "-new");
	int status = file_sweep(st->path, err);

	if (status == KV_OK) {
		status = file_new(fresh, err);
	}
	if (status == KV_OK) {
		status = db_open(st, fresh, SQLITE_OPEN_READWRITE, err);
	}
	/* Nobody sees the file before it is complete and synced, so it needs no
	 * journal. */
	if (status == KV_OK) {
		status = sql_exec(st,
				  "PRAGMA synchronous = OFF;"
				  "PRAGMA journal_mode = MEMORY",
				  err);
	}
	if (status == KV_OK) {
		status = schema_migrate(st, err);
	}
	if (status == KV_OK) {
		status = sql_exec(st, "PRAGMA journal_mode = WAL", err);
	}
	db_close(st);
	if (status == KV_OK) {
		status = file_publish(fresh, st->path, err);
	}
	if (status != KV_OK) {
		/* it is useless, and on a full disk it takes room */
		(void)unlink(fresh);
	}
	kv_free(fresh);
	return status;
}

static int ensure_wal(struct state *st, struct kv_err *err)
{
	struct sql q = sql_open_once(st, "PRAGMA journal_mode = WAL");
	char mode[16] = "";
	int status;

	if (sql_next(&q)) {
		sql_get_text(&q, mode, sizeof mode);
	}
	status = sql_close(&q, err);
	if (status == KV_OK && strcmp(mode, "wal") != 0) {
		status = kv_fail(
		    err, KV_DENIED,
		    "state file %s: its file system does not support shared "
		    "memory, which SQLite's WAL needs; put it on a local disk",
		    st->path);
	}
	return status;
}

static int check_small(struct state *st, struct kv_err *err)
{
	struct sql q;
	char text[128] = "";
	int64_t size = 0;
	int status = sql_number(st,
				"SELECT page_count * page_size FROM"
				" pragma_page_count, pragma_page_size",
				&size, err);

	if (status != KV_OK || size > CHECK_SIZE) {
		return status;
	}
	q = sql_open_once(st, "PRAGMA quick_check(1)");
	if (sql_next(&q)) {
		sql_get_text(&q, text, sizeof text);
	}
	status = sql_close(&q, err);
	if (status == KV_OK && strcmp(text, "ok") != 0) {
		for (char *p = text; (p = strchr(p, '\n')) != NULL;) {
			*p = ' '; /* an error text is one line */
		}
		status = sql_broken(st, text, err);
	}
	return status;
}

/* Checks that the file can be written, so that this shows at the start and not
 * at the first batch. */
static int try_write(struct state *st, struct kv_err *err)
{
	int status;

	if (sqlite3_db_readonly(st->db, "main") == 1) {
		return sql_fail(st, SQLITE_READONLY, err);
	}
	status = tx_begin(st, SQL_BEGIN_WRITE, err);
	return status != KV_OK ? status : tx_end(st, KV_OK, err);
}

static int load_last_intent(struct state *st, struct kv_err *err)
{
	struct sql q = sql_open(st, SQL_INTENT_LAST);

	if (sql_next(&q)) {
		st->intent_id = sql_get_int(&q);
	}
	return sql_close(&q, err);
}

static int setup_file(struct state *st, struct kv_err *err)
{
	int status = state_schema_check(st, err);

	if (status == KV_OK) {
		status = ensure_wal(st, err);
	}
	if (status == KV_OK) {
		status = sql_exec(st, PRAGMAS, err);
	}
	if (status == KV_OK) {
		status = check_small(st, err);
	}
	if (status == KV_OK) {
		status = try_write(st, err);
	}
	if (status == KV_OK) {
		status = schema_migrate(st, err);
	}
	if (status == KV_OK) {
		st->checkpoint_at = WAL_COPY;
		(void)sqlite3_wal_hook(st->db, wal_cb, st);
		status = place_note(st, err);
	}
	if (status == KV_OK) {
		status = load_last_intent(st, err);
	}
	return status == KV_OK ? routes_sweep(st, err) : status;
}

static int open_write(struct state *st, struct kv_err *err)
{
	enum file_kind kind;
	/* Before a lock file is put beside a file that is not ours. */
	int status = file_look(st->path, &kind, err);

	if (status == KV_OK) {
		status = file_folder(st->path, err);
	}
	if (status == KV_OK) {
		status = file_lock(st->path, &st->lock_fd, err);
	}
	if (status == KV_OK) {
		status = file_look(st->path, &kind, err);
	}
	if (status == KV_OK && kind == FILE_MISSING) {
		status = make_file(st, err);
	}
	if (status == KV_OK) {
		status = db_open(st, st->path, SQLITE_OPEN_READWRITE, err);
	}
	return status == KV_OK ? setup_file(st, err) : status;
}

/* ---- a file, to read */

/* Makes a "file:" URI of the path, with all but plain characters escaped. */
static char *immutable_uri(const char *path)
{
	char *escaped = kv_malloc(PERCENT_ROOM(strlen(path))), *uri;

	percent_encode(slice_str(path), "/.-_", escaped);
	uri = kv_asprintf("file:%s?immutable=1", escaped);
	kv_free(escaped);
	return uri;
}

/* Opens the file where a reader cannot write the files that SQLite puts beside
 * it. */
static int open_immutable(struct state *st, struct kv_err *err)
{
	char *uri;
	int status;

	if (!file_is_alone(st->path)) {
		return kv_fail(
		    err, KV_DENIED,
		    "state file %s: its write-ahead log cannot be read in a "
		    "read-only directory; copy it with %s-wal to a directory "
		    "that is writable by this user",
		    st->path, st->path);
	}
	db_close(st);
	uri = immutable_uri(st->path);
	status = db_open(st, uri, SQLITE_OPEN_READONLY | SQLITE_OPEN_URI, err);
	kv_free(uri);
	return status == KV_OK ? state_schema_check(st, err) : status;
}

/* Replaces the open file by a temporary copy, which can be migrated. A reader
 * changes nothing in the file itself: an older kvmirror may be running on it.
 * SQLite keeps a large copy on disk, and removes it. */
static int read_copy(struct state *st, struct kv_err *err)
{
	sqlite3 *file = st->db;
	sqlite3_backup *copy;
	int status, rc;

	st->db = NULL;
	status =
	    db_open(st, "", SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, err);
	if (status == KV_OK) {
		copy = sqlite3_backup_init(st->db, "main", file, "main");
		if (copy != NULL) {
			(void)sqlite3_backup_step(copy, -1);
			(void)sqlite3_backup_finish(copy);
		}
		rc = sqlite3_extended_errcode(st->db);
		status = rc == SQLITE_OK ? KV_OK : sql_fail(st, rc, err);
	}
	if (sqlite3_close(file) != SQLITE_OK) {
		PRE(false); /* a statement was not closed */
	}
	return status;
}

/* Migrates a copy when the file has an older schema. */
static int update_copy(struct state *st, struct kv_err *err)
{
	int64_t version = SCHEMA_VERSION;
	int status = schema_version(st, &version, err);

	if (status != KV_OK || version == SCHEMA_VERSION) {
		return status;
	}
	status = read_copy(st, err);
	return status == KV_OK ? schema_migrate(st, err) : status;
}

static int open_read(struct state *st, struct kv_err *err)
{
	enum file_kind kind;
	int status = file_look(st->path, &kind, err);

	if (status == KV_OK && kind == FILE_MISSING) {
		return kv_fail(
		    err, KV_KEY_NOT_FOUND,
		    "state file %s does not exist: no agent has run with it",
		    st->path);
	}
	if (status == KV_OK) {
		status = db_open(st, st->path, SQLITE_OPEN_READONLY, err);
	}
	if (status == KV_OK) {
		status = state_schema_check(st, err);
		if (status == KV_DENIED) {
			status = open_immutable(st, err);
		}
	}
	if (status == KV_OK && (st->flags & STATE_AS_IS) == 0) {
		status = update_copy(st, err);
	}
	if (status == KV_OK) {
		status = sql_exec(st,
				  "PRAGMA cache_size = -4096;"
				  "PRAGMA temp_store = FILE;"
				  "PRAGMA cell_size_check = ON",
				  err);
	}
	return status;
}

/* ---- in memory */

static int open_memory(struct state *st, struct kv_err *err)
{
	bool spills = (st->flags & STATE_SPILLS) != 0;
	int status = db_open(st, spills ? "" : ":memory:",
			     SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, err);

	/* Small pages are for the simulation, which copies the database very
	 * often. */
	if (status == KV_OK) {
		status = sql_exec(st,
				  spills ? "PRAGMA cache_size = -16384"
					 : "PRAGMA page_size = 1024",
				  err);
	}
	return status == KV_OK ? schema_migrate(st, err) : status;
}

/* ---- all */

static struct state *state_new(const char *path, unsigned flags)
{
	struct state *st = kv_calloc(1, sizeof *st);

	st->flags = flags;
	st->lock_fd = -1;
	st->path = file_name(path);
	group_init(st);
	return st;
}

/* Returns the opened state in *out, or closes it after an error. */
static int finish(struct state *st, int status, struct state **out)
{
	if (status != KV_OK) {
		state_close(st);
		return status;
	}
	*out = st;
	return KV_OK;
}

int state_open(const char *path, unsigned flags, struct state **out,
	       struct kv_err *err)
{
	struct state *st;

	PRE(path != NULL || (flags & STATE_MEMORY) != 0);
	*out = NULL;
	if ((flags & STATE_MEMORY) != 0) {
		path = "(memory)";
	}
	st = state_new(path, flags);
	if ((flags & STATE_MEMORY) != 0) {
		return finish(st, open_memory(st, err), out);
	}
	if ((flags & STATE_READ) != 0) {
		return finish(st, open_read(st, err), out);
	}
	return finish(st, open_write(st, err), out);
}

static int open_dump(struct state *st, const uint8_t *bytes, size_t n,
		     struct kv_err *err)
{
	int status = db_open(
	    st, ":memory:", SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, err);

	if (status == KV_OK) {
		status = dump_load(st, bytes, n, err);
	}
	if (status == KV_OK) {
		status = state_schema_check(st, err);
	}
	if (status == KV_OK) {
		status = schema_migrate(st, err);
	}
	if (status == KV_OK) {
		status = load_last_intent(st, err);
	}
	return status == KV_OK ? routes_sweep(st, err) : status;
}

int state_from_dump(const uint8_t *bytes, size_t n, struct state **out,
		    struct kv_err *err)
{
	struct state *st = state_new("(memory)", STATE_MEMORY);

	*out = NULL;
	return finish(st, open_dump(st, bytes, n, err), out);
}

const char *state_path_of(const struct state *st)
{
	return st->path;
}

void state_close(struct state *st)
{
	if (st == NULL) {
		return;
	}
	if (st->db != NULL && state_check_place(st, NULL) != KV_OK) {
		/* Another file has taken the state file's name. SQLite would
		 * remove that one's WAL. */
		(void)sqlite3_db_config(
		    st->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
	} else if (st->checkpoint_at != 0) {
		/* It was open for writing. SQLite would leave the changes in
		 * the WAL if a reader, such as `status`, has the file open. */
		(void)sqlite3_busy_timeout(st->db, BUSY_CHECKPOINT_MS);
		(void)sqlite3_wal_checkpoint_v2(
		    st->db, "main", SQLITE_CHECKPOINT_FULL, NULL, NULL);
	}
	db_close(st);
	memory_free(st);
	place_free(st);
	if (st->lock_fd >= 0) {
		(void)close(st->lock_fd); /* releases the lock */
	}
	kv_free(st->path);
	kv_free(st);
}

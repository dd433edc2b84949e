/* kvfile_wal.c: copies the -wal file into the file itself (a checkpoint).
 *
 * SQLite's own checkpoints are not enough. The one after a commit can damage a
 * file that has several writers. The one at the end is only made by a
 * connection that finds no other one open.
 */
#include <uv.h>

#include "store/sqlite/kvfile_sql.h"

/* SQLite's default: 4 MiB of pages. */
#define CHECKPOINT_FRAMES 1000
/* From here on, other writers wait for a checkpoint, so that it catches up and
 * the -wal file restarts. If they always did, a busy writer would starve them:
 * its checkpoints are their chance to get the lock. */
#define CATCH_UP_FRAMES 4000
/* How long a closing store waits for the transactions of others. */
#define LAST_WAIT_MS 2000
#define PAUSE_MS 2

/* In most versions of SQLite, a commit that restarts the -wal file at the very
 * start of a checkpoint damages the file (the WAL-reset bug). Any transaction
 * of a second connection prevents that: either it uses the -wal file, which
 * then cannot restart, or it uses only the file itself, which the checkpoint
 * then leaves alone. SQLITE_CHECKPOINT_FULL is no substitute, because it
 * continues without the write lock if it cannot get it. */
static int begin_guard(sqlite3 *guard, bool stops_writers)
{
	/* Otherwise closing it locks out new readers for a moment. */
	(void)sqlite3_db_config(guard, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1,
				NULL);
	if (stops_writers && sqlite3_exec(guard, "BEGIN IMMEDIATE", NULL, NULL,
					  NULL) == SQLITE_OK) {
		return SQLITE_OK;
	}
	return sqlite3_exec(guard, "BEGIN; PRAGMA schema_version", NULL, NULL,
			    NULL);
}

int kvfile_checkpoint(struct kvfile *f, bool stops_writers)
{
	sqlite3 *guard = NULL;
	int frames = 0, copied = 0;
	int rc;

	if (f->h == NULL || !kvfile_is_at_path(f)) {
		return SQLITE_OK;
	}
	rc = sqlite3_open_v2(f->path, &guard, SQLITE_OPEN_READWRITE, NULL);
	if (rc == SQLITE_OK) {
		rc = begin_guard(guard, stops_writers);
	}
	if (rc == SQLITE_OK) {
		rc = sqlite3_wal_checkpoint_v2(
		    f->h, NULL, SQLITE_CHECKPOINT_PASSIVE, &frames, &copied);
	}
	(void)sqlite3_close(guard);
	rc &= 0xff;
	if (rc == SQLITE_FULL || rc == SQLITE_IOERR) {
		f->needs_wal = true; /* it may be half copied */
	}
	if (rc != SQLITE_OK) {
		return rc;
	}
	f->needs_wal = copied < frames;
	return f->needs_wal ? SQLITE_BUSY : SQLITE_OK;
}

/* The commit is done, whatever happens here. */
static int on_commit(void *ctx, sqlite3 *h KV_UNUSED,
		     const char *name KV_UNUSED, int frames)
{
	struct kvfile *f = ctx;

	f->needs_wal = true;
	if (frames >= CHECKPOINT_FRAMES) {
		(void)kvfile_checkpoint(f, frames >= CATCH_UP_FRAMES);
	}
	return SQLITE_OK;
}

void kvfile_guard_checkpoints(struct kvfile *f)
{
	(void)sqlite3_wal_hook(f->h, on_commit, f);
}

int kvfile_last_checkpoint(struct kvfile *f)
{
	uint64_t wait_ms = KV_MIN(f->busy_ms, LAST_WAIT_MS);
	uint64_t until_ns = uv_hrtime() + wait_ms * 1000000;
	int rc;

	/* A target that had nothing to write still completes what an earlier
	 * run has left. */
	if (!f->needs_wal && !f->create) {
		return SQLITE_OK;
	}
	rc = kvfile_checkpoint(f, true);
	while (rc == SQLITE_BUSY && f->needs_wal && uv_hrtime() < until_ns) {
		(void)sqlite3_sleep(PAUSE_MS);
		rc = kvfile_checkpoint(f, true);
	}
	return f->needs_wal ? rc : SQLITE_OK;
}

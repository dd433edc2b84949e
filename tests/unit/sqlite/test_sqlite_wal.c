/* test_sqlite_wal.c: the races around the -wal file. Some methods of SQLite's
 * files are wrapped, to act at the moments that matter. */
#include <stdatomic.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "tests/lib/no_sync.h"
#include "tests/unit/sqlite/test_sqlite_world.h"

#define CHECKPOINT_LOCK 1 /* its place in the -shm file */

static sqlite3_vfs vfs, *real_vfs;
static sqlite3_io_methods methods;
static const sqlite3_io_methods *real;

static atomic_bool pairs_closes;
static atomic_int closers;

/* The WAL-reset bug: a rival completes a checkpoint just before ours. Its next
 * commit restarts the -wal file just after ours has read the header. */
enum moment { NEVER, AT_OPEN, AT_LOCK, AT_HEADER, AFTER_HEADER };
static _Atomic enum moment awaited;
static sqlite3 *rival;

static void rival_checkpoints(void)
{
	awaited = NEVER;
	plain_exec(rival,
		   "INSERT INTO kv VALUES('/r/1', '1'); PRAGMA wal_checkpoint");
	awaited = AT_HEADER;
}

/* A connection that waits for its turn to close has come as far as it can. */
int flock(int fd, int operation)
{
	int rc = (int)syscall(SYS_flock, fd, operation);

	if (rc != 0) {
		closers++;
	}
	return rc;
}

/* A closing connection has decided whether it is the last one, and still has
 * its lock on the file. */
static int shm_unmap(sqlite3_file *file, int deletes)
{
	if (pairs_closes) {
		closers++;
		while (closers < 2) {
			(void)sqlite3_sleep(1);
		}
	}
	return real->xShmUnmap(file, deletes);
}

static int shm_lock(sqlite3_file *file, int at, int n, int flags)
{
	if (at == CHECKPOINT_LOCK &&
	    flags == (SQLITE_SHM_LOCK | SQLITE_SHM_EXCLUSIVE)) {
		if (awaited == AT_LOCK) {
			rival_checkpoints();
		}
		if (awaited == AT_HEADER) {
			awaited = AFTER_HEADER;
		}
	}
	return real->xShmLock(file, at, n, flags);
}

/* A checkpoint calls this when it has read a header that has changed. */
static int unfetch(sqlite3_file *file, sqlite3_int64 offset, void *page)
{
	if (awaited == AFTER_HEADER) {
		awaited = NEVER;
		plain_exec(rival, "INSERT INTO kv VALUES('/r/2', '2')");
	}
	return real->xUnfetch(file, offset, page);
}

/* Files that are opened while the stores close are not wrapped. */
static int open_wrapped(sqlite3_vfs *self KV_UNUSED, const char *name,
			sqlite3_file *file, int flags, int *out)
{
	int rc = real_vfs->xOpen(real_vfs, name, file, flags, out);

	if (rc != SQLITE_OK || (flags & SQLITE_OPEN_MAIN_DB) == 0 ||
	    pairs_closes) {
		return rc;
	}
	if (real == NULL) {
		real = file->pMethods;
		methods = *real;
		methods.xShmUnmap = shm_unmap;
		methods.xShmLock = shm_lock;
		methods.xUnfetch = unfetch;
	}
	if (awaited == AT_OPEN) {
		rival_checkpoints();
	}
	file->pMethods = &methods;
	return rc;
}

/* -1: there is none. */
static int64_t wal_size(const struct world *w)
{
	char name[128];
	struct stat sb;

	(void)snprintf(name, sizeof name, "%s-wal", w->path);
	return stat(name, &sb) == 0 ? sb.st_size : -1;
}

static void two_close_at_once(void **state KV_UNUSED)
{
	struct world w;
	struct store *writer;
	bool closed = false;

	world_set_up(&w);
	world_open(&w, "");
	(void)world_put(&w, "/a", "1");
	writer = w.st;
	assert_int_equal(world_try_open(&w, "", 0), KV_OK);
	assert_tree(&w, "/a=1");

	pairs_closes = true;
	store_close(writer, set_flag, &closed);
	world_close(&w);
	test_loop_until(&w.loop, &closed);
	pairs_closes = false;

	assert_int_equal(wal_size(&w), -1);
	world_open(&w, "");
	assert_tree(&w, "/a=1");
	world_tear_down(&w);
}

static void meet_rival(enum moment first)
{
	static char large[5 << 20];
	struct world w;
	char tree[64];

	memset(large, 'x', sizeof large - 1);
	world_set_up(&w);
	world_open(&w, "");
	(void)world_put(&w, "/a", "1");
	rival = plain_open(w.path);
	plain_exec(rival, "PRAGMA wal_autocheckpoint=0; SELECT * FROM kv");
	awaited = first;
	(void)world_put(&w, "/large", large);
	assert_int_equal(awaited, NEVER);
	(void)world_put(&w, "/r/3", "3");
	assert_int_equal(sqlite3_close(rival), SQLITE_OK);
	world_close(&w);
	world_open(&w, "");
	assert_string_equal(world_tree(&w, "/r", tree, sizeof tree),
			    "/r/1=1 /r/2=2 /r/3=3");
	world_tear_down(&w);
}

/* The rival begins after the guard's transaction, and then before it. */
static void restart_during_checkpoint(void **state KV_UNUSED)
{
	meet_rival(AT_LOCK);
	meet_rival(AT_OPEN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(two_close_at_once),
	    cmocka_unit_test(restart_during_checkpoint),
	};

	real_vfs = sqlite3_vfs_find(NULL);
	vfs = *real_vfs;
	vfs.zName = "wrapped";
	vfs.xOpen = open_wrapped;
	(void)sqlite3_vfs_register(&vfs, 1);
	return cmocka_run_group_tests(tests, NULL, NULL);
}

/* backup.c: copies the state file, also while an agent writes to it. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "state/state_int.h"
#include "state/summary.h"
#include "store/base/files/path.h"

/* Where the header says whether the file has a WAL. */
#define HEADER_MODES 18

static bool is_same_inode(const char *a, const char *b)
{
	struct stat x, y;

	return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev &&
	       x.st_ino == y.st_ino;
}

static bool is_same_file(const char *a, const char *b)
{
	char *whole_a = path_absolute(a), *whole_b = path_absolute(b);
	bool same = strcmp(whole_a, whole_b) == 0 || is_same_inode(a, b);

	kv_free(whole_a);
	kv_free(whole_b);
	return same;
}

/* Why the copy must not replace `to`; NULL: it may. */
static const char *objection(const char *path, const char *to)
{
	static const char *const suffixes[] = {
	    "",	    "-wal",   "-shm",	    "-journal",	  "-lock",
	    "-new", "-admin", "-admin.new", "-admin.sock"};
	struct stat sb;
	bool taken = false;

	for (size_t i = 0; i < KV_COUNT(suffixes) && !taken; i++) {
		char *name = file_beside(path, suffixes[i]);

		taken = is_same_file(name, to);
		kv_free(name);
	}
	if (taken) {
		return "is the state file or one of its companion files";
	}
	if (to[0] == '\0' || (lstat(to, &sb) == 0 && !S_ISREG(sb.st_mode))) {
		return "is not a regular file";
	}
	/* SQLite would apply another database's WAL to the copy. */
	if (!file_is_alone(to) ||
	    (state_is_in_use(to, &taken, NULL) == KV_OK && taken)) {
		return "is in use, or has a -wal or -shm file beside it";
	}
	return NULL;
}

/* Fills the empty file `name`, which is open as `fd`. */
static int copy_into(struct state *st, const char *name, int fd,
		     struct kv_err *err)
{
	sqlite3 *db = NULL;
	sqlite3_backup *copy;
	int rc = sqlite3_open_v2(name, &db, SQLITE_OPEN_READWRITE, NULL);

	if (rc == SQLITE_OK) {
		rc = sqlite3_exec(
		    db, "PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF",
		    NULL, NULL, NULL);
	}
	if (rc == SQLITE_OK) {
		/* In one step, it is one read transaction. */
		copy = sqlite3_backup_init(db, "main", st->db, "main");
		rc = copy == NULL ? sqlite3_errcode(db)
				  : sqlite3_backup_step(copy, -1);
		(void)sqlite3_backup_finish(copy);
	}
	(void)sqlite3_close(db);
	/* Without a WAL, readers leave no files beside the copy. */
	if (rc == SQLITE_DONE && pwrite(fd, "\1\1", 2, HEADER_MODES) != 2) {
		rc = SQLITE_IOERR;
	}
	if (rc == SQLITE_DONE) {
		return KV_OK;
	}
	return kv_fail(err, rc == SQLITE_FULL ? KV_NO_SPACE : KV_BROKEN,
		       "cannot copy state file %s to %s: %s", st->path, name,
		       sqlite3_errstr(rc));
}

static int backup(struct state *st, const char *to, int *fd, struct kv_err *err)
{
	const char *place = to != NULL ? to : st->path;
	char *name = file_beside(place, "-copy-XXXXXX");
	int status;

	*fd = mkostemp(name, O_CLOEXEC); /* mode 0600 */
	status = *fd < 0 ? kv_fail(err, file_status(errno),
				   "cannot create a file beside %s: %s", place,
				   strerror(errno))
			 : copy_into(st, name, *fd, err);
	if (status == KV_OK && to != NULL) {
		status = file_publish(name, to, err);
	}
	if (*fd >= 0) {
		(void)unlink(name);
	}
	kv_free(name);
	return status;
}

int state_backup(const char *path, const char *to, int *fd, struct kv_err *err)
{
	struct state *st;
	int status = state_open(path, STATE_READ | STATE_AS_IS, &st, err);
	const char *why =
	    status == KV_OK && to != NULL ? objection(st->path, to) : NULL;

	*fd = -1;
	if (why != NULL) {
		status = kv_fail(err, KV_BAD_ARGUMENT,
				 "'%s' %s; choose another name for the backup",
				 to, why);
	} else if (status == KV_OK) {
		status = backup(st, to, fd, err);
	}
	state_close(st);
	return status;
}

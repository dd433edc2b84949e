/* place.c: checks that the state file is still where it was opened.
 *
 * Somebody may remove, rename or replace the file while an agent runs. SQLite
 * then goes on writing to a file without a name, and the ledger is lost when
 * the agent ends. So every transaction checks this first, and the agent does
 * before each write to a target.
 *
 *   FILE, FILE-wal, FILE-shm, FILE-lock   each by device and inode
 *
 * An agent that cannot save anything shows that with a lock on one byte of
 * FILE-lock. Other processes see it whatever has happened to the file and its
 * file system. The position of the byte is the KV_ code of the reason. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "state/state_int.h"
#include "state/summary.h"

#define TROUBLE_AT 1024 /* behind the text of the file */
#define TROUBLE_MAX 64

/* ---- where it is */

int place_note(struct state *st, struct kv_err *err)
{
	static const char *const beside[PLACE_FILES] = {"", "-wal", "-shm",
							"-lock"};

	for (size_t i = 0; i < PLACE_FILES; i++) {
		struct opened_file *p = &st->places[i];
		struct stat sb;

		p->name = file_beside(st->path, beside[i]);
		if (stat(p->name, &sb) != 0) {
			return file_fail(st->path, "cannot stat it", errno,
					 err);
		}
		p->dev = sb.st_dev;
		p->ino = sb.st_ino;
	}
	st->placed = true;
	return KV_OK;
}

void place_free(struct state *st)
{
	for (size_t i = 0; i < PLACE_FILES; i++) {
		kv_free(st->places[i].name);
	}
}

static int lost(const struct state *st, const struct opened_file *p,
		const char *how, struct kv_err *err)
{
	return kv_fail(
	    err, KV_BROKEN,
	    "state file %s: %s was %s while kvmirror was using it; nothing "
	    "more is written: put it back, or restart kvmirror",
	    st->path, p == st->places ? "it" : p->name, how);
}

int state_check_place(const struct state *st, struct kv_err *err)
{
	for (size_t i = 0; st->placed && i < PLACE_FILES; i++) {
		const struct opened_file *p = &st->places[i];
		struct stat sb;

		if (stat(p->name, &sb) == 0) {
			if (sb.st_ino != p->ino || sb.st_dev != p->dev) {
				return lost(st, p, "replaced", err);
			}
		} else if (errno == ENOENT || errno == ENOTDIR ||
			   errno == ESTALE) {
			return lost(st, p, "removed", err);
		}
	}
	if (st->placed && access(st->path, W_OK) != 0 && errno == EROFS) {
		return file_fail(st->path, "cannot be written", EROFS, err);
	}
	return KV_OK;
}

/* ---- what others are told */

static bool lock_byte(int fd, int status, short type)
{
	struct flock byte = {.l_type = type,
			     .l_whence = SEEK_SET,
			     .l_start = TROUBLE_AT + status,
			     .l_len = 1};

	return fcntl(fd, F_OFD_SETLK, &byte) == 0;
}

void place_show_trouble(struct state *st, int status)
{
	if (st->lock_fd < 0 || st->shown_trouble == status) {
		return;
	}
	if (st->shown_trouble != KV_OK) {
		(void)lock_byte(st->lock_fd, st->shown_trouble, F_UNLCK);
	}
	st->shown_trouble = KV_OK;
	if (status != KV_OK && lock_byte(st->lock_fd, status, F_WRLCK)) {
		st->shown_trouble = status;
	}
}

/* Opens the lock file of a state file to read it. -1: it cannot be opened. */
static int open_lock(const char *path)
{
	char *file = file_name(path);
	char *name = file == NULL ? NULL : file_beside(file, "-lock");
	int fd = name == NULL ? -1 : open(name, O_RDONLY | O_CLOEXEC);

	kv_free(name);
	kv_free(file);
	return fd;
}

uint64_t state_holder_since(const char *path)
{
	int fd = open_lock(path);
	struct stat sb = {0};

	if (fd >= 0) {
		/* Who takes the lock writes its pid there. */
		(void)fstat(fd, &sb);
		(void)close(fd);
	}
	return (uint64_t)sb.st_mtim.tv_sec * 1000 +
	       (uint64_t)sb.st_mtim.tv_nsec / 1000000;
}

int state_holder_trouble(const char *path)
{
	struct flock bytes = {.l_type = F_RDLCK,
			      .l_whence = SEEK_SET,
			      .l_start = TROUBLE_AT,
			      .l_len = TROUBLE_MAX};
	int fd = open_lock(path);
	int status = KV_OK;

	if (fd >= 0) {
		if (fcntl(fd, F_OFD_GETLK, &bytes) == 0 &&
		    bytes.l_type != F_UNLCK) {
			status = (int)(bytes.l_start - TROUBLE_AT);
		}
		(void)close(fd);
	}
	return status;
}

/* folder.c: opens what is inside the store's folder, and nothing else. */
#include "store/dir/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/xattr.h>
#include <unistd.h>

/* The extended attribute of the folders that we have made. */
#define MADE_BY_US "user.kvmirror"

int folder_fail(const struct folder *f, const char *what, const char *path,
		int errnum, struct kv_err *err)
{
	char shown[SLICE_PRINT_MAX];
	int status = KV_NOT_REACHABLE;

	if (errnum == EACCES || errnum == EPERM || errnum == EROFS) {
		status = KV_DENIED;
	} else if (errnum == ENOSPC || errnum == EDQUOT) {
		status = KV_NO_SPACE;
	} else if (errnum == ENAMETOOLONG || errnum == EILSEQ ||
		   errnum == EINVAL || errnum == EMLINK) {
		status = KV_INVALID_KEY;
	} else if (errnum == EFBIG) {
		status = KV_TOO_LARGE;
	} else if (errnum == ENOMEM) {
		status = KV_NO_MEMORY;
	}
	return kv_fail_tagged(err, status,
			      status == KV_NOT_REACHABLE ? KV_TAG_REMEDY : 0,
			      "dir: cannot %s %s/%s: %s%s", what, f->path,
			      slice_print(slice_str(path), shown, sizeof shown),
			      strerror(errnum), kv_files_advice(errnum));
}

/* Whoever may read the files may enter the folders. */
static mode_t folder_mode(const struct folder *f)
{
	return f->mode | (f->mode & 0444) >> 2 | 0700;
}

int folder_enter(struct folder *f, struct kv_err *err)
{
	size_t n;

	folder_leave(f);
	if (f->create && access(f->path, F_OK) != 0) {
		int fd = folder_make(f, AT_FDCWD, f->path);

		if (fd < 0) {
			return folder_fail(f, "create", "", errno, err);
		}
		(void)close(fd);
	}
	if (realpath(f->path, f->real) == NULL ||
	    (f->fd = folder_open_at(AT_FDCWD, f->real)) < 0) {
		return folder_fail(f, "open", "", errno, err);
	}
	n = strlen(f->real);
	if (n > 1 && n + 1 < PATH_MAX) {
		memcpy(f->real + n, "/", 2);
	}
	return KV_OK;
}

void folder_leave(struct folder *f)
{
	if (f->fd >= 0) {
		(void)close(f->fd);
	}
	f->fd = -1;
}

bool folder_swapped(const struct folder *f)
{
	struct stat now, open;

	return stat(f->path, &now) != 0 || fstat(f->fd, &open) != 0 ||
	       now.st_dev != open.st_dev || now.st_ino != open.st_ino;
}

bool folder_is_absent(int errnum)
{
	return errnum == ENOENT || errnum == ENOTDIR || errnum == ELOOP ||
	       errnum == ENAMETOOLONG;
}

bool folder_type_of(int at, const char *name, mode_t *type)
{
	struct stat sb;

	if (fstatat(at, name, &sb, AT_SYMLINK_NOFOLLOW) != 0) {
		*type = 0;
		return folder_is_absent(errno);
	}
	*type = sb.st_mode & S_IFMT;
	return true;
}

int folder_open_at(int at, const char *name)
{
	return openat(at, name,
		      O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

int folder_open(const struct folder *f, const char *path, size_t n)
{
	int fd = folder_open_at(f->fd, ".");

	for (size_t i = 0; fd >= 0 && i < n;) {
		size_t length = strcspn(path + i, "/");
		char name[NAME_MAX + 1];
		int above = fd, errnum;

		(void)snprintf(name, sizeof name, "%.*s", (int)length,
			       path + i);
		fd = folder_open_at(above, name);
		errnum = errno;
		(void)close(above);
		errno = errnum;
		i += length + 1;
	}
	return fd;
}

size_t folder_part(const char *path, size_t n)
{
	while (n > 0 && path[n - 1] != '/') {
		n--;
	}
	return n;
}

int folder_make(const struct folder *f, int at, const char *name)
{
	bool made = mkdirat(at, name, 0700) == 0;
	int fd = made || errno == EEXIST ? folder_open_at(at, name) : -1;
	struct stat sb;

	if (made && fd >= 0 && fstat(fd, &sb) == 0) {
		(void)fsetxattr(fd, MADE_BY_US, "", 0, 0);
		(void)fchmod(fd, folder_mode(f) | (sb.st_mode & S_ISGID));
	}
	return fd;
}

int folder_rename_new(int from_at, const char *from, int to_at, const char *to)
{
	int rc = renameat2(from_at, from, to_at, to, RENAME_NOREPLACE);
	mode_t type;

	if (rc == 0 || (errno != EINVAL && errno != ENOSYS)) {
		return rc;
	}
	/* The file system cannot do it in one step. */
	if (!folder_type_of(to_at, to, &type)) {
		return -1;
	}
	if (type != 0) {
		errno = EEXIST;
		return -1;
	}
	return renameat(from_at, from, to_at, to);
}

bool folder_prune(int at, const char *name, bool emptied)
{
	char beside[NAME_MAX + sizeof NAME_BESIDE];
	int fd = folder_open_at(at, name);
	bool removed = false;
	mode_t type;

	if (fd >= 0) {
		bool ours = fgetxattr(fd, MADE_BY_US, NULL, 0) >= 0 ||
			    (errno == ENOTSUP && emptied);

		(void)close(fd);
		removed = ours && unlinkat(at, name, AT_REMOVEDIR) == 0;
		if (!removed) {
			return false;
		}
	}
	(void)snprintf(beside, sizeof beside, "%s%s", name, NAME_BESIDE);
	if (!folder_type_of(at, beside, &type) || type != S_IFREG) {
		return removed; /* we have moved nothing but files aside */
	}
	return folder_rename_new(at, beside, at, name) == 0 || removed;
}

/* A file system without locks is used without one. */
bool folder_lock(const struct folder *f, unsigned wait_ms)
{
	for (unsigned ms = 0; flock(f->fd, LOCK_EX | LOCK_NB) != 0; ms += 2) {
		if (errno != EWOULDBLOCK) {
			break;
		}
		if (ms >= wait_ms) {
			return false;
		}
		(void)usleep(2000);
	}
	return true;
}

void folder_unlock(const struct folder *f)
{
	(void)flock(f->fd, LOCK_UN);
}

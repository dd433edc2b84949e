/* read.c: looks at one name in the folder, and reads its file. */
#include "store/dir/read.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "store/base/hash.h"
#include "store/dir/busy.h"
#include "store/dir/names.h"

/* How often something is read if it changes meanwhile. */
#define TRIES 3

static void refuse(struct dir_entry *e, const char *why)
{
	e->kind = ENTRY_UNREADABLE;
	e->why = why;
	e->does_not_parse = false;
}

static void fail(struct dir_entry *e, int errnum)
{
	e->errnum = errnum;
	if (errnum == EACCES || errnum == EPERM) {
		refuse(e, "permission denied");
	} else if (folder_is_absent(errnum)) {
		e->kind = ENTRY_MISSING;
	} else {
		e->kind = ENTRY_FAILED;
	}
}

/* Why the link `e` at the path `link` is not followed, or NULL. It leads to
 * `to`, which has a '/' at the end. */
static const char *why_not_follow(const struct folder *f,
				  const struct dir_entry *e, const char *link,
				  const char *to)
{
	size_t root = strlen(f->real);

	if (strncmp(to, f->real, root) != 0) {
		return "a link that leads out of the folder";
	}
	if (strstr(to + root - 1, "/.git/") != NULL) {
		return "a link into .git";
	}
	if (strncmp(to, link, strlen(to)) == 0) {
		return "a link to a folder above it";
	}
	/* This also ends loops of several links. */
	if (S_ISDIR(e->sb.st_mode) && e->behind_link) {
		return "a link to a folder, inside a linked folder";
	}
	return NULL;
}

/* Replaces the path of a link by the one that it leads to. False: e->kind says
 * why not. */
static bool follow(const struct folder *f, struct dir_entry *e)
{
	char link[2 * PATH_MAX], to[PATH_MAX + 1];
	size_t root = strlen(f->real), n;
	const char *why;

	(void)snprintf(link, sizeof link, "%s%s", f->real, e->path);
	if (realpath(link, to) == NULL || lstat(to, &e->sb) != 0) {
		if (folder_is_absent(errno)) {
			refuse(e, "a link that leads nowhere");
		} else {
			fail(e, errno);
		}
		return false;
	}
	n = strlen(to);
	memcpy(to + n, "/", 2);
	why = why_not_follow(f, e, link, to);
	if (why != NULL) {
		refuse(e, why);
		return false;
	}
	to[n] = '\0';
	memcpy(e->path, to + root, n - root + 1);
	return true;
}

/* Only a file that has the value of a key may end in NAME_BESIDE. */
static bool is_misnamed(const char *name, const struct stat *sb)
{
	char copy[NAME_MAX + 1];

	return slice_ends(slice_str(name), NAME_BESIDE) &&
	       (S_ISDIR(sb->st_mode) || name_is_invalid(slice_str(name), copy));
}

void entry_refuse(struct dir_entry *e, const char *why)
{
	if (why != NULL && (e->kind == ENTRY_FILE || e->kind == ENTRY_FOLDER)) {
		refuse(e, why);
	}
}

void entry_look(const struct folder *f, int at, const char *name,
		struct dir_entry *e)
{
	size_t n = strlen(e->path), length = strlen(name);

	e->is_link = false;
	e->sb.st_mode = 0;
	e->complete_stamp = 0;
	if (n + 1 + length >= PATH_MAX) {
		refuse(e, "the path is too long");
		return;
	}
	if (n > 0) {
		e->path[n++] = '/';
	}
	memcpy(e->path + n, name, length + 1);
	if (fstatat(at, name, &e->sb, AT_SYMLINK_NOFOLLOW) != 0) {
		fail(e, errno);
		return;
	}
	e->is_link = S_ISLNK(e->sb.st_mode);
	if (e->is_link && !follow(f, e)) {
		return;
	}
	if (is_misnamed(name, &e->sb)) {
		refuse(e, "no key has this name; rename it");
	} else if (S_ISDIR(e->sb.st_mode)) {
		e->kind = ENTRY_FOLDER;
		e->behind_link = e->behind_link || e->is_link;
		if (faccessat(at, name, R_OK | X_OK, AT_EACCESS) != 0) {
			fail(e, errno);
		}
	} else if (S_ISREG(e->sb.st_mode)) {
		e->kind = ENTRY_FILE;
	} else {
		refuse(e, "not a regular file");
	}
}

/* With O_NONBLOCK, a FIFO that has just taken the name cannot stop us. */
int entry_open(const struct folder *f, int at, struct dir_entry *e)
{
	size_t part = folder_part(e->path, strlen(e->path));
	int above = e->is_link ? folder_open(f, e->path, part) : at;
	int flags = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC |
		    (e->kind == ENTRY_FOLDER ? O_DIRECTORY : 0);
	int fd = above < 0 ? -1 : openat(above, e->path + part, flags);

	if (fd < 0) {
		fail(e, errno);
	}
	if (e->is_link && above >= 0) {
		(void)close(above);
	}
	return fd;
}

/* Reads as many bytes as e->sb says that there are. */
static void read_bytes(int fd, struct dir_entry *e, struct arena *a,
		       struct slice *value)
{
	size_t size = (size_t)e->sb.st_size, n = 0;
	ssize_t got = 1;
	uint8_t *p;

	if (!S_ISREG(e->sb.st_mode) || size > READ_MAX_VALUE) {
		refuse(e, S_ISREG(e->sb.st_mode) ? "larger than 64 MiB"
						 : "not a regular file");
		return;
	}
	p = arena_alloc(a, size + 1);
	while (p != NULL && n < size && got > 0) {
		got = pread(fd, p + n, size - n, (off_t)n);
		n += got > 0 ? (size_t)got : 0;
	}
	if (p == NULL || got < 0) {
		fail(e, p == NULL ? ENOMEM : errno);
	}
	*value = slice_of(p, n);
}

static bool is_unchanged(const struct stat *a, const struct stat *b)
{
	return a->st_size == b->st_size &&
	       a->st_ctim.tv_sec == b->st_ctim.tv_sec &&
	       a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

static bool is_complete(const struct dir_entry *e)
{
	return e->complete_stamp != 0 &&
	       e->complete_stamp == read_stamp(&e->sb);
}

bool entry_read(const struct folder *f, int at, struct dir_entry *e,
		struct arena *a, struct slice *value)
{
	int fd = entry_open(f, at, e);

	for (int i = 0; fd >= 0 && e->kind == ENTRY_FILE; i++) {
		struct stat sb;

		if (fstat(fd, &sb) != 0) {
			fail(e, errno);
		} else if (i > 0 && is_unchanged(&sb, &e->sb)) {
			break;
		} else if (i == TRIES) {
			if (f->busy->wait_ms > 0) {
				refuse(e,
				       "it changes faster than it can be read");
			}
			break;
		} else {
			e->sb = sb;
			read_bytes(fd, e, a, value);
			if (e->kind == ENTRY_FILE && !is_complete(e) &&
			    !busy_await_file(f->busy, fd, e->path, &sb)) {
				refuse(e, "it is still open for writing; close "
					  "it, or touch it if it is closed");
			}
		}
	}
	if (fd >= 0) {
		(void)close(fd);
	}
	return e->kind == ENTRY_FILE;
}

struct store_version read_version(const struct stat *sb, struct slice value)
{
	struct kv_hash hash = kv_hash(value);
	struct store_version v = {.a = (uint64_t)sb->st_mtim.tv_sec *
					   1000000000 +
				       (uint64_t)sb->st_mtim.tv_nsec};

	memcpy(&v.b, hash.b, sizeof v.b);
	/* `b` has the time as well: an older file is no restored backup. */
	v.b ^= v.a;
	v.a = KV_MAX(v.a % INT64_MAX, 1);
	return v;
}

uint64_t read_digest(struct store_version version)
{
	return version.a ^ version.b;
}

struct store_version read_expanded_version(struct slice value)
{
	static const struct stat timeless = {.st_mtim.tv_nsec = 1};

	return read_version(&timeless, value);
}

uint64_t read_stamp(const struct stat *sb)
{
	const int64_t parts[] = {(int64_t)sb->st_dev, (int64_t)sb->st_ino,
				 sb->st_size,	      sb->st_mtim.tv_sec,
				 sb->st_mtim.tv_nsec, sb->st_ctim.tv_sec,
				 sb->st_ctim.tv_nsec};
	struct kv_hash hash = kv_hash(slice_of(parts, sizeof parts));
	uint64_t stamp;

	memcpy(&stamp, hash.b, sizeof stamp);
	return stamp;
}

int64_t read_age_ms(const struct stat *sb, const struct timespec *now)
{
	return (now->tv_sec - sb->st_ctim.tv_sec) * 1000 +
	       (now->tv_nsec - sb->st_ctim.tv_nsec) / 1000000;
}

bool read_is_recent(const struct stat *sb, const struct timespec *now)
{
	return read_age_ms(sb, now) < (sb->st_ctim.tv_nsec == 0 ? 2500 : 500);
}

bool entry_may_be_file(const struct dir_entry *e)
{
	return e->kind == ENTRY_FILE ||
	       (e->kind == ENTRY_UNREADABLE && !S_ISDIR(e->sb.st_mode));
}

bool entry_may_be_folder(const struct dir_entry *e)
{
	return e->kind == ENTRY_FOLDER ||
	       (e->kind == ENTRY_UNREADABLE && !S_ISREG(e->sb.st_mode));
}

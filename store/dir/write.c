/* write.c: puts and deletes files. */
#include "store/dir/write.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "store/dir/inherit.h"
#include "store/dir/read.h"

#define LOCK_WAIT_MS 5000
/* Up to this many operations sync their own files. For more, it is faster to
 * sync the whole file system. */
#define FEW 16
#define FILE_NAME_SIZE (NAME_MAX + sizeof NAME_BESIDE)

/* What is kept of an operation from one step to the next. */
struct item {
	struct store_op *op;
	char *path;
	size_t part;   /* this much of `path` is the temporary file's folder */
	char temp[48]; /* its name; "" if there is none */
};

struct batch {
	struct folder *f;
	struct store_write *req;
	struct item *items;
	struct arena arena, value;
	bool few;	   /* see FEW */
	dev_t device;	   /* of the folder */
	int sync_errnum;   /* 0, or why a sync has failed */
	struct kv_err err; /* of the operation at hand */
};

static int fail(struct batch *b, const struct item *it, int errnum)
{
	if (errnum == ENOTDIR || errnum == ELOOP || errnum == EISDIR) {
		char shown[SLICE_PRINT_MAX];

		return kv_fail(
		    &b->err, KV_DENIED,
		    "dir: cannot write %s/%s: a link or special file "
		    "is in the way; remove it",
		    b->f->path,
		    slice_print(slice_str(it->path), shown, sizeof shown));
	}
	return folder_fail(b->f, "write", it->path, errnum, &b->err);
}

/* Syncs a file or folder now, unless sync_all() will cover it. */
static void sync_one(struct batch *b, int fd)
{
	struct stat sb;
	bool covered = !b->few && fstat(fd, &sb) == 0 && sb.st_dev == b->device;

	if (!covered && fsync(fd) != 0 && errno != EINVAL) {
		b->sync_errnum = errno;
	}
}

static void sync_all(struct batch *b)
{
	if (!b->few && syncfs(b->f->fd) != 0) {
		b->sync_errnum = errno;
	}
}

/* Opens the deepest folder on the item's path that exists, and sets *part to
 * the length of its path. -1: see errno. */
static int open_deepest(const struct batch *b, const struct item *it,
			size_t *part)
{
	int fd;

	*part = folder_part(it->path, strlen(it->path));
	while ((fd = folder_open(b->f, it->path, *part)) < 0 && *part > 0 &&
	       (errno == ENOENT || errno == ENOTDIR)) {
		*part = folder_part(it->path, *part - 1);
	}
	return fd;
}

/* Finds where the value of `segment` belongs in the folder `at`: under that
 * name, or beside it. *type is of what is there now, or 0. False: see errno. */
static bool find_file(int at, const char *segment, char name[FILE_NAME_SIZE],
		      mode_t *type)
{
	if (!folder_type_of(at, segment, type)) {
		return false;
	}
	if (*type == S_IFDIR || *type == 0) {
		bool is_folder = *type == S_IFDIR;

		(void)snprintf(name, FILE_NAME_SIZE, "%s%s", segment,
			       NAME_BESIDE);
		if (!folder_type_of(at, name, type)) {
			return false;
		}
		if (is_folder || *type != 0) {
			return true;
		}
	}
	(void)snprintf(name, FILE_NAME_SIZE, "%s", segment);
	return true;
}

/* ---- 1: temporary files -------------------------------------------------- */

/* Sets the owner and permissions of the temporary file `fd`, which is in `at`.
 */
static bool set_access(const struct batch *b, const struct item *it, int at,
		       int fd)
{
	const char *rest = it->path + it->part;
	bool folder_exists = strchr(rest, '/') == NULL;
	char name[FILE_NAME_SIZE];
	mode_t type = 0;

	if (folder_exists && !find_file(at, rest, name, &type)) {
		return false;
	}
	return inherit_access(b->f, fd, at, type == S_IFREG ? name : NULL);
}

/* The file gets the exact time, so that each put has a version of its own. */
static bool fill(struct batch *b, const struct item *it, int at, int fd)
{
	struct store_op *op = it->op;
	struct timespec now[2];
	struct stat sb;

	for (size_t n = 0; n < op->value.n;) {
		ssize_t put = write(fd, op->value.p + n, op->value.n - n);

		if (put < 0) {
			return false;
		}
		n += (size_t)put;
	}
	(void)clock_gettime(CLOCK_REALTIME, &now[0]);
	now[1] = now[0];
	(void)futimens(fd, now);
	if (!set_access(b, it, at, fd)) {
		return false;
	}
	sync_one(b, fd);
	if (fstat(fd, &sb) != 0) {
		return false;
	}
	op->version = read_version(&sb, op->value);
	return true;
}

static int stage(struct batch *b, struct item *it)
{
	int at = open_deepest(b, it, &it->part), fd, rv = KV_OK;
	struct timespec now;

	PRE(it->op->kind == STORE_OP_PUT && it->temp[0] == '\0');
	if (at < 0) {
		return fail(b, it, errno);
	}
	(void)clock_gettime(CLOCK_REALTIME, &now);
	(void)snprintf(it->temp, sizeof it->temp, NAME_TEMPORARY "%x-%lx-%x",
		       (unsigned)getpid(), (unsigned long)now.tv_nsec,
		       (unsigned)(it - b->items));
	fd =
	    openat(at, it->temp, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0 || !fill(b, it, at, fd)) {
		rv = fail(b, it, errno);
	}
	if (fd >= 0 && close(fd) != 0 && rv == KV_OK) {
		rv = fail(b, it, errno);
	}
	if (rv != KV_OK) {
		if (fd >= 0) {
			(void)unlinkat(at, it->temp, 0);
		}
		it->temp[0] = '\0';
	}
	(void)close(at);
	return rv;
}

/* ---- 2: guards, renames and unlinks -------------------------------------- */

/* Checks the guard of a key that has the file `name`, or none if it is NULL. */
static int check_guard(struct batch *b, const struct item *it, int at,
		       const char *name)
{
	const struct store_op *op = it->op;
	char shown[SLICE_PRINT_MAX];
	int rv = KV_OK;

	if (name == NULL && op->kind == STORE_OP_DELETE) {
		rv = KV_KEY_NOT_FOUND;
	} else if (name != NULL && op->guard == STORE_GUARD_ABSENT) {
		rv = KV_KEY_EXISTS;
	} else if (name == NULL && op->guard == STORE_GUARD_VERSION) {
		rv = KV_KEY_MODIFIED;
	} else if (op->guard == STORE_GUARD_VERSION) {
		struct dir_entry e = {.kind = ENTRY_FILE};
		struct slice value;

		(void)snprintf(e.path, sizeof e.path, "%s", name);
		arena_reset(&b->value);
		if (!entry_read(b->f, at, &e, &b->value, &value) &&
		    e.kind != ENTRY_MISSING) {
			return fail(b, it, e.errnum != 0 ? e.errnum : EFBIG);
		}
		if (e.kind == ENTRY_MISSING ||
		    !store_version_eq(read_version(&e.sb, value), op->expect)) {
			rv = KV_KEY_MODIFIED;
		}
	}
	return rv == KV_OK
		   ? KV_OK
		   : kv_fail_tagged(&b->err, rv, KV_TAG_NAMES_KEY,
				    "dir: key %s: %s",
				    slice_print(op->key, shown, sizeof shown),
				    kv_status_text(rv));
}

/* Gives the item's temporary file its name. */
static int place(struct batch *b, struct item *it, int at, const char *name,
		 bool replace)
{
	int from = folder_open(b->f, it->path, it->part), rv = KV_OK;

	PRE(it->temp[0] != '\0');
	if (from < 0 ||
	    (replace ? renameat(from, it->temp, at, name)
		     : folder_rename_new(from, it->temp, at, name)) != 0) {
		rv = errno == EEXIST && it->op->guard == STORE_GUARD_ABSENT
			 ? check_guard(b, it, at, name)
			 : fail(b, it, errno);
	} else {
		it->temp[0] = '\0';
	}
	if (from >= 0) {
		(void)close(from);
	}
	return rv;
}

/* Does the operation in the folder `at`, where the key has this name. */
static int change(struct batch *b, struct item *it, int at, const char *segment)
{
	char name[FILE_NAME_SIZE];
	mode_t type;
	int rv;

	if (!find_file(at, segment, name, &type)) {
		return fail(b, it, errno);
	}
	if (type != 0 && type != S_IFREG) {
		return fail(b, it, ELOOP);
	}
	rv = check_guard(b, it, at, type == 0 ? NULL : name);
	if (rv == KV_OK && it->op->kind == STORE_OP_PUT) {
		rv = place(b, it, at, name, type != 0);
	} else if (rv == KV_OK && unlinkat(at, name, 0) != 0) {
		rv = fail(b, it, errno);
	}
	if (rv == KV_OK) {
		sync_one(b, at);
	}
	return rv;
}

/* Makes the folder `name` and opens it. `type` is of what has that name now. A
 * file steps aside first: it is the same key there, whether the folder exists
 * or not. */
static int make_folder(struct batch *b, int at, const char *name, mode_t type)
{
	char beside[FILE_NAME_SIZE];
	int fd;

	(void)snprintf(beside, sizeof beside, "%s%s", name, NAME_BESIDE);
	if (type == S_IFREG && folder_rename_new(at, name, at, beside) != 0) {
		errno = errno == EEXIST ? ENOTDIR : errno;
		return -1;
	}
	fd = folder_make(b->f, at, name);
	if (fd >= 0) {
		sync_one(b, at);
	}
	return fd;
}

static int apply(struct batch *b, struct item *it)
{
	size_t part, n;
	int at = open_deepest(b, it, &part);
	int rv = at < 0 ? fail(b, it, errno) : KV_OK;

	while (rv == KV_OK &&
	       it->path[part + (n = strcspn(it->path + part, "/"))] != '\0') {
		char name[NAME_MAX + 1];
		int above = at;
		mode_t type;

		(void)snprintf(name, sizeof name, "%.*s", (int)n,
			       it->path + part);
		if (!folder_type_of(at, name, &type)) {
			rv = fail(b, it, errno);
		} else if (type == S_IFLNK) {
			rv = fail(b, it, ELOOP);
		} else {
			rv = check_guard(b, it, at, NULL);
		}
		if (rv == KV_OK) {
			at = make_folder(b, above, name, type);
			rv = at < 0 ? fail(b, it, errno) : KV_OK;
			(void)close(above);
			part += n + 1;
		}
	}
	if (rv == KV_OK) {
		rv = change(b, it, at, it->path + part);
	}
	if (at >= 0) {
		(void)close(at);
	}
	return rv;
}

/* Removes an unused temporary file, and the folders that have become empty. */
static void clean_up(struct batch *b, const struct item *it)
{
	size_t end = folder_part(it->path, strlen(it->path));
	bool gone = true;
	int at;

	if (it->temp[0] != '\0' &&
	    (at = folder_open(b->f, it->path, it->part)) >= 0) {
		(void)unlinkat(at, it->temp, 0);
		(void)close(at);
	}
	while (gone && end > 0) {
		size_t part = folder_part(it->path, end - 1);
		char name[NAME_MAX + 1];

		(void)snprintf(name, sizeof name, "%.*s", (int)(end - 1 - part),
			       it->path + part);
		at = folder_open(b->f, it->path, part);
		if (at >= 0) {
			mode_t type;

			gone = folder_prune(at, name, true) ||
			       (folder_type_of(at, name, &type) && type == 0);
			(void)close(at);
		}
		end = part;
	}
}

/* ---- the whole write ----------------------------------------------------- */

/* Notes an operation's result. The first failure is that of the write. */
static void note(struct batch *b, struct store_op *op, int status)
{
	bool harmless =
	    status == KV_KEY_NOT_FOUND && op->guard == STORE_GUARD_NONE;

	op->status = status;
	if (status != KV_OK && !harmless && b->req->err.status == KV_OK) {
		b->req->err = b->err;
	}
}

static int prepare(struct batch *b, const struct store *st)
{
	struct store_write *req = b->req;
	struct stat sb;
	int rv = folder_enter(b->f, &req->err);

	if (rv != KV_OK) {
		return rv;
	}
	/* A read-only disk is not the fault of any key. */
	if (fstat(b->f->fd, &sb) != 0 ||
	    (faccessat(b->f->fd, ".", W_OK, 0) != 0 && errno == EROFS)) {
		return folder_fail(b->f, "write to", "", errno, &req->err);
	}
	b->device = sb.st_dev;
	b->items = arena_alloc(&b->arena, req->n_ops * sizeof *b->items);
	for (size_t i = 0; i < req->n_ops; i++) {
		struct slice key =
		    store_stored_key(st, &b->arena, req->ops[i].key);
		char path[PATH_MAX], *copy = NULL;

		if (key.p != NULL && name_of_key(key, path)) {
			copy = arena_memdup(&b->arena, path, strlen(path) + 1);
		}
		if (copy == NULL || b->items == NULL) {
			return folder_fail(b->f, "write to", "", ENOMEM,
					   &req->err);
		}
		b->items[i] = (struct item){.op = &req->ops[i], .path = copy};
	}
	if (!folder_lock(b->f, LOCK_WAIT_MS)) {
		return kv_fail_tagged(&req->err, KV_TIMED_OUT, KV_TAG_REMEDY,
				      "dir: another process has locked %s",
				      b->f->path);
	}
	return KV_OK;
}

static void run(struct batch *b)
{
	struct item *it, *end = b->items + b->req->n_ops;
	bool staged;

	for (it = b->items; it < end; it++) {
		int rv = it->op->kind == STORE_OP_PUT ? stage(b, it) : KV_OK;

		if (rv != KV_OK) {
			note(b, it->op, rv);
		}
	}
	sync_all(b);
	staged = b->sync_errnum == 0;
	for (it = b->items; staged && it < end; it++) {
		if (it->op->status == KV_CANCELED) {
			note(b, it->op, apply(b, it));
		}
	}
	for (it = b->items; it < end; it++) {
		if (it->op->status != KV_OK ||
		    it->op->kind == STORE_OP_DELETE) {
			it->op->version = (struct store_version){0};
			clean_up(b, it);
		}
	}
	sync_all(b);
	if (b->sync_errnum != 0) {
		(void)folder_fail(b->f, "sync", "", b->sync_errnum,
				  &b->req->err);
	}
	for (it = b->items; b->sync_errnum != 0 && it < end; it++) {
		if (it->op->status == KV_OK) {
			it->op->status = b->req->err.status =
			    KV_UNKNOWN_OUTCOME;
			b->req->settled = true;
		}
	}
}

void write_files(const struct store *st, struct folder *f,
		 struct store_write *req)
{
	struct batch b = {.f = f, .req = req, .few = req->n_ops <= FEW};

	if (prepare(&b, st) == KV_OK) {
		run(&b);
		folder_unlock(f);
	}
	arena_free(&b.arena);
	arena_free(&b.value);
}

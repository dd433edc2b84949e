/* place.c: checks paths with stat() and access(); see place.h. */
#include "store/sqlite/place.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/base/files/path.h"
#include "store/base/mem.h"

static int check_folder(const char *path, struct kv_err *err)
{
	const char *slash = strrchr(path, '/');
	char *dir = kv_strdup(path);
	int rv = KV_OK;

	PRE(slash != NULL);
	if (dir == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "no memory to open a store");
	}
	dir[slash == path ? 1 : slash - path] = '\0';
	if (access(dir, F_OK) != 0) {
		rv = kv_fail(err, KV_BAD_ARGUMENT,
			     "%s: its directory cannot be accessed (%s): "
			     "create it first",
			     path, strerror(errno));
	} else if (access(dir, W_OK | X_OK) != 0) {
		rv = kv_fail(err, KV_DENIED,
			     "%s: cannot create a file in its directory (%s)",
			     path, strerror(errno));
	}
	kv_free(dir);
	return rv;
}

int place_check(const char *path, bool create, struct kv_err *err)
{
	struct stat sb;

	if (stat(path, &sb) != 0 && errno == ENOENT) {
		return create ? check_folder(path, err)
			      : kv_fail(err, KV_KEY_NOT_FOUND,
					"%s: no such file", path);
	}
	if (stat(path, &sb) != 0) {
		return kv_fail(err,
			       errno == EACCES ? KV_DENIED : KV_BAD_ARGUMENT,
			       "%s: %s", path, strerror(errno));
	}
	if (!S_ISREG(sb.st_mode)) {
		return kv_fail(err, KV_BAD_ARGUMENT, "%s: not a regular file",
			       path);
	}
	if (access(path, R_OK) != 0) {
		return kv_fail(err, KV_DENIED, "%s: %s", path, strerror(errno));
	}
	return KV_OK;
}

static bool stat_folder(const char *path, struct stat *sb)
{
	int n = (int)(path_name(path) - path);
	char folder[PATH_MAX];

	return snprintf(folder, sizeof folder, "%.*s", n == 0 ? 1 : n,
			n == 0 ? "." : path) < PATH_MAX &&
	       stat(folder, sb) == 0;
}

/* For files that do not exist: have they the same folder and the same name? */
static bool same_missing(const char *a, const char *b)
{
	struct stat x, y;

	return strcmp(path_name(a), path_name(b)) == 0 && stat_folder(a, &x) &&
	       stat_folder(b, &y) && x.st_dev == y.st_dev &&
	       x.st_ino == y.st_ino;
}

bool place_same(const char *a, const char *b)
{
	struct stat x, y;
	bool x_there = stat(a, &x) == 0;
	bool y_there = stat(b, &y) == 0;

	if (x_there && y_there) {
		return x.st_dev == y.st_dev && x.st_ino == y.st_ino;
	}
	return !x_there && !y_there && same_missing(a, b);
}

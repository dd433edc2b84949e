/* place.c: resolves and compares the paths of folders. */
#include "store/dir/place.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "store/dir/folder.h"

/* Writes the path from the root, with no '/' at the end: the root is "". */
static bool from_root(const char *path, char out[PATH_MAX])
{
	char here[PATH_MAX] = "";
	int n;

	if (path[0] != '/' && getcwd(here, sizeof here) == NULL) {
		return false;
	}
	while (path[0] == '.' && path[1] == '/') {
		path += 1 + strspn(path + 1, "/");
	}
	n = snprintf(out, PATH_MAX, "%s%s%s", here, strlen(here) > 1 ? "/" : "",
		     path);
	while (n > 0 && n < PATH_MAX && out[n - 1] == '/') {
		out[--n] = '\0';
	}
	errno = ENAMETOOLONG;
	return n < PATH_MAX;
}

/* Is the path wrong, or has the file system failed? */
static int status_of_path(int errnum)
{
	switch (errnum) {
	case EACCES:
		return KV_DENIED;
	case ELOOP:
	case ENAMETOOLONG:
	case ENOENT:
	case ENOTDIR:
		return KV_BAD_ARGUMENT;
	default:
		return KV_NOT_REACHABLE;
	}
}

int dir_place_find(const char *path, bool create, char **absolute,
		   struct kv_err *err)
{
	char whole[PATH_MAX];
	struct stat sb;
	bool found = stat(path, &sb) == 0;

	if (!found && errno == ENOENT && !create) {
		return kv_fail(err, KV_KEY_NOT_FOUND, "%s: no such folder",
			       path);
	}
	if ((!found && errno != ENOENT) || !from_root(path, whole)) {
		return kv_fail(err, status_of_path(errno), "%s: %s", path,
			       strerror(errno));
	}
	if (found && !S_ISDIR(sb.st_mode)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: not a folder; to copy this file as one "
			       "key, use its folder with --include /NAME; to "
			       "expand it into keys, use file:",
			       path);
	}
	*absolute = kv_strdup(whole[0] == '\0' ? "/" : whole);
	if (*absolute == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "no memory to open a store");
	}
	whole[folder_part(whole, strlen(whole))] = '\0';
	if (!found && access(whole, F_OK) != 0) {
		kv_free(*absolute);
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "%s: its parent folder does not exist: create it "
		    "first",
		    path);
	}
	return KV_OK;
}

/* Resolves the links in as much of a path as exists, and adds a '/'. */
static bool resolve(const char *path, char out[2 * PATH_MAX])
{
	char whole[PATH_MAX], head[PATH_MAX], real[PATH_MAX] = "";
	size_t n;

	if (!from_root(path, whole)) {
		return false;
	}
	for (n = strlen(whole); n > 0; n = folder_part(whole, n) - 1) {
		(void)snprintf(head, sizeof head, "%.*s", (int)n, whole);
		if (realpath(head, real) != NULL) {
			break;
		}
	}
	return snprintf(out, (size_t)2 * PATH_MAX, "%s%s/",
			n == 0 || real[1] == '\0' ? "" : real, whole + n) > 0;
}

bool dir_place_same(const char *a, const char *b)
{
	char x[2 * PATH_MAX], y[2 * PATH_MAX];
	struct stat p, q;

	if (stat(a, &p) == 0 && stat(b, &q) == 0) {
		return p.st_dev == q.st_dev && p.st_ino == q.st_ino;
	}
	return resolve(a, x) && resolve(b, y) && strcmp(x, y) == 0;
}

bool dir_place_same_store(const struct store *a, const struct store *b)
{
	return dir_place_same(a->uri->path, b->uri->path);
}

char *dir_place_tree(const struct uri *u)
{
	char folder[2 * PATH_MAX], prefix[PATH_MAX] = "";
	char whole[3 * PATH_MAX];

	if (u->path == NULL || !resolve(u->path, folder) ||
	    (u->prefix_n > 0 &&
	     !name_of_key(slice_of(u->prefix, u->prefix_n), prefix))) {
		return NULL;
	}
	(void)snprintf(whole, sizeof whole, "%s%s%s", folder, prefix,
		       u->prefix_n > 0 ? "/" : "");
	/* A source also follows a link in its prefix. */
	return kv_strdup(resolve(whole, folder) ? folder : whole);
}

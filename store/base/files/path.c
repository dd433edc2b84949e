/* path.c: makes paths absolute. */
#include "store/base/files/path.h"

#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "store/base/mem.h"

/* Only the folder is resolved: the result must be the same before and after the
 * file itself is made. */
char *path_absolute(const char *path)
{
	const char *slash = strrchr(path, '/');
	const char *base = slash == NULL ? path : slash + 1;
	char real[PATH_MAX];
	char *folder, *out;

	if (slash == NULL) {
		folder = kv_strdup(".");
	} else {
		folder = kv_asprintf("%.*s", (int)(slash - path + 1), path);
	}
	if (folder == NULL) {
		return NULL;
	}
	if (realpath(folder, real) == NULL) {
		out = kv_strdup(path);
	} else {
		out = kv_asprintf("%s/%s", real, base);
	}
	kv_free(folder);
	return out;
}

const char *path_name(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash == NULL ? path : slash + 1;
}

const char *path_file_id(const char *path, char id[PATH_FILE_ID_MAX])
{
	struct stat file;

	id[0] = '\0';
	if (stat(path, &file) == 0) {
		(void)snprintf(id, PATH_FILE_ID_MAX, "%ju:%ju",
			       (uintmax_t)file.st_dev, (uintmax_t)file.st_ino);
	}
	return id;
}

/* Removes empty segments, "." and "..". `out` has room for one more byte than
 * `path`. */
static void clean(const char *path, char *out)
{
	size_t n = 0;

	for (const char *p = path; *p != '\0'; p += *p == '/') {
		size_t len = strcspn(p, "/");

		if (len == 2 && p[0] == '.' && p[1] == '.') {
			while (n > 0 && out[--n] != '/') {
			}
		} else if (len > 1 || (len == 1 && *p != '.')) {
			out[n++] = '/';
			memcpy(out + n, p, len);
			n += len;
		}
		p += len;
	}
	out[0] = '/';
	out[KV_MAX(n, 1)] = '\0';
}

char *path_as_written(const char *path)
{
	char *here = path[0] == '/' ? kv_strdup("") : path_absolute("");
	char *whole = here == NULL ? NULL : kv_asprintf("%s%s", here, path);
	char *out = whole == NULL ? NULL : kv_calloc(1, strlen(whole) + 2);

	if (out != NULL) {
		clean(whole, out);
	}
	kv_free(whole);
	kv_free(here);
	return out;
}

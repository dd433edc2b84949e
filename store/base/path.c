/* path.c: see path.h. */
#include "store/base/path.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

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

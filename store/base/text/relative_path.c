/* relative_path.c: explains a relative path; see relative_path.h. */
#include "store/base/text/relative_path.h"

#include <limits.h>
#include <unistd.h>

void relative_path_explain(const char *path, struct kv_err *err)
{
	char directory[PATH_MAX];

	if (err == NULL || path[0] == '/') {
		return;
	}
	kv_append(err, "; the path is relative to the current directory");
	if (getcwd(directory, sizeof directory) != NULL) {
		kv_append(err, " (%s)", directory);
	}
	kv_append(err, ", so use an absolute one");
}

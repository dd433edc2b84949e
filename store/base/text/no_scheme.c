/* no_scheme.c: guesses which scheme a text lacks; see no_scheme.h. */
#include "store/base/text/no_scheme.h"

#include <string.h>
#include <sys/stat.h>

static bool has_sqlite_suffix(const char *path)
{
	const char *suffix = strrchr(path, '.');

	return suffix != NULL && (strcmp(suffix, ".db") == 0 ||
				  strncmp(suffix, ".sqlite", 7) == 0);
}

int no_scheme_fail(const char *what, const char *text, struct kv_err *err)
{
	struct stat st;
	bool exists = stat(text, &st) == 0;

	if (exists && S_ISDIR(st.st_mode)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: for a folder, write dir:%s", what, text);
	}
	if (has_sqlite_suffix(text)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: for an SQLite file, write sqlite:%s", what,
			       exists ? text : "FILE");
	}
	if (exists) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "%s: to read a document or an export, write file:%s", what,
		    text);
	}
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "%s: expected a URI with a scheme, such as "
		       "etcd://host:2379/prefix, sqlite:FILE or dir:FOLDER",
		       what);
}

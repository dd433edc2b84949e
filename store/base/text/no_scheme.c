/* no_scheme.c: guesses which scheme a text lacks; see no_scheme.h. */
#include "store/base/text/no_scheme.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool has_sqlite_suffix(const char *path)
{
	const char *suffix = strrchr(path, '.');

	return suffix != NULL && (strcmp(suffix, ".db") == 0 ||
				  strncmp(suffix, ".sqlite", 7) == 0);
}

/* etcd's snapshots are usually named *.db, too. */
static bool has_other_contents(const char *path)
{
	static const char signature[] = "SQLite format 3";
	char head[sizeof signature], wal[PATH_MAX];
	ssize_t n;
	int fd;

	/* If this process uses the file, close() would drop SQLite's locks. */
	(void)snprintf(wal, sizeof wal, "%s-wal", path);
	if (access(wal, F_OK) == 0) {
		return false;
	}
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	if (fd < 0) {
		return false;
	}
	n = pread(fd, head, sizeof head, 0);
	(void)close(fd);
	return n == sizeof head && memcmp(head, signature, sizeof head) != 0;
}

int no_scheme_fail(const char *what, const char *text, struct kv_err *err)
{
	struct stat st;
	bool exists = stat(text, &st) == 0;

	if (exists && S_ISDIR(st.st_mode)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: for a folder, write dir:%s", what, text);
	}
	if (has_sqlite_suffix(text) && !has_other_contents(text)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: for an SQLite file, write sqlite:%s", what,
			       exists ? text : "FILE");
	}
	if (exists) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: to read a document, an export or an etcd "
			       "snapshot, write file:%s",
			       what, text);
	}
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "%s: expected a URI with a scheme, such as "
		       "etcd://host:2379/prefix, sqlite:FILE or dir:FOLDER",
		       what);
}

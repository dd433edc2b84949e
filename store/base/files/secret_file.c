/* secret_file.c: files that hold a password, a token or a private key. */
#include "store/base/files/secret_file.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "store/base/log.h"

/* Can every user read the file? All folders above it must allow that, too. */
static bool is_open(const char *path)
{
	char real[PATH_MAX];
	struct stat sb;

	if (realpath(path, real) == NULL || stat(real, &sb) != 0 ||
	    !S_ISREG(sb.st_mode) || (sb.st_mode & S_IROTH) == 0) {
		return false;
	}
	for (char *p = strrchr(real, '/'); p != NULL && p != real;
	     p = strrchr(real, '/')) {
		*p = '\0';
		if (stat(real, &sb) != 0 || (sb.st_mode & S_IXOTH) == 0) {
			return false;
		}
	}
	return true;
}

void secret_file_check(const char *who, const char *name, const char *path)
{
	if (is_open(path)) {
		LOG_WARN_ONCE("a secret file is readable by every user of this "
			      "machine: chmod o-r",
			      LOG_S("backend", who), LOG_S("option", name),
			      LOG_S("file", path));
	}
}

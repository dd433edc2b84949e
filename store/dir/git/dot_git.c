/* dot_git.c: recognizes the top of a working copy, and finds git's folder. */
#include "store/dir/git/dot_git.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define GITDIR "gitdir: "

static bool may_exist(const char *top, const char *name)
{
	char path[DOT_GIT_PATH_MAX];
	struct stat sb;

	(void)snprintf(path, sizeof path, "%s%s", top, name);
	return lstat(path, &sb) == 0 || errno != ENOENT;
}

bool dot_git_is_in(const char *top)
{
	char path[DOT_GIT_PATH_MAX];
	struct stat sb;

	(void)snprintf(path, sizeof path, "%s.git", top);
	if (lstat(path, &sb) != 0) {
		return false;
	}
	return !S_ISDIR(sb.st_mode) || may_exist(top, ".git/HEAD") ||
	       may_exist(top, ".git/index");
}

void dot_git_folder(const char *top, char path[DOT_GIT_PATH_MAX])
{
	char text[PATH_MAX] = "";
	int fd;

	(void)snprintf(path, DOT_GIT_PATH_MAX, "%s.git", top);
	fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (fd < 0) {
		return;
	}
	if (read(fd, text, sizeof text - 1) > 0 &&
	    strncmp(text, GITDIR, strlen(GITDIR)) == 0) {
		const char *named = text + strlen(GITDIR);

		text[strcspn(text, "\r\n")] = '\0';
		(void)snprintf(path, DOT_GIT_PATH_MAX, "%s%s",
			       named[0] == '/' ? "" : top, named);
	}
	(void)close(fd);
}

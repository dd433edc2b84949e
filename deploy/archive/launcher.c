/* launcher.c: bin/kvmirror of the archive. It is linked statically, and
 * replaces itself with the archive's own dynamic loader, which runs the
 * program:
 *
 *   bin/kvmirror --exec--> libexec/kvmirror (ld.so) --> lib/kvmirror/kvmirror
 *
 * The loader has that name because `ps` and `pkill` show it. It gets the
 * library path as an option, because the commands that kvmirror starts would
 * inherit a variable. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

#include "deploy/archive/preload.h"

#define EXIT_FAILED 3

[[noreturn]] static void fail(const char *path)
{
	int error = errno;

	(void)fprintf(
	    stderr, "kvmirror: cannot start: %s: %s%s\n", path, strerror(error),
	    error == ENOENT ? "; keep the archive's folder whole, and link to "
			      "bin/kvmirror instead of copying it"
			    : "");
	exit(EXIT_FAILED);
}

/* The folder above the one that has this program. */
static void find_top(char top[PATH_MAX])
{
	/* NOLINTNEXTLINE(performance-no-int-to-ptr) */
	const char *started_as = (const char *)getauxval(AT_EXECFN);

	/* A chroot may lack /proc. */
	if (realpath("/proc/self/exe", top) == NULL &&
	    realpath(started_as, top) == NULL) {
		fail(started_as);
	}
	for (int level = 0; level < 2; level++) {
		char *slash = strrchr(top, '/');

		if (slash != NULL) {
			*slash = '\0';
		}
	}
}

static char *find_part(const char *top, const char *name)
{
	char *path;

	if (asprintf(&path, "%s/%s", top, name) < 0) {
		fail(top);
	}
	if (access(path, R_OK) != 0) {
		fail(path);
	}
	return path;
}

int main(int argc, char **argv)
{
	enum { LOADER_WORDS = 5 };
	char **words = calloc(LOADER_WORDS + (size_t)argc + 1, sizeof *words);
	char top[PATH_MAX];

	find_top(top);
	if (words == NULL) {
		fail(top);
	}
	words[0] = find_part(top, "libexec/kvmirror");
	words[1] = "--inhibit-cache";
	words[2] = "--library-path";
	words[3] = "$ORIGIN"; /* the path itself could contain a colon */
	words[4] = find_part(top, "lib/kvmirror/kvmirror");
	for (int i = 1; i < argc; i++) {
		words[LOADER_WORDS + i - 1] = argv[i];
	}
	preload_hide();
	(void)execv(words[0], words);
	fail(words[0]);
}

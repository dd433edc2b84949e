/* suite.c: conformance BACKEND [GROUP,... [PATTERN]]: runs the named groups on
 * one server, or else every group on a server of its own. Exit code 77: the
 * backend cannot run here, and why is said. */
#include <signal.h>
#include <stdio.h>

#include "tests/conformance/suite.h"

static const struct group groups[] = {
    {"open", group_open},   {"single", group_single}, {"keys", group_keys},
    {"scan", group_scan},   {"write", group_write},   {"watch", group_watch},
    {"calls", group_calls}, {"server", group_server}, {"lock", group_lock},
    {"lease", group_lease}, {"share", group_share},   {"fan", group_fan},
    {"fence", group_fence},
};

enum { SKIPPED = 77, USAGE = 2 };

static const struct backend *find_backend(const char *name)
{
	for (size_t i = 0; i < suite_n_backends; i++) {
		if (strcmp(suite_backends[i]->name, name) == 0) {
			return suite_backends[i];
		}
	}
	return NULL;
}

static const struct group *find_group(const char *name)
{
	for (size_t i = 0; i < KV_COUNT(groups); i++) {
		if (strcmp(groups[i].name, name) == 0) {
			return &groups[i];
		}
	}
	return NULL;
}

static int usage(void)
{
	fprintf(stderr, "usage: conformance BACKEND [GROUP,... [PATTERN]]\n");
	for (size_t i = 0; i < suite_n_backends; i++) {
		fprintf(stderr, "  backend %s\n", suite_backends[i]->name);
	}
	for (size_t i = 0; i < KV_COUNT(groups); i++) {
		fprintf(stderr, "  group %s\n", groups[i].name);
	}
	return USAGE;
}

static int run_named(const struct backend *be, char *names)
{
	const struct group *named[KV_COUNT(groups)];
	size_t n = 0;
	int failed = 0;

	while (names != NULL) {
		const struct group *g = find_group(strsep(&names, ","));

		if (g == NULL || n == KV_COUNT(named)) {
			return usage();
		}
		named[n++] = g;
	}
	world_start_backend(be);
	for (size_t i = 0; i < n; i++) {
		failed += named[i]->run();
	}
	world_stop_backend();
	return failed == 0 ? 0 : 1;
}

static int run_all(const struct backend *be)
{
	int failed = 0;

	for (size_t i = 0; i < KV_COUNT(groups); i++) {
		world_start_backend(be);
		failed += groups[i].run();
		world_stop_backend();
	}
	return failed == 0 ? 0 : 1;
}

int main(int argc, char **argv)
{
	const struct backend *be = argc > 1 ? find_backend(argv[1]) : NULL;
	const char *why;

	/* As the program does: a broken connection is an error, not the end. */
	(void)signal(SIGPIPE, SIG_IGN);
	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	if (be == NULL) {
		return usage();
	}
	why = be->missing == NULL ? NULL : be->missing();
	if (why != NULL) {
		printf("SKIP: conformance of %s: %s\n", be->name, why);
		return SKIPPED;
	}
	if (argc > 3) {
		cmocka_set_test_filter(argv[3]);
	}
	return argc > 2 ? run_named(be, argv[2]) : run_all(be);
}

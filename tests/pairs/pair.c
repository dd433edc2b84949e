/* find_pairs.c: the suite of one pair:
 *
 *   pair SOURCE TARGET GROUP     pair etcd zk outage
 *
 * Kinds: sqlite, etcd, zk, consul, dir; groups: mirror, deletes, conflict,
 * outage, crash, loss, line-source, line-target (that end is far away). Both
 * stores are started once for a group and shared by its scenarios, each with
 * prefixes of its own; a pair of one kind is two servers (or files).
 * KVTEST_ONLY=NAME runs the one scenario of that name.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/pairs/suite.h"

enum { SCENARIOS_MAX = 32 };

static const struct group {
	const char *name;
	const struct scenario *scenarios;
	bool killed; /* servers are: they keep what they acknowledged */
	bool line;   /* there is one, before this end: */
	enum end far;
} groups[] = {
    {"mirror", scenarios_mirror, .killed = false},
    {"deletes", scenarios_deletes, .killed = false},
    {"conflict", scenarios_conflict, .killed = false},
    {"outage", scenarios_outage, .killed = true},
    {"crash", scenarios_crash, .killed = true},
    {"loss", scenarios_loss, .killed = true},
    {"line-source", scenarios_line, .line = true, .far = SOURCE},
    {"line-target", scenarios_line, .line = true, .far = TARGET},
};

struct run {
	struct suite *s;
	const struct scenario *scenario;
};

static void run_scenario(void **state)
{
	struct run *r = *state;
	unsigned long long from = process_clock();

	r->scenario->run(r->s);
	print_message("  %llu ms\n", process_clock() - from);
}

static bool applies(const struct suite *s, const struct scenario *sc)
{
	const char *only = getenv("KVTEST_ONLY");

	return (only == NULL || strcmp(only, sc->name) == 0) &&
	       (sc->when == NULL || sc->when(s));
}

static int run_group(const struct group *g, enum place_kind source,
		     enum place_kind target)
{
	struct CMUnitTest tests[SCENARIOS_MAX];
	struct run runs[SCENARIOS_MAX];
	struct suite s;
	char name[64];
	size_t n = 0;
	int failed;

	suite_open(&s, source, target, g->killed);
	if (g->line) {
		suite_lay_line(&s, g->far);
	}
	for (const struct scenario *sc = g->scenarios; sc->name != NULL; sc++) {
		if (applies(&s, sc)) {
			PRE(n < SCENARIOS_MAX);
			runs[n] = (struct run){&s, sc};
			tests[n] =
			    (struct CMUnitTest){.name = sc->name,
						.test_func = run_scenario,
						.initial_state = &runs[n]};
			n++;
		}
	}
	(void)snprintf(name, sizeof name, "%s to %s: %s", place_name(source),
		       place_name(target), g->name);
	failed = _cmocka_run_group_tests(name, tests, n, NULL, NULL);
	suite_close(&s);
	return failed;
}

int main(int argc, char **argv)
{
	enum place_kind source = argc == 4 ? place_named(argv[1]) : PLACES;
	enum place_kind target = argc == 4 ? place_named(argv[2]) : PLACES;
	const char *missing;

	if (source == PLACES || target == PLACES) {
		print_error("usage: pair SOURCE TARGET GROUP\n");
		return 2;
	}
	missing = place_missing(source);
	missing = missing == NULL ? place_missing(target) : missing;
	if (missing != NULL) {
		print_message("SKIP: %s\n", missing);
		return 77;
	}
	for (size_t i = 0; i < KV_COUNT(groups); i++) {
		if (strcmp(groups[i].name, argv[3]) == 0) {
			return run_group(&groups[i], source, target);
		}
	}
	print_error("no such group: %s\n", argv[3]);
	return 2;
}

/* abbreviations.c: every prefix of an option that a release accepted still
 * means that option. Each line of a release's options.txt has a command and its
 * options. If a new option fails this test, add the prefixes that it reports to
 * kept_abbreviations in agent/cli/cli.c. It runs in this directory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <glob.h>
#include <stdio.h>

#include "agent/cli/cli.h"

#define OPTIONS_MAX 100

struct released_command {
	char *name;
	const char *options[OPTIONS_MAX];
	size_t n;
};

/* Did the release take the first `length` letters for that option? */
static bool was_accepted(const struct released_command *c, const char *option,
			 size_t length)
{
	size_t matches = 0;

	for (size_t i = 0; i < c->n; i++) {
		if (strncmp(c->options[i], option, length) == 0) {
			matches++;
		}
	}
	return matches == 1 || length == strlen(option);
}

/* No option takes an empty value, and the error has the option's full name. */
static bool is_accepted(char *command, const char *option, size_t length)
{
	char word[64], expected[128];
	char *words[] = {"kvmirror", command, word, NULL};
	struct cli_args args;
	struct kv_err err = {0};
	size_t n = (size_t)snprintf(expected, sizeof expected, "%s: --%s",
				    command, option);

	(void)snprintf(word, sizeof word, "--%.*s=", (int)length, option);
	(void)!cli_parse(3, words, &args, &err);
	cli_args_clear(&args);
	if (strcmp(option, "route") == 0) { /* it is checked later */
		return args.n_args == 1;
	}
	return strncmp(err.text, expected, n) == 0 &&
	       (err.text[n] == ':' || err.text[n] == ' ');
}

static size_t count_lost(const char *path, char *line)
{
	char *rest = NULL, *word;
	struct released_command c = {.name = strtok_r(line, " \n", &rest)};
	size_t lost = 0;

	while ((word = strtok_r(NULL, " \n", &rest)) != NULL) {
		assert_true(c.n < OPTIONS_MAX);
		c.options[c.n++] = word;
	}
	for (size_t i = 0; i < c.n; i++) {
		const char *option = c.options[i];

		for (size_t n = 1; n <= strlen(option); n++) {
			if (was_accepted(&c, option, n) &&
			    !is_accepted(c.name, option, n)) {
				print_error("%s: %s --%.*s must mean --%s\n",
					    path, c.name, (int)n, option,
					    option);
				lost++;
			}
		}
	}
	return lost;
}

static void abbreviations_keep_their_meaning(void **state KV_UNUSED)
{
	glob_t releases;
	size_t lost = 0;

	assert_int_equal(glob("[0-9a-f]*/", 0, NULL, &releases), 0);
	for (size_t i = 0; i < releases.gl_pathc; i++) {
		char *path = kv_asprintf("%soptions.txt", releases.gl_pathv[i]);
		FILE *f = fopen(path, "r");
		char line[2048];

		assert_non_null(f);
		while (fgets(line, sizeof line, f) != NULL) {
			lost += count_lost(path, line);
		}
		(void)fclose(f);
		kv_free(path);
	}
	globfree(&releases);
	assert_int_equal(lost, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(abbreviations_keep_their_meaning)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

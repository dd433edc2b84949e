/* test_env_shell.c: random environment files, with sh as the judge. If kvmirror
 * accepts a file that the shell reads without complaint, both have the same
 * values. And kvmirror accepts every value that is properly quoted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "store/document/document.h"

#define TEXT_MAX 1024
#define FILES 200
#define PICK(seed, list) (list)[rand_r(seed) % (int)KV_COUNT(list)]

/* No word is a command, and the shell gets no PATH. */
static const char *const pieces[] = {
    "a",  "n", "x1", "B", "B=", " ",   "\t",   "\n",	   "#", " #", "'", "\"",
    "\\", "$", "`",  "~", ":",	"=",   "/",    "*",	   "{", "}",  "(", ")",
    "!",  "-", "%",  "@", "?",	"\\'", "\\\"", "\xc3\xbc", ";", "&",  "|"};
/* Outside of quotes, these last pieces are read as the dotenv libraries do. */
#define OPERATORS 3

static void add_value(FILE *f, unsigned *seed)
{
	static const char *const quotes[] = {"", "'", "\""};
	const char *quote = PICK(seed, quotes);

	fputs(quote, f);
	for (int i = rand_r(seed) % 6; i > 0; i--) {
		fputs(
		    pieces[rand_r(seed) % ((int)KV_COUNT(pieces) - OPERATORS)],
		    f);
	}
	fputs(quote, f);
}

static void add_any_line(FILE *f, unsigned *seed)
{
	static const char *const heads[] = {
	    "A=", "B=", " A=", "export A=", "export\tB=", "#A="};
	static const char *const tails[] = {"\n", " \n", " # it's\n", "\n\n"};

	fputs(PICK(seed, heads), f);
	add_value(f, seed);
	if (rand_r(seed) % 4 == 0) {
		add_value(f, seed);
	}
	fputs(PICK(seed, tails), f);
}

static void add_quoted_line(FILE *f, unsigned *seed)
{
	char quote = rand_r(seed) % 2 == 0 ? '\'' : '"';

	fprintf(f, "%c=%c", 'A' + rand_r(seed) % 2, quote);
	for (int i = rand_r(seed) % 10; i > 0; i--) {
		for (const char *c = PICK(seed, pieces); *c != '\0'; c++) {
			if (quote == '\'' && *c == '\'') {
				fputs("'\\'", f);
			} else if (quote == '"' &&
				   strchr("$`\"\\", *c) != NULL) {
				fputc('\\', f);
			}
			fputc(*c, f);
		}
	}
	fprintf(f, "%c\n", quote);
}

/* Writes "A|B" with the values, or "unset". False: kvmirror refuses the file.
 */
static bool read_with_kvmirror(const char *text, char values[TEXT_MAX])
{
	struct document d = {0};
	struct slice found[] = {slice_str("unset"), slice_str("unset")};

	if (document_parse(DOCUMENT_ENV, DOCUMENT_LISTS_JSON,
			   DOCUMENT_NAMES_FULL, slice_str(text), &d,
			   NULL) != KV_OK) {
		return false;
	}
	for (size_t i = 0; i < KV_COUNT(found); i++) {
		const struct document_pair *p =
		    document_find(&d, slice_str(i == 0 ? "/A" : "/B"));

		if (p != NULL) {
			found[i] = p->value;
		}
	}
	snprintf(values, TEXT_MAX, "%.*s|%.*s", (int)found[0].n, found[0].p,
		 (int)found[1].n, found[1].p);
	document_free(&d);
	return true;
}

/* Likewise. False: the shell fails. */
static bool read_with_shell(const char *text, char values[TEXT_MAX])
{
	static const char script[] = "eval \"$1\" 2>/dev/null; printf '%s|%s' "
				     "\"${A-unset}\" \"${B-unset}\"";
	const char *const variables[] = {"PATH=/nonexistent", "HOME=/home/x",
					 NULL};
	int ends[2], status;
	FILE *output;
	pid_t pid;

	assert_int_equal(pipe(ends), 0);
	pid = fork();
	if (pid == 0) {
		dup2(ends[1], STDOUT_FILENO);
		execle("/bin/sh", "sh", "-ec", script, "sh", text, NULL,
		       variables);
		_exit(1);
	}
	close(ends[1]);
	output = fdopen(ends[0], "r");
	values[fread(values, 1, TEXT_MAX - 1, output)] = '\0';
	fclose(output);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	return status == 0;
}

/* Returns how many of the files both have read. */
static int compare_files(void (*add_line)(FILE *f, unsigned *seed), int files)
{
	int compared = 0;

	for (int i = 1; i <= files; i++) {
		char text[TEXT_MAX], ours[TEXT_MAX], theirs[TEXT_MAX];
		FILE *f = fmemopen(text, sizeof text, "w");
		unsigned seed = (unsigned)i;

		for (int lines = 1 + i % 3; lines > 0; lines--) {
			add_line(f, &seed);
		}
		fclose(f);
		if (!read_with_kvmirror(text, ours) ||
		    !read_with_shell(text, theirs)) {
			continue;
		}
		if (strcmp(ours, theirs) != 0) {
			fail_msg("seed %d:\n%s\nkvmirror: %s\nsh: %s", i, text,
				 ours, theirs);
		}
		compared++;
	}
	return compared;
}

static void test_any_text(void **state KV_UNUSED)
{
	assert_true(compare_files(add_any_line, 5 * FILES) > FILES);
}

static void test_quoted_values(void **state KV_UNUSED)
{
	assert_int_equal(compare_files(add_quoted_line, FILES), FILES);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(test_any_text),
	    cmocka_unit_test(test_quoted_values),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}

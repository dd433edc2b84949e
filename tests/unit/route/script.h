/* script.h: the syntax of the scripts in stories/: sections, statements and
 * variables. The file that includes it gives the words their meaning. Nothing
 * here allocates memory. */
#ifndef KV_TEST_SCRIPT_H
#define KV_TEST_SCRIPT_H

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { MAX_LINES = 500, MAX_WIDTH = 128, MAX_WORDS = 12, MAX_VARIABLES = 16 };

struct statement {
	char word[MAX_WORDS][MAX_WIDTH];
	unsigned n;
};

static struct {
	const char *path;
	char lines[MAX_LINES][MAX_WIDTH];
	unsigned n_lines;
	char where[4096]; /* the current line, below the lines that led to it */
	struct {
		char name[MAX_WIDTH], value[MAX_WIDTH];
	} variables[MAX_VARIABLES];
	unsigned n_variables;
} script;

/* Returns false if the first word is not a built-in one. */
static bool run_builtin(struct statement *st);

[[noreturn, gnu::format(printf, 1, 2)]] static void
script_fail(const char *format, ...)
{
	static char message[1024];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(message, sizeof message, format, args);
	va_end(args);
	mock_assert(0, message, __FILE__, __LINE__);
	abort();
}

static bool is(const char *a, const char *b)
{
	return strcmp(a, b) == 0;
}

/* The rest of the text, or NULL if it does not begin with the prefix. */
static const char *after(const char *text, const char *prefix)
{
	size_t n = strlen(prefix);

	return strncmp(text, prefix, n) == 0 ? text + n : NULL;
}

static void append(char word[MAX_WIDTH], const char *text, size_t n)
{
	size_t used = strlen(word);

	if (used + n >= MAX_WIDTH) {
		script_fail("a word is too long");
	}
	memcpy(word + used, text, n);
	word[used + n] = '\0';
}

static bool says(const struct statement *st, const char *word,
		 unsigned arguments)
{
	return is(st->word[0], word) && st->n == 1 + arguments;
}

static void drop_word(struct statement *st)
{
	assert_true(st->n > 1);
	st->n--;
	memmove(st->word, st->word + 1, st->n * sizeof st->word[0]);
}

/* A number, a time in milliseconds ("10s", "2m"), a sum of those, or
 * "forever". */
static uint64_t number(const char *text)
{
	char *end;
	uint64_t n = strtoull(text, &end, 10);

	if (is(text, "forever")) {
		return UINT64_MAX;
	}
	if (end == text) {
		script_fail("'%s' is not a number", text);
	}
	if (*end == 's' || *end == 'm') {
		n *= *end == 's' ? 1000 : 60000;
		end++;
	}
	if (*end == '+') {
		return n + number(end + 1);
	}
	if (*end != '\0') {
		script_fail("'%s' is not a number", text);
	}
	return n;
}

static void set_variable(const char *name, const char *value)
{
	unsigned i = 0;

	while (i < script.n_variables && !is(script.variables[i].name, name)) {
		i++;
	}
	assert_true(i < MAX_VARIABLES);
	memset(&script.variables[i], 0, sizeof script.variables[i]);
	append(script.variables[i].name, name, strlen(name));
	append(script.variables[i].value, value, strlen(value));
	if (i == script.n_variables) {
		script.n_variables++;
	}
}

static const char *variable(const char *name, const struct statement *call)
{
	unsigned long argument = strtoul(name, NULL, 10);

	if (argument > 0 && argument < call->n) {
		return call->word[argument];
	}
	for (unsigned i = script.n_variables; i > 0; i--) {
		if (is(script.variables[i - 1].name, name)) {
			return script.variables[i - 1].value;
		}
	}
	script_fail("unknown variable '$%s'", name);
}

/* Removes quotes and replaces variables. Returns the rest of the line. */
static const char *read_word(const char *p, char word[MAX_WIDTH],
			     const struct statement *call)
{
	while (strchr(" ;", *p) == NULL) {
		if (*p == '\'') {
			const char *end = strchr(p + 1, '\'');

			if (end == NULL) {
				script_fail("a quote is not closed");
			}
			append(word, p + 1, (size_t)(end - p - 1));
			p = end + 1;
		} else if (*p == '$') {
			size_t n = strspn(
			    p + 1, "abcdefghijklmnopqrstuvwxyz_123456789");
			char name[MAX_WIDTH] = "";
			const char *value;

			append(name, p + 1, n);
			value = variable(name, call);
			append(word, value, strlen(value));
			p += 1 + n;
		} else {
			append(word, p++, 1);
		}
	}
	return p;
}

static void run_section(unsigned heading, const struct statement *call);

static void run_statement(struct statement *st)
{
	if (run_builtin(st)) {
		return;
	}
	for (unsigned i = 0; i < script.n_lines; i++) {
		const char *p = after(script.lines[i], "define ");
		struct statement head = {0};

		while (p != NULL && *p != '\0' && head.n < MAX_WORDS) {
			p = read_word(p, head.word[head.n++], st);
			p += strspn(p, " ");
		}
		if (head.n == st->n && is(head.word[0], st->word[0])) {
			run_section(i, st);
			return;
		}
	}
	script_fail("unknown word '%s', or wrong number of arguments",
		    st->word[0]);
}

static void run_line(const char *p, const struct statement *call)
{
	p += strspn(p, " ;");
	while (*p != '\0' && *p != '#') {
		struct statement st = {0};

		while (strchr(";#", *p) == NULL) {
			assert_true(st.n < MAX_WORDS);
			p = read_word(p, st.word[st.n++], call);
			p += strspn(p, " ");
		}
		run_statement(&st);
		p += strspn(p, " ;");
	}
}

static bool is_heading(const char *line)
{
	return after(line, "== ") != NULL || after(line, "define ") != NULL;
}

static void note_line(size_t offset, unsigned i)
{
	(void)snprintf(script.where + offset, sizeof script.where - offset,
		       "%s:%u: %s\n", script.path, i + 1, script.lines[i]);
}

/* A section ends at the next heading. */
static void run_section(unsigned heading, const struct statement *call)
{
	size_t callers = strlen(script.where);

	for (unsigned i = heading + 1; i < script.n_lines; i++) {
		if (is_heading(script.lines[i])) {
			break;
		}
		note_line(callers, i);
		run_line(script.lines[i], call);
	}
	script.where[callers] = '\0';
}

static void script_load(const char *path)
{
	FILE *file = fopen(path, "r");
	bool in_section = false;

	if (file == NULL) {
		script_fail("cannot open %s", path);
	}
	memset(&script, 0, sizeof script);
	script.path = path;
	while (fgets(script.lines[script.n_lines], MAX_WIDTH, file) != NULL) {
		char *line = script.lines[script.n_lines];

		line[strcspn(line, "\n")] = '\0';
		note_line(0, script.n_lines++);
		assert_true(script.n_lines < MAX_LINES);
		assert_true(strlen(line) < MAX_WIDTH - 1);
		in_section = in_section || is_heading(line);
		if (!in_section && line[0] != '#' && line[0] != '\0') {
			script_fail("this line is not part of a story");
		}
	}
	(void)fclose(file);
}

#endif /* KV_TEST_SCRIPT_H */

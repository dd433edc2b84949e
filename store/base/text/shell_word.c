/* shell_word.c: a name or a path as one word of a command in a message. */
#include "store/base/text/shell_word.h"

#include <string.h>

#define PLACEHOLDER "ROUTE"

/* The last condition keeps a word apart from the placeholder. */
static bool needs_quotes(const char *text)
{
	size_t n = strlen(text);

	if (n == 0 || strspn(text, SHELL_PLAIN) < n) {
		return true;
	}
	return strchr(".,:", text[n - 1]) != NULL ||
	       strcmp(text, PLACEHOLDER) == 0;
}

/* Writes the text in quotes. False: its end did not fit, and is left out. */
static bool quote(const char *text, char *buf, size_t cap)
{
	char *p = buf;

	*p++ = '\'';
	for (; *text != '\0' && (size_t)(p - buf) + 6 <= cap; text++) {
		if (*text == '\'') {
			p = stpcpy(p, "'\\'");
		}
		*p++ = *text;
	}
	(void)stpcpy(p, "'");
	return *text == '\0';
}

const char *shell_word(const char *text, char *buf, size_t cap)
{
	if (!needs_quotes(text)) {
		return text;
	}
	(void)quote(text, buf, cap);
	return buf;
}

const char *shell_route(const char *name, char *buf, size_t cap)
{
	const char *option = name[0] == '-' ? "--route=" : "";
	char *word = stpcpy(buf, option);
	size_t room = cap - strlen(option);

	if (needs_quotes(name)) {
		return quote(name, word, room) ? buf : PLACEHOLDER;
	}
	if (strlen(name) >= room) {
		return PLACEHOLDER;
	}
	(void)stpcpy(word, name);
	return buf;
}

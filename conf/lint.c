/* lint.c: the warnings of `check` about single values. */
#include "conf/lint.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SEPARATORS ",;| \t\n"
#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define NAME_BYTES CAPITALS "abcdefghijklmnopqrstuvwxyz0123456789_"

/* Is the separator at `at` between two patterns? Names may contain blanks and
 * commas, so one side must look like the end or the start of a pattern. */
static bool separates(const char *text, const char *at)
{
	const char *next = at + strspn(at, SEPARATORS);

	if (at == text || *next == '\0') {
		return false;
	}
	if (*next == '/' || at[-1] == '*' || strchr(text, '/') == NULL) {
		return true;
	}
	if (at[0] == ',' && at[1] == ' ') {
		return true;
	}
	if (*next == '*') {
		return next[1] == '.' || next[1] == '*';
	}
	/* A shell's {a,b} */
	return *at == ',' && memchr(text, '{', (size_t)(at - text)) != NULL &&
	       strchr(at, '}') != NULL;
}

int lint_glob(const char *text, struct kv_err *err)
{
	bool in_set = false;

	for (const char *p = text; *p != '\0'; p++) {
		if (*p == '\\' && p[1] != '\0') {
			p++;
		} else if (*p == '[' || *p == ']') {
			in_set = *p == '[';
		} else if (!in_set && strchr(SEPARATORS, *p) != NULL &&
			   separates(text, p)) {
			return kv_fail(
			    err, KV_BAD_ARGUMENT,
			    "'%.200s' looks like two patterns, but is read as "
			    "one; write a list with one entry for each pattern",
			    text);
		}
	}
	return KV_OK;
}

int lint_variables(const char *text, struct kv_err *err)
{
	for (const char *p = strchr(text, '$'); p != NULL;
	     p = strchr(p + 1, '$')) {
		size_t n = strspn(p + 1, NAME_BYTES);
		char name[64];

		if (n == 0 || n >= sizeof name) {
			continue;
		}
		(void)snprintf(name, sizeof name, "%.*s", (int)n, p + 1);
		if (getenv(name) != NULL || strcmp(name, "HOME") == 0) {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "$%s is not expanded; write ${%s}", name,
				       name);
		}
		/* It may be part of a password, so it is not repeated. */
		if (strspn(name, CAPITALS) > 0 &&
		    strspn(name, CAPITALS "0123456789_") == n) {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "a variable without braces is not "
				       "expanded; write ${NAME}");
		}
	}
	return KV_OK;
}

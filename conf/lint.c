/* lint.c: the warnings of `check` about single values. */
#include "conf/lint.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define NAME_BYTES CAPITALS "abcdefghijklmnopqrstuvwxyz0123456789_"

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

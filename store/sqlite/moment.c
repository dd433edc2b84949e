/* moment.c: the values of the options `at` and `history`. */
#include "store/sqlite/moment.h"

#include <stdio.h>
#include <stdlib.h>

#include "store/base/text/duration.h"
#include "store/base/text/time_text.h"

#define DIGITS "0123456789"

bool moment_cut_onward(char *text)
{
	char *dots = strstr(text, MOMENT_ONWARD);

	if (dots == NULL || strcmp(dots, MOMENT_ONWARD) != 0) {
		return false;
	}
	*dots = '\0';
	return true;
}

int moment_parse(const char *text, uint64_t now_ms, struct store_moment *out,
		 bool *by_revision, struct kv_err *err)
{
	*by_revision = text[0] == 'r' && text[1] != '\0' &&
		       text[1 + strspn(text + 1, DIGITS)] == '\0';
	if (*by_revision) {
		out->revision = strtoull(text + 1, NULL, 10);
	} else if (!time_parse_past(text, now_ms, &out->time_ms)) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "sqlite: option at must be a time with its zone "
		    "(2026-03-01T12:00:00Z), a duration before now "
		    "(10m), or a revision (r1234); to undo the deletes after "
		    "it, end it with two dots (r1234..)");
	}
	return KV_OK;
}

int moment_parse_keep(const char *text, uint64_t *ms, struct kv_err *err)
{
	*ms = 0;
	if (strcmp(text, "off") == 0 ||
	    duration_parse_with_unit(text, 1000, ms)) {
		return KV_OK;
	}
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "sqlite: option history must be a duration with a unit, "
		       "from 1s to 36500d (such as 30d), or off, which deletes "
		       "the history");
}

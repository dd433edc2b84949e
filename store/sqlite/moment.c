/* moment.c: the values of the options `at` and `history`. */
#include "store/sqlite/moment.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "store/base/text/duration.h"

#define DIGITS "0123456789"
#define CENTURY_MS (36500 * (uint64_t)86400000)

/* A plain number is refused: `history=30` would prune nearly everything. */
static bool parse_duration(const char *text, uint64_t min_ms, uint64_t *ms)
{
	struct duration_bounds bounds = {.min_ms = min_ms,
					 .max_ms = CENTURY_MS};
	struct kv_err ignored = {0};

	return text[strspn(text, DIGITS ".")] != '\0' &&
	       duration_parse("", text, &bounds, ms, &ignored) == KV_OK;
}

/* Reads a number of exactly n digits, and one of the characters in `then`,
 * unless that is "". */
static bool take_number(const char **p, size_t n, const char *then, int *out)
{
	if (strspn(*p, DIGITS) != n ||
	    (*then != '\0' && strspn(*p + n, then) == 0)) {
		return false;
	}
	*out = (int)strtol(*p, NULL, 10);
	*p += n + (*then != '\0');
	return true;
}

static bool parse_time(const char *p, uint64_t *out)
{
	struct tm tm = {0};
	int second, month, hours = 0, minutes = 0, sign;
	int64_t ms = 0;

	if (!take_number(&p, 4, "-", &tm.tm_year) ||
	    !take_number(&p, 2, "-", &month) ||
	    !take_number(&p, 2, "Tt ", &tm.tm_mday) ||
	    !take_number(&p, 2, ":", &tm.tm_hour) ||
	    !take_number(&p, 2, ":", &tm.tm_min) ||
	    !take_number(&p, 2, "", &second)) {
		return false;
	}
	if (*p == '.' && IN('0', p[1], '9')) {
		for (int64_t unit = 100; IN('0', p[1], '9'); unit /= 10) {
			ms += (*++p - '0') * unit;
		}
		p++;
	}
	sign = (*p == '+') - (*p == '-');
	if (sign == 0 && *p != 'Z' && *p != 'z') {
		return false;
	}
	p++;
	if (sign != 0 && !(take_number(&p, 2, ":", &hours) &&
			   take_number(&p, 2, "", &minutes))) {
		return false;
	}
	if (*p != '\0' || tm.tm_hour > 23 || tm.tm_min > 59 || second > 60 ||
	    hours > 23 || minutes > 59) {
		return false;
	}
	tm.tm_year -= 1900;
	tm.tm_mon = month - 1;
	second -= sign * (hours * 60 + minutes) * 60;
	ms += ((int64_t)timegm(&tm) + second) * 1000;
	*out = (uint64_t)KV_MAX(ms, 0);
	/* timegm() moves a day that does not exist into another month. */
	return tm.tm_mon == month - 1;
}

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
	uint64_t ago;

	*by_revision = text[0] == 'r' && text[1] != '\0' &&
		       text[1 + strspn(text + 1, DIGITS)] == '\0';
	if (*by_revision) {
		out->revision = strtoull(text + 1, NULL, 10);
	} else if (parse_duration(text, 0, &ago)) {
		out->time_ms = now_ms - KV_MIN(ago, now_ms);
	} else if (!parse_time(text, &out->time_ms)) {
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
	if (strcmp(text, "off") == 0 || parse_duration(text, 1000, ms)) {
		return KV_OK;
	}
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "sqlite: option history must be a duration with a unit, "
		       "from 1s to 36500d (such as 30d), or off, which deletes "
		       "the history");
}

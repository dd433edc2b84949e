/* time_text.c: formats times for messages, the log and file names. */
#include "store/base/text/time_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "store/base/text/duration.h"

#define DIGITS "0123456789"

enum style { STYLE_SECONDS, STYLE_MS, STYLE_COMPACT };

static const char *format(uint64_t wall_ms, enum style style,
			  char buf[TIME_TEXT_MAX])
{
	time_t seconds = (time_t)(wall_ms / 1000);
	struct tm tm = {0};
	size_t n;

	(void)gmtime_r(&seconds, &tm);
	if (style == STYLE_COMPACT) {
		n = strftime(buf, TIME_TEXT_MAX, "%Y%m%dT%H%M%S", &tm);
	} else {
		n = strftime(buf, TIME_TEXT_MAX, "%Y-%m-%dT%H:%M:%S", &tm);
	}
	if (style == STYLE_SECONDS) {
		(void)snprintf(buf + n, TIME_TEXT_MAX - n, "Z");
	} else {
		(void)snprintf(buf + n, TIME_TEXT_MAX - n, ".%03uZ",
			       (unsigned)(wall_ms % 1000));
	}
	return buf;
}

const char *time_text(uint64_t wall_ms, char buf[TIME_TEXT_MAX])
{
	return format(wall_ms, STYLE_SECONDS, buf);
}

const char *time_text_ms(uint64_t wall_ms, char buf[TIME_TEXT_MAX])
{
	return format(wall_ms, STYLE_MS, buf);
}

const char *time_text_compact(uint64_t wall_ms, char buf[TIME_TEXT_MAX])
{
	return format(wall_ms, STYLE_COMPACT, buf);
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

bool time_parse_past(const char *text, uint64_t now_ms, uint64_t *wall_ms)
{
	uint64_t ago;

	if (!duration_parse_with_unit(text, 0, &ago)) {
		return parse_time(text, wall_ms);
	}
	*wall_ms = now_ms - KV_MIN(ago, now_ms);
	return true;
}

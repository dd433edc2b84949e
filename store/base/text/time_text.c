/* time_text.c: formats times for messages, the log and file names. */
#include "store/base/text/time_text.h"

#include <stdio.h>
#include <time.h>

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

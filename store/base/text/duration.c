/* duration.c: durations that people write, in options, settings and
 * requests. The arithmetic is in whole numbers, so that 0.29 s are 290 ms,
 * in every locale. */
#include "store/base/text/duration.h"

#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>
#include <string.h>

#include "store/base/text/decimal.h"
#include "store/base/text/shown.h"

static const struct unit {
	const char *name;
	uint64_t ms;
} units[] = {
    {"d", 86400000}, {"h", 3600000}, {"m", 60000}, {"s", 1000}, {"ms", 1}};

/* The milliseconds of the unit in the first n bytes; 0: there is no such unit.
 */
static uint64_t unit_ms(const char *name, size_t n)
{
	for (size_t i = 0; i < KV_COUNT(units); i++) {
		if (strlen(units[i].name) == n &&
		    memcmp(units[i].name, name, n) == 0) {
			return units[i].ms;
		}
	}
	return 0;
}

/* Adds the digits behind the point, in a unit of `ms` milliseconds. */
static uint64_t add_fraction(const char *digits, size_t n, uint64_t ms)
{
	uint64_t sum = 0, scale = 1;

	/* With 3600000 ms an hour, the eighth digit is below a millisecond. */
	for (size_t i = 0; i < KV_MIN(n, 9); i++) {
		scale *= 10;
		sum = sum * 10 + (uint64_t)(digits[i] - '0');
	}
	return sum * ms / scale;
}

/* Parses a number with a unit below `above` milliseconds, and the parts after
 * it. `plain` is the unit of a number that has none, or 0. False: the text is
 * no duration, or is longer than 2^64 milliseconds. */
static bool parse(const char *text, uint64_t plain, uint64_t above,
		  uint64_t *out)
{
	static const char digits[] = "0123456789";
	size_t whole = strspn(text, digits), part = 0, letters;
	const char *rest = text + whole, *fraction = rest;
	uint64_t ms, n = 0, smaller = 0;

	if (*rest == '.') {
		fraction = rest + 1;
		part = strspn(fraction, digits);
		rest = fraction + part;
	}
	letters = strspn(rest, "dhms");
	ms = *rest == '\0' ? plain : unit_ms(rest, letters);
	if (whole + part == 0 || ms == 0 || ms >= above) {
		return false;
	}
	if (rest[letters] != '\0' && !parse(rest + letters, 0, ms, &smaller)) {
		return false;
	}
	if (whole > 0 && !decimal_parse(slice_of(text, whole), &n)) {
		return false;
	}
	return !ckd_mul(&n, n, ms) && !ckd_add(&n, n, smaller) &&
	       !ckd_add(out, n, add_fraction(fraction, part, ms));
}

static const char *examples_for(const struct duration_bounds *bounds)
{
	if (bounds->is_ms) {
		return "500 (milliseconds) or 10s";
	}
	if (bounds->whole_s) {
		return "30 (whole seconds), 10m or 1h";
	}
	return "30 (seconds), 500ms, 10m or 1h";
}

int duration_parse(const char *name, const char *text,
		   const struct duration_bounds *bounds, uint64_t *ms,
		   struct kv_err *err)
{
	char low[DURATION_TEXT_MAX], high[DURATION_TEXT_MAX];
	char word[SHOWN_MAX];
	uint64_t n;

	if (parse(text, bounds->is_ms ? 1 : 1000, UINT64_MAX, &n) &&
	    IN(bounds->min_ms, n, bounds->max_ms) &&
	    !(bounds->whole_s && n % 1000 != 0)) {
		*ms = n;
		return KV_OK;
	}
	return kv_fail(
	    err, KV_BAD_ARGUMENT,
	    "%s: %s, expected a time from %s to %s, such as %s", name,
	    shown_word(text, word), duration_text(bounds->min_ms, low),
	    duration_text(bounds->max_ms, high), examples_for(bounds));
}

const char *duration_text(uint64_t ms, char buf[DURATION_TEXT_MAX])
{
	size_t i = ms == 0 ? 3 : 1; /* "0s", and hours rather than days */

	while (ms % units[i].ms != 0) {
		i++;
	}
	(void)snprintf(buf, DURATION_TEXT_MAX, "%" PRIu64 "%s",
		       ms / units[i].ms, units[i].name);
	return buf;
}

char *duration_about(char *buf, size_t cap, uint64_t ms)
{
	uint64_t s = (ms + 500) / 1000;

	if (ms < 950) {
		/* At least 0.1 s. */
		(void)snprintf(buf, cap, "0.%u s",
			       KV_MAX((unsigned)(ms + 50) / 100, 1U));
	} else if (s < 60) {
		(void)snprintf(buf, cap, "%" PRIu64 " s", s);
	} else if (s < 3600) {
		(void)snprintf(buf, cap, "%" PRIu64 " min %" PRIu64 " s",
			       s / 60, s % 60);
	} else if (s < 2 * 86400) {
		(void)snprintf(buf, cap, "%" PRIu64 " h %" PRIu64 " min",
			       s / 3600, s % 3600 / 60);
	} else {
		(void)snprintf(buf, cap, "%" PRIu64 " days %" PRIu64 " h",
			       s / 86400, s % 86400 / 3600);
	}
	return buf;
}

bool duration_parse_with_unit(const char *text, uint64_t min_ms, uint64_t *ms)
{
	struct duration_bounds bounds = {.min_ms = min_ms,
					 .max_ms = 36500 * UINT64_C(86400000)};
	struct kv_err ignored = {0};

	return text[strspn(text, "0123456789.")] != '\0' &&
	       duration_parse("", text, &bounds, ms, &ignored) == KV_OK;
}

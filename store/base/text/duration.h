/* duration.h: durations that people write, in options, settings and requests.
 *
 *   30      a plain number: seconds (milliseconds where the name says so)
 *   500ms   10s   10m   24h   1.5h   1d   1h30m
 */
#ifndef KV_DURATION_H
#define KV_DURATION_H

#include "store/base/status.h"

/* What a duration may be. */
struct duration_bounds {
	uint64_t min_ms;
	uint64_t max_ms;
	bool whole_s; /* only whole seconds */
	bool is_ms;   /* a plain number has milliseconds */
};

/* Parses `text` into milliseconds; what is finer is cut off. KV_BAD_ARGUMENT:
 * err says what `name` takes, as in "--timeout: 'soon', expected a time ...".
 */
int duration_parse(const char *name, const char *text,
		   const struct duration_bounds *bounds, uint64_t *ms,
		   struct kv_err *err) KV_MUSTCHECK;

/* The same up to a century. A plain number is refused, because `history=30` or
 * `--since 30` would hardly mean seconds. */
bool duration_parse_with_unit(const char *text, uint64_t min_ms, uint64_t *ms);

#define DURATION_TEXT_MAX 24
/* Writes a duration in the largest unit that has no remainder, such as "90s" or
 * "24h". Returns buf. */
const char *duration_text(uint64_t ms, char buf[DURATION_TEXT_MAX]);

/* Writes a rounded duration for people: "0.2 s", "4 s", "3 min 20 s", "2 h 5
 * min", "20 days 1 h". Returns buf. */
char *duration_about(char *buf, size_t cap, uint64_t ms);

#endif /* KV_DURATION_H */

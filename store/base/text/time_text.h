/* time_text.h: times in milliseconds since 1970 as text. The functions that
 * format one use UTC, and return `buf`. */
#ifndef KV_TIME_TEXT_H
#define KV_TIME_TEXT_H

#include <stdint.h>

#define TIME_TEXT_MAX 32

/* "2026-11-22T15:22:26Z" */
const char *time_text(uint64_t wall_ms, char buf[TIME_TEXT_MAX]);
/* "2026-11-22T15:22:26.120Z", as in the log and in the option `at=`. */
const char *time_text_ms(uint64_t wall_ms, char buf[TIME_TEXT_MAX]);
/* "20261122T152226.120Z", for file names. */
const char *time_text_compact(uint64_t wall_ms, char buf[TIME_TEXT_MAX]);

/* Reads a time with its zone, or a duration before now, such as "10m". */
bool time_parse_past(const char *text, uint64_t now_ms, uint64_t *wall_ms);

#endif /* KV_TIME_TEXT_H */

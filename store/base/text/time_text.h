/* time_text.h: formats a time, given in milliseconds since 1970, in UTC. Each
 * function returns `buf`. */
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

#endif /* KV_TIME_TEXT_H */

/* clock.h: time for commands that wait without an event loop. */
#ifndef KV_CLI_CLOCK_H
#define KV_CLI_CLOCK_H

#include <stdint.h>
#include <time.h>

#include "store/base/base.h"

static inline uint64_t cli_now_ms(void)
{
	struct timespec t;

	(void)clock_gettime(CLOCK_MONOTONIC, &t);
	return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static inline uint64_t cli_wall_ms(void)
{
	struct timespec t;

	(void)clock_gettime(CLOCK_REALTIME, &t);
	return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* A signal ends the sleep early. */
static inline void cli_sleep_ms(uint64_t ms)
{
	struct timespec t = {.tv_sec = (time_t)(ms / 1000),
			     .tv_nsec = (long)(ms % 1000) * 1000000};

	(void)nanosleep(&t, NULL);
}

/* How long to sleep before asking the agent again. A command that has waited
 * since `began_ms` is at most a tenth late. */
static inline uint64_t cli_poll_pause_ms(uint64_t began_ms)
{
	return KV_MIN(10 + (cli_now_ms() - began_ms) / 10, (uint64_t)1000);
}

#endif /* KV_CLI_CLOCK_H */

/* poll.h: lets the users of one store share their periodic reads.
 *
 * A user starts its timer with store_poll_delay(), so that all timers of one
 * period fire together. It then reads with store_poll(), and the server gets
 * one request for all of them.
 */
#ifndef KV_POLL_H
#define KV_POLL_H

#include "store/store.h"

/* The time until the next poll: more than 0, and at most `period_ms`. */
static inline uint64_t store_poll_delay(struct sched *s, uint64_t period_ms)
{
	return period_ms - sched_now(s) % period_ms;
}

/* Like store_scan() of named keys, but waits a moment for other polls. The
 * server is asked after this call, so the answer is just as recent.
 *
 * Of the request, only `keys` and `names_only` count. The page has only its
 * pairs, `at` and `origin`. */
int store_poll(struct store *st, struct store_scan *req) KV_MUSTCHECK;

#endif /* KV_POLL_H */

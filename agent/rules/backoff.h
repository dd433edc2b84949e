/* backoff.h: how long to wait before the next try, and when to give up. Pure:
 * time and randomness are arguments.
 *
 * The delay doubles from 50 ms up to a ceiling. Half of it is random, so that
 * many clients that lost the same server do not come back at the same moment.
 */
#ifndef KV_BACKOFF_H
#define KV_BACKOFF_H

#include "store/base/base.h"

struct backoff {
	uint32_t tries;
	uint32_t max_ms; /* the ceiling; 0: 10 s */
};

/* Call this after a success. */
void backoff_reset(struct backoff *b);
/* Returns the next delay in milliseconds. `random` is any 64 random bits. */
uint64_t backoff_next(struct backoff *b, uint64_t random);
/* The same after a try that lasted `took_ms`. If it waited a second or longer
 * for an answer, the next delay is the shortest one: the server did not refuse,
 * the line was silent, and it should be used as soon as it works again. */
uint64_t backoff_after(struct backoff *b, uint64_t took_ms, uint64_t random);
/* Have the last two tries failed? Then parts of an answer are no progress. */
bool backoff_keeps_failing(const struct backoff *b);

/* Counts how long no server could be reached. */
struct patience {
	bool is_tried;
	uint64_t since_ms;
};

/* Call this when a call that began at `asked_ms` ends at `now_ms` without
 * reaching a server. True: none was reached for `limit_ms`, so give up. A call
 * that lasted much longer than the search for a server did reach one, which
 * kept it waiting; the time then counts from `now_ms`. */
bool patience_ends(struct patience *p, uint64_t asked_ms, uint64_t now_ms,
		   uint64_t limit_ms);

#endif /* KV_BACKOFF_H */

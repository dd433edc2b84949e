/* backoff.c: how long to wait before the next try, and when to give up. */
#include "agent/rules/backoff.h"

#define FIRST_MS 50
#define CEILING_MS 10000
/* A server that refuses a try answers sooner than this. */
#define SILENCE_MS 1000

/* Three times as long as a call searches for a server by default. */
#define LONGEST_MISS_MS 30000

void backoff_reset(struct backoff *b)
{
	b->tries = 0;
}

uint64_t backoff_next(struct backoff *b, uint64_t random)
{
	uint64_t ceiling = b->max_ms == 0 ? CEILING_MS : b->max_ms;
	uint64_t delay = FIRST_MS;
	uint32_t i;

	for (i = 0; i < b->tries && delay < ceiling; i++) {
		delay *= 2;
	}
	delay = KV_MIN(delay, ceiling);
	if (b->tries < UINT32_MAX) {
		b->tries++;
	}
	/* Half of the delay is random, see backoff.h. */
	delay = delay - delay / 2 + random % (delay / 2 + 1);
	POST(delay <= ceiling);
	return delay;
}

uint64_t backoff_after(struct backoff *b, uint64_t took_ms, uint64_t random)
{
	struct backoff first = {0};

	return took_ms >= SILENCE_MS ? backoff_next(&first, random)
				     : backoff_next(b, random);
}

bool backoff_keeps_failing(const struct backoff *b)
{
	return b->tries >= 2;
}

bool patience_ends(struct patience *p, uint64_t asked_ms, uint64_t now_ms,
		   uint64_t limit_ms)
{
	PRE(now_ms >= asked_ms);
	if (now_ms - asked_ms > KV_MAX(limit_ms, LONGEST_MISS_MS)) {
		p->since_ms = now_ms;
	} else if (!p->is_tried) {
		p->since_ms = asked_ms;
	}
	p->is_tried = true;
	return now_ms - p->since_ms >= limit_ms;
}

/* consul_line.c: estimates the round trip and the rate of the link to a
 * server. */
#include "store/consul/client/consul_line.h"

/* What a fast line carries in a microsecond. */
#define FAST_BYTES_US ((uint64_t)40)
/* By so much answers are late for other reasons; and so much may come at once
 * over any line. */
#define JITTER_US ((uint64_t)20000)

void line_note(struct consul_line *l, uint64_t us, uint64_t bytes)
{
	uint64_t rate;

	us = KV_MAX(us, 1);
	l->trip_us = l->trip_us == 0 ? us : KV_MIN(l->trip_us, us);
	if (bytes < LINE_ANSWER) {
		return;
	}
	if (l->answers == LINE_ANSWERS) {
		l->rate[0] = l->rate[1];
		l->rate[1] = 0;
		l->answers = 0;
	}
	/* The bytes took what is left of its time without the trip. */
	us = KV_MAX(us - l->trip_us, JITTER_US);
	rate = bytes * 1000 * 1000 / us;
	l->rate[1] = KV_MAX(l->rate[1], rate);
	l->answers++;
}

static uint64_t best_rate(const struct consul_line *l)
{
	return KV_MAX(l->rate[0], l->rate[1]);
}

bool line_packs(const struct consul_line *l)
{
	uint64_t rate = best_rate(l);

	return rate > 0 && rate < LINE_THIN;
}

size_t line_ahead(const struct consul_line *l)
{
	uint64_t rate = best_rate(l);
	uint64_t most = KV_MIN(l->trip_us * FAST_BYTES_US, rate);

	if (rate == 0) {
		return LINE_AHEAD_FIRST;
	}
	return (size_t)KV_MIN(KV_MAX(most, LINE_AHEAD_LEAST),
			      (uint64_t)LINE_AHEAD_MOST);
}

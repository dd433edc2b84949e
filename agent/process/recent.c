/* recent.c: the lag and the writes of a route in the last ten minutes, which
 * the status page plots. */
#include "agent/process/recent.h"

void recent_add(struct recent *h, struct recent_sample s)
{
	struct recent_step *step = &h->steps[h->newest % RECENT_STEPS];
	uint64_t ms = s.now_ms - h->last.now_ms;
	/* A lag grows with the clock until it drops, so its peak lies between
	 * two samples. Assume that it dropped at the last moment. */
	uint64_t peak = h->last.lag_ms == 0 ? 0 : h->last.lag_ms + ms;
	float lag = (float)(peak > s.lag_ms ? peak : s.lag_ms);

	if (step->ms >= RECENT_STEP_MS) {
		step = &h->steps[++h->newest % RECENT_STEPS];
		*step = (struct recent_step){0};
	}
	step->ms += (uint32_t)ms;
	if (s.written > h->last.written) {
		step->written += (uint32_t)(s.written - h->last.written);
	}
	if (lag > step->lag_ms) {
		step->lag_ms = lag;
	}
	h->last = s;
}

size_t recent_steps(const struct recent *h,
		    struct recent_step out[RECENT_STEPS])
{
	uint64_t ms = 0;
	size_t n = 0;

	for (; n <= h->newest && n < RECENT_STEPS && ms < RECENT_SPAN_MS; n++) {
		out[n] = h->steps[(h->newest - n) % RECENT_STEPS];
		ms += out[n].ms;
	}
	return n;
}

/* pace.c: how fast a number grows: keys a second, over the last 10 to 20
 * seconds. */
#include "agent/read/pace.h"

#define PACE_SAMPLE_MS 10000

void pace_start(struct pace *p, uint64_t now_ms)
{
	p->old = (struct pace_sample){.ms = now_ms};
	p->young = p->old;
}

bool pace_is_due(const struct pace *p, uint64_t now_ms)
{
	return now_ms - p->young.ms >= PACE_SAMPLE_MS;
}

void pace_note(struct pace *p, uint64_t now_ms, uint64_t keys)
{
	if (pace_is_due(p, now_ms)) {
		p->old = p->young;
		p->young = (struct pace_sample){.ms = now_ms, .keys = keys};
	}
}

uint64_t pace_get(const struct pace *p, uint64_t now_ms, uint64_t keys)
{
	uint64_t ms = now_ms - p->old.ms;

	return ms == 0 || keys < p->old.keys ? 0
					     : (keys - p->old.keys) * 1000 / ms;
}

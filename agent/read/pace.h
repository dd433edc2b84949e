/* pace.h: how fast a number grows: keys a second, over the last 10 to 20
 * seconds.
 *
 *   start        old sample    young sample     now
 *     |--- ... ----|-- 10 s ------|--- ... -----|
 *                  `---- the pace is measured --'
 *
 * Without new keys the span becomes longer, and the pace falls. */
#ifndef KV_PACE_H
#define KV_PACE_H

#include <stdint.h>

struct pace_sample {
	uint64_t ms;
	uint64_t keys;
};

struct pace {
	struct pace_sample old;
	struct pace_sample young;
};

/* Starts at 0 keys. */
void pace_start(struct pace *p, uint64_t now_ms);
/* Would pace_note() take a sample now? */
bool pace_is_due(const struct pace *p, uint64_t now_ms);
/* Call this now and then while `keys` grows. */
void pace_note(struct pace *p, uint64_t now_ms, uint64_t keys);
/* Keys a second. Pass thousandths of keys for a finer result. */
uint64_t pace_get(const struct pace *p, uint64_t now_ms, uint64_t keys);

#endif /* KV_PACE_H */

/* loss.c: notices that a route has lost more than half of its keys within
 * ten minutes, no matter how they were deleted. */
#include "agent/rules/loss.h"

#include "store/base/status.h"

#define MINUTE_MS 60000ULL
/* Fewer keys than these come and go in normal operation. */
#define FEW_KEYS 10

uint64_t loss_note(struct loss *l, uint64_t now_ms, uint64_t keys, bool found)
{
	uint64_t minute = now_ms / MINUTE_MS, most = 0;
	uint64_t *kept = &l->kept[minute % LOSS_MINUTES];

	if (minute - l->minute > LOSS_MINUTES) { /* nothing has changed since */
		l->minute = minute - LOSS_MINUTES;
	}
	for (; l->minute < minute; l->minute++) {
		uint64_t *past = &l->kept[l->minute % LOSS_MINUTES];

		*past = KV_MAX(*past, l->least);
		l->kept[(l->minute + 1) % LOSS_MINUTES] = 0;
		l->least = l->keys;
	}
	l->keys = keys;
	l->least = KV_MIN(l->least, keys);
	*kept = KV_MAX(*kept, found ? keys : 0);
	for (size_t i = 0; i < LOSS_MINUTES; i++) {
		most = KV_MAX(most, l->kept[i]);
	}
	if (most < FEW_KEYS || keys * 2 >= most || now_ms < l->quiet_until_ms) {
		return 0;
	}
	l->quiet_until_ms = now_ms + LOSS_MINUTES * MINUTE_MS;
	return most;
}

void loss_let_go(struct loss *l, uint64_t keys)
{
	for (size_t i = 0; i < LOSS_MINUTES; i++) {
		l->kept[i] -= KV_MIN(l->kept[i], keys);
	}
	l->least -= KV_MIN(l->least, keys);
	l->keys -= KV_MIN(l->keys, keys);
}

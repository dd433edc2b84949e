/* loss.h: notices that a route has lost more than half of its keys within ten
 * minutes, no matter how they were deleted.
 *
 * The measure is the largest number of keys that the route has kept for a whole
 * minute, or found in a comparison of both stores. A queue that fills and
 * drains therefore loses nothing. */
#ifndef KV_LOSS_H
#define KV_LOSS_H

#include <stdint.h>

#define LOSS_MINUTES 11 /* the present one, and ten before it */

/* Starts as all zeros. */
struct loss {
	uint64_t minute;
	uint64_t kept[LOSS_MINUTES]; /* by minute % LOSS_MINUTES */
	uint64_t least;		     /* keys in the present minute */
	uint64_t keys;
	uint64_t quiet_until_ms; /* one loss is reported once */
};

/* Notes how many keys there are now, by a monotonic clock. `found`: the number
 * comes from the state file or from a comparison. Returns how many keys there
 * were before a loss, or 0 if there is none to report. */
uint64_t loss_note(struct loss *l, uint64_t now_ms, uint64_t keys, bool found);
/* Takes keys out of the measure that the route has stopped mirroring, although
 * the source has them. They are not lost, and must not hide a later loss. */
void loss_let_go(struct loss *l, uint64_t keys);

#endif /* KV_LOSS_H */

/* follow_int.h: functions that the files of follow share. */
#ifndef KV_FOLLOW_INT_H
#define KV_FOLLOW_INT_H

#include "agent/read/follow/follow.h"

/* follow.c */
/* Starts whatever can be started. Call it after every event. */
void follow_step(struct follow *f);
/* The index up to which the lanes have dealt with all that the watch reports.
 * Unlike follow_reached(), it ignores keys that must be read again. */
uint64_t follow_passed(const struct follow *f);

/* follow_pull.c */
/* The batch that is being filled. It is created if there is none. */
struct batch *follow_open_batch(struct follow *f);
/* Closes that batch, if there is one, and queues it for the lane. */
void follow_seal(struct follow *f);
/* Puts the pulled changes into batches or into the backlog. */
void follow_deliver(struct follow *f);
/* Must the pulled changes wait for the mode LIVE? */
bool follow_pull_waits(const struct follow *f);
/* Ends the watch if only a comparison of the whole source can show what it
 * missed. */
void follow_maybe_relist(struct follow *f);
/* Asks the watch for more changes if there is room for them. */
void follow_maybe_pull(struct follow *f);
/* backlog_put.done */
void follow_on_backlog_put(struct backlog_put *put);

/* follow_lane.c */
void follow_lanes_init(struct follow *f);
void follow_lanes_clear(struct follow *f);
/* Are all lanes, and the park, without a batch? */
bool follow_lanes_idle(const struct follow *f);
/* Starts the next batch if the target is free. */
void follow_maybe_write(struct follow *f);

/* follow_permit.c */
/* May the pulled changes be put away? If not, follow_step() is called in time.
 */
bool follow_has_room(struct follow *f);
/* Returns a permit that is no longer needed, and gets one for the watch. */
void follow_update_permit(struct follow *f);
void follow_return_permit(struct follow *f);

/* follow_window.c */
/* Records how long a write took. `alone`: none was ahead of it. */
void follow_note_trip(struct follow *f, uint64_t took_ms, bool alone);
/* May this route have several writes under way? */
bool follow_has_window(const struct follow *f);
/* Must the open batch wait for a long round trip, because it has a key of the
 * batch before it? */
bool follow_open_goes_alone(const struct follow *f);
/* May `b`, the next batch or NULL, start while earlier batches are still being
 * written? If it is only too early, follow_step() is called in time. */
bool follow_may_go_beside(struct follow *f, const struct batch *b);

/* follow_pack.c */
/* May these changes, which have different keys, join the open batch? */
bool follow_may_pack(const struct follow *f, const struct store_change *changes,
		     size_t n);
/* Call this before a change of f->pulled is added: seals the open batch if it
 * is full. */
void follow_make_room(struct follow *f, const struct store_change *c);

#endif /* KV_FOLLOW_INT_H */

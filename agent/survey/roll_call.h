/* roll_call.h: finds out whether a store works although a read of it hangs.
 *
 * That read may have met the one member that has no leader. So each listed
 * server gets a small read of its own, again and again: a proxy may choose
 * another member each time, and an election takes a while.
 */
#ifndef KV_SURVEY_ROLL_CALL_H
#define KV_SURVEY_ROLL_CALL_H

#include "store/internal/member.h"

struct roll_call;

/* The first reads follow after a pause, so this costs nothing if it ends soon.
 * Stray servers do not count. `uri` is borrowed until
 * the end. */
struct roll_call *roll_call_start(const struct store_registry *registry,
				  struct sched *sched, const struct uri *uri);
/* Ends and frees it. Returns a constant that says why the store is alive, or
 * "". */
const char *roll_call_end(struct roll_call *c);

#endif /* KV_SURVEY_ROLL_CALL_H */

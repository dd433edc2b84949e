/* live.h: saves the status of a running route in the state file, where
 * `kvmirror status` reads it. When a save is due, this part asks the route for
 * its status with wants.save_status. */
#ifndef KV_UPKEEP_LIVE_H
#define KV_UPKEEP_LIVE_H

#include "agent/upkeep/upkeep.h"
#include "state/summary.h"

struct live {
	struct upkeep *u;
	struct state_details details; /* counted at the last save */
	struct scope_timer timer, lag_timer;
	/* The job, with what it saves and counts. */
	struct scope_job job;
	int64_t route;
	struct state_live status;
	struct state_details counted;
};

/* Asks for a save within half a second. */
void live_save_soon(struct live *l);
/* Asks for a save within ten seconds if the lag is large, because it grows even
 * though nothing else changes. */
void live_note_lag(struct live *l, uint64_t lag_ms);
/* Saves now, or soon if a save is under way. */
void live_save(struct live *l, const struct state_live *status);

#endif /* KV_UPKEEP_LIVE_H */

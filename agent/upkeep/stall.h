/* stall.h: ends a one-shot when nothing has moved for a time. The route ends it
 * when a store reports errors for that long. This covers silence: a server that
 * accepts a request and never answers. */
#ifndef KV_UPKEEP_STALL_H
#define KV_UPKEEP_STALL_H

#include "agent/upkeep/backup/backup.h"
#include "agent/upkeep/backup/restore.h"
#include "agent/upkeep/parents/counters.h"

struct stall {
	struct upkeep *u;
	/* Long requests, whose steps are progress, too. */
	const struct counters *counters;
	const struct backup *backup;
	const struct restore *restore;
	uint64_t timeout_ms;
	struct scope_timer timer;
	uint64_t work_done; /* grows with all that the route does */
	uint64_t since_ms;  /* when it last grew */
};

/* The caller has set the members up to timeout_ms. */
void stall_start(struct stall *s);
void stall_stop(struct stall *s);

#endif /* KV_UPKEEP_STALL_H */

/* progress.h: how far a reconcile is, and what the last one has done.
 *
 *   PREPARE   copy_begin notes the counters
 *   SEED      the merge counts the source's keys, see merge_progress
 *   FINISH    copy_end keeps what the counters have gained
 *
 * The terminal, `status`, the page and the metrics all show these numbers. */
#ifndef KV_UPKEEP_PROGRESS_H
#define KV_UPKEEP_PROGRESS_H

#include "agent/read/seed.h"
#include "agent/upkeep/upkeep.h"

struct copy {
	struct upkeep *u;
	const struct seed *seed;
	bool open; /* a reconcile has begun, and has not ended */
	/* When the reconcile began, and the route's counters of then. */
	uint64_t began_ms;
	uint64_t written;
	uint64_t bytes;
	uint64_t value_bytes;
	uint64_t found_equal;
	struct state_counters counters;
	struct copy_result last;
};

void copy_begin(struct copy *copy);
/* The reconcile has ended, and everything is saved. */
void copy_end(struct copy *copy);
struct copy_result copy_result(const struct copy *copy);
/* Call this only during a reconcile. `scans`: its scan has begun. */
struct copy_progress copy_progress(const struct copy *copy, bool scans);

#endif /* KV_UPKEEP_PROGRESS_H */

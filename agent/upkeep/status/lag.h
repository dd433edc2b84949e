/* lag.h: how old is what the target has?
 *
 *   the source is asked for its latest index --> moment: asked_ms, index
 *   everything up to that index is at the target --> fresh_ms = asked_ms
 *   lag = now - fresh_ms
 *
 * The source is asked every few seconds (store/watch/silence.c), so the lag of
 * an idle route stays below that. It grows by a second each second while the
 * source does not answer, while the target does not take the changes, and while
 * the watch does not report them. No clock of another machine counts.
 *
 * Keys that a full or read-only target has refused count, although the route
 * goes on. Deletes that wait for a person do not count: they are saved, and the
 * route goes on. */
#ifndef KV_UPKEEP_LAG_H
#define KV_UPKEEP_LAG_H

#include "agent/upkeep/status/incidents.h"
#include "agent/upkeep/upkeep.h"
#include "state/summary.h"

/* An answer of the source: everything that had happened there by asked_ms has
 * an index up to `index`. */
struct lag_moment {
	uint64_t index;
	uint64_t asked_ms;
};

#define LAG_MOMENTS 16

struct lag {
	struct upkeep *u;
	const struct incidents *incidents;
	uint64_t source_index; /* the source's latest one */
	uint64_t fresh_ms;     /* the target equals the source of then */
	uint64_t proven_ms;    /* the same, by an answer in this run; or 0 */
	bool started;	       /* fresh_ms is set */
	bool loaded;	       /* the state was asked when that was */
	bool has_ended; /* a single pass has made the target up to date */
	struct lag_moment moments[LAG_MOMENTS]; /* later ones, oldest first */
	size_t n;
	/* See lag_has_as_of. */
	struct store_scan scan;
	struct scope_work asking;
	uint64_t scan_ms;
};

void lag_start(struct lag *l);
/* The state was read. `before`: the status that was saved there. */
void lag_loaded(struct lag *l, const struct state_live *before);
/* The source has reported its latest index. */
void lag_asked(struct lag *l, uint64_t index, uint64_t asked_ms);
/* Call this when something was saved, or the watch is up to date. */
void lag_update(struct lag *l);
/* Call this before the watch is closed and its batches are given up. */
void lag_stop(struct lag *l);
/* A reconcile is saved. Until then, the lag of a single pass goes on from the
 * last one, so that a failed pass does not make the target look fresh. */
void lag_reconciled(struct lag *l);
uint64_t lag_ms(const struct lag *l);
/* See route_has_as_of. */
bool lag_has_as_of(struct lag *l, uint64_t when_ms);

#endif /* KV_UPKEEP_LAG_H */

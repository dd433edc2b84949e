/* counters.h: raises the target's counters of sequential names (ZooKeeper) to
 * the source's. That takes time, so a route with `counters: keep` raises them
 * whenever a new watch has caught up, and then every hour. Each of these raises
 * reads the whole source; counter_watch.h covers the time in between. Little is
 * left to do at a cutover. A one-shot raises them once, in the stage COUNTERS.
 */
#ifndef KV_UPKEEP_COUNTERS_H
#define KV_UPKEEP_COUNTERS_H

#include "agent/upkeep/upkeep.h"

struct counters {
	struct upkeep *u;
	struct store_counters req;
	struct scope_work raising;
	struct list asked;	 /* of struct route_raise, which wait */
	struct route_raise *now; /* the one that is under way, or NULL */
	struct scope_timer timer;
	/* For a failover or refill: what stays behind, as a clause; or "". */
	char behind[KV_ERR_TEXT_MAX];
	uint64_t rest_ms; /* between this periodic raise and the next */
};

void counters_init(struct counters *c, struct upkeep *u);
/* With `counters: keep`: raises them now, and every hour while the route
 * follows. For a one-shot, this is the stage COUNTERS. */
void counters_keep(struct counters *c);
/* With `counters: keep`: the next raise comes after a minute, not an hour. */
void counters_keep_soon(struct counters *c);
/* `n` counters could not be raised. `example` is "KEY: REASON". */
void counters_note_behind(struct counters *c, uint64_t n, const char *example);
/* See route_raise_counters. */
int counters_raise(struct counters *c, struct route_raise *raise,
		   struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_UPKEEP_COUNTERS_H */

/* fresh_acls.h: looks again at the znodes that were created readable by
 * everybody. A client often creates a secret first, and then protects it with
 * setAcl, which no watch reports.
 *
 *   env->fresh --(soon)--> read their stamps --(later)--> read them once more
 *                               `--> changed: the route reads the key again
 *
 * The next audit finds what this misses. */
#ifndef KV_UPKEEP_FRESH_ACLS_H
#define KV_UPKEEP_FRESH_ACLS_H

#include "agent/context/named.h"
#include "agent/upkeep/upkeep.h"

/* One of the two reads. */
struct fresh_look {
	struct upkeep *u;
	uint64_t delay_ms;
	struct parent_set *waiting;
	struct parent_set *next; /* for the unchanged ones; or NULL */
	struct store_parents due;
	struct scope_timer timer;
	struct named read;
	struct scope_work reading;
};

struct fresh_acls {
	struct fresh_look soon, later;
	struct parent_set seen_once;
};

void fresh_acls_init(struct fresh_acls *f, struct upkeep *u);
/* Call this at every step of the route. */
void fresh_acls_step(struct fresh_acls *f);
void fresh_acls_clear(struct fresh_acls *f);

#endif /* KV_UPKEEP_FRESH_ACLS_H */

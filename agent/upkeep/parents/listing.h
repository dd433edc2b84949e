/* listing.h: keeps parents in the quarantine, so that `status` shows them, and
 * a cutover refuses. A parent need not be a key, or may be quarantined as one.
 * So its entries have names that no znode can have:
 *
 *   /queue/    its counter is behind
 *   /queue/.   its ACL is open or outdated */
#ifndef KV_UPKEEP_LISTING_H
#define KV_UPKEEP_LISTING_H

#include "agent/upkeep/upkeep.h"
#include "store/internal/backup.h"

/* Fill it with zeros, and set the first two members. */
struct listing {
	struct upkeep *u;
	enum state_cause cause;
	struct store_parents parents; /* that are being saved */
	struct state_acls acls;
	uint64_t wall_ms;
	struct scope_job job;
	uint64_t listed; /* of both causes */
	struct kv_err err;
};

/* Replaces all entries of the cause by these parents, each with its `refusal`
 * and `counter`. Those that are `is_optional` will soon leave it, and are not
 * logged. It takes the list, and also saves the checkpoint's ACLs. An
 * error goes to the route. PRE: it is not busy. */
void listing_save(struct listing *l, struct store_parents *parents);
bool listing_is_busy(const struct listing *l);
void listing_clear(struct listing *l);

/* The parent that a counter's entry names. */
struct slice listing_parent_of(struct slice entry);

#endif /* KV_UPKEEP_LISTING_H */

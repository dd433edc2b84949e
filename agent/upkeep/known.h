/* known.h: the keys that the source had, read from the ledger and the
 * quarantine.
 *
 * Some sources cannot report deletes (Consul, and ZooKeeper without recursive
 * watches). Their watch lists all keys again and again, and compares each list
 * with the one before. After a restart, the ledger takes the place of that
 * list. The watch reads it page by page, in the order of the source's keys. If
 * the mapping changes that order, the pages come from a sorted temporary table.
 *
 * Quarantined and yielded keys are known too, so that they leave their lists
 * when the source deletes them. */
#ifndef KV_UPKEEP_KNOWN_H
#define KV_UPKEEP_KNOWN_H

#include "agent/upkeep/upkeep.h"

struct known {
	struct upkeep *u;
	struct store_known list; /* what the watch gets */
	struct scope_job job;
	bool any_held;		  /* deletes were held when the job began */
	struct arena after_arena; /* holds `after` */
	struct slice after;	  /* the page begins after this key */
	struct store_page *page;
	/* These are in the page's arena. */
	struct slice last; /* with page->more: the page ends at this key */
	struct state_quarantined *quarantined;
	size_t n_quarantined;
	struct kv_err err;
	void (*cb)(void *ctx, int status, struct store_page *page);
	void *ctx;
};

void known_clear(struct known *k);
/* Does the ledger have every key that the source had at the checkpoint? */
bool known_has_all_keys(const struct known *k);
/* The list for a watch that begins after this index. */
struct store_known *known_list(struct known *k, uint64_t after);

#endif /* KV_UPKEEP_KNOWN_H */

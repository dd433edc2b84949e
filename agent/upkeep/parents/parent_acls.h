/* parent_acls.h: gives their ACLs to the parents that are no keys, such as the
 * prefix. ZooKeeper checks a create and a delete against the parent's ACL. So
 * anybody can replace the children of an open parent, and an outdated ACL can
 * lock the applications out.
 *
 * The names of these parents follow from the ledger, from `include` and from
 * the last listing, so no tree is read. For each page of the ledger:
 *
 *   its parents --> read both ACLs --> some need another: read their children
 *                                        |-- some are another's --> list it
 *                                        `-- none is ------------> set the ACL
 */
#ifndef KV_UPKEEP_PARENT_ACLS_H
#define KV_UPKEEP_PARENT_ACLS_H

#include "agent/upkeep/upkeep.h"
#include "store/internal/backup.h"

struct parent_acls_result {
	struct kv_err err;
	struct store_parents listed; /* each with its `refusal` */
	struct state_acl record;     /* of the prefix */
	bool is_prefix_open;	     /* and listed */
	bool closes_prefix;	     /* a dry run would have */
	/* 0, or the value of `opens_before` that a postponed change needs. */
	uint64_t postponed;
	bool has_lost_login; /* the prefix lacks one that the original has */
	bool shows_lack;     /* see acl_decision */
};

struct parent_acls_params {
	struct upkeep *u;
	/* In a restore: the parents that it restores. Otherwise NULL. */
	const struct store_parents *restored;
	bool only_prefix;
	/* Further parents, in any case. They are copied. */
	const struct store_parents *also;
	/* A change that would open a parent is postponed, unless the original's
	 * children have last changed before this index. */
	uint64_t opens_before;
	/* It is called once, later, and may take result->listed. If the route
	 * restarts, the error is KV_CANCELED. */
	void (*done)(void *ctx, struct parent_acls_result *result);
	void *ctx;
};

/* PRE: the route copies ACLs to a ZooKeeper. */
void parent_acls_begin(const struct parent_acls_params *p);

#endif /* KV_UPKEEP_PARENT_ACLS_H */

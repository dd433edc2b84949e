/* parent_check.h: compares the ACLs of the parents that a route with acls=copy
 * does not mirror. ZooKeeper checks a create and a delete against the parent's
 * ACL. So anybody can replace the children of an open parent, and an outdated
 * ACL can lock the applications out. Both are only reported, because clients
 * may rely on what the target has.
 *
 * The names of these parents follow from the ledger and from `include`, so no
 * tree is read. For each page of the ledger:
 *
 *   its parents --> read the original's ACLs --> compare the copy's
 */
#ifndef KV_UPKEEP_PARENT_CHECK_H
#define KV_UPKEEP_PARENT_CHECK_H

#include "agent/upkeep/upkeep.h"
#include "store/internal/backup.h"

struct parent_search;

/* Fill it with zeros. */
struct parent_check {
	struct parent_search *search; /* NULL: none is under way */
	enum count_side side;	      /* of that search, or of the last one */
	uint64_t checked;	      /* the parents that it has read so far */
	/* In a restore: the parents that it restores. Otherwise NULL. */
	const struct store_parents *restored;
	/* Of the last search that was completed */
	struct parent_findings found;
	/* The source's prefix as a search has read it, for a failover from a
	 * source that no longer answers. It is empty until then. */
	struct store_parents source_prefix;
};

/* Does the route copy ACLs to a ZooKeeper? */
bool parent_check_applies(const struct route_env *env);
/* Begins a search in the ZooKeeper at this side. `done` is called later, unless
 * the scope is canceled, which it must be before the route closes. */
void parent_check_begin(struct parent_check *p, const struct route_env *env,
			enum count_side side, struct scope *scope,
			void (*done)(void *ctx, const struct kv_err *err),
			void *ctx);
/* PRE: no search is under way. */
void parent_check_clear(struct parent_check *p);

#endif /* KV_UPKEEP_PARENT_CHECK_H */

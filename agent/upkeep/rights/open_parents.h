/* open_parents.h: finds the parents that are open to everybody at the target of
 * a route with acls=copy, although the source's are protected. ZooKeeper checks
 * a create and a delete against the parent's ACL, so anybody can replace their
 * children. They are only reported, because clients may rely on them.
 *
 * A comparison does not see these parents, as they are no mirrored keys. Their
 * names follow from the ledger and from `include`, so no tree is read:
 *
 *   a page of the ledger --> its parents --> which are open at the target?
 *          ^---------------------------- which of those does the source
 * protect?
 */
#ifndef KV_UPKEEP_OPEN_PARENTS_H
#define KV_UPKEEP_OPEN_PARENTS_H

#include "agent/upkeep/upkeep.h"

struct parent_search;

/* Fill it with zeros. */
struct open_parents {
	struct parent_search *search; /* NULL: none is under way */
	enum count_side side;	      /* of that search, or of the last one */
	uint64_t checked;	      /* the parents that it has read so far */
	/* Of the last search that was completed */
	struct open_parents_result found;
};

/* Does the route copy ACLs from one ZooKeeper to another? */
bool open_parents_are_possible(const struct route_env *env);
/* Begins a search for open parents at this side. `done` is called later, unless
 * the scope is canceled, which it must be before the route closes. */
void open_parents_find(struct open_parents *p, const struct route_env *env,
		       enum count_side side, struct scope *scope,
		       void (*done)(void *ctx, const struct kv_err *err),
		       void *ctx);
/* PRE: no search is under way. */
void open_parents_clear(struct open_parents *p);

#endif /* KV_UPKEEP_OPEN_PARENTS_H */

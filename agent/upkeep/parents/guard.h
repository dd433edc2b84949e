/* guard.h: decides when a route compares the ACLs of its parents
 * (parent_acls.h), and which znodes it may create.
 *
 *   the stage ACCESS   is the target open (rights/open_target.h)? Then the
 *                      prefix, before anything is written below it
 *   the stage PARENTS  all parents, after the keys of a one-shot
 *   while following    all parents: after a reconcile, when a listing or a
 *                      question for the latest index shows a new stamp, and
 *                      in a cutover. The listed ones: every few seconds */
#ifndef KV_UPKEEP_GUARD_H
#define KV_UPKEEP_GUARD_H

#include "agent/context/keys/parent_set.h"
#include "agent/upkeep/backup/restore.h"
#include "agent/upkeep/parents/listing.h"
#include "agent/upkeep/rights/open_target.h"

struct guard {
	struct upkeep *u;
	struct restore *restore;
	struct open_target access;
	struct listing listing;
	enum { GUARD_IDLE, GUARD_ACCESS, GUARD_SEARCHES, GUARD_SAVES } stage;
	bool is_stage; /* the route waits for it */
	bool has_all;  /* the search is not only for the prefix */
	bool is_due;
	uint64_t postponed; /* see parent_acls_result */
	bool has_failed;    /* the timer repeats the search */
			    /* When the last search began. */
	uint64_t source_stamp, target_stamp, sum, doubts;
	/* When the last search of all parents that has succeeded began. */
	struct {
		bool exists;
		uint64_t sum, doubts, ms;
	} whole;
	struct parent_set listed;
	struct scope_timer timer;
};

/* Set the first two members before. `registry` may be NULL. */
void guard_init(struct guard *g, const struct store_registry *registry);
void guard_clear(struct guard *g);
/* Does the route copy ACLs to a ZooKeeper? */
bool guard_applies(const struct route_env *env);
/* Has the stage ACCESS anything to do? */
bool guard_checks_access(const struct route_env *env);
void guard_begin_access(struct guard *g, bool reconciles);
void guard_begin_parents(struct guard *g);
/* Call this when the route begins to follow. */
void guard_follow(struct guard *g);
/* Call this at every step of the route. */
void guard_step(struct guard *g);
/* Are the parents compared, as far as the route knows of changes? */
bool guard_is_done(const struct guard *g);

#endif /* KV_UPKEEP_GUARD_H */

/* refill_key.h: decides what a refill does to one key of the source. Pure.
 *
 *                     target lacks it          target has it
 *   source lacks it   nothing                  our copy? write it
 *   source has it     revived? delete : keep   our copy, and differs? write it
 */
#ifndef KV_REFILL_KEY_H
#define KV_REFILL_KEY_H

#include "state/ledger/ledger.h"
#include "store/store.h"

/* What holds for all keys of a refill. */
struct refill_policy {
	bool only_held;	  /* the route holds deletes, and is not in doubt */
	bool only_newer;  /* it follows, and lists newer values of the target */
	bool deletes_all; /* --delete all */
	/* In a pair, applications also use the target, so what they have
	 * written or deleted there counts. */
	bool trusts_target;
	bool shares_target; /* other routes account for its other keys */
	bool keeps_deleted; /* delete: never */
	/* A ZooKeeper directory looks deleted while it has only children that
	 * the route skips, such as locks. */
	bool loses_directories;
	bool grants_leases; /* the source can give a key a lease of its own */
};

/* Does it write only listed keys? Then it deletes none, and releases nothing.
 */
static inline bool refill_is_partial(const struct refill_policy *p)
{
	return p->only_held || p->only_newer;
}

struct refill_key {
	const struct store_pair *source, *target; /* NULL: absent */
	struct state_row row;
	bool is_skipped;       /* leased at the source, under `leases: skip` */
	bool may_exist;	       /* the source hides whether it has the key */
	bool shows_open_write; /* the target has the result of an open intent */
	bool was_deleted;      /* by an application, says the list of deletes */
	bool is_emptied;       /* the refill has deleted its last child */
	bool is_held;  /* its delete waits, because the source lost it */
	bool is_newer; /* at the target, says the list of differences */
	bool is_quarantined;
	bool is_parent; /* a znode with mirrored keys below it */
	bool lacks_acl; /* the source must get its ACL back */
};

enum refill_verdict {
	REFILL_IGNORE, /* the route has not copied it */
	REFILL_EQUAL,
	REFILL_WRITE,
	REFILL_DELETE_REVIVED,
	REFILL_DELETE_EXTRA,
	REFILL_KEEP,	   /* only the source has it */
	REFILL_UNREADABLE, /* it may have to be written, but cannot be */
	/* The reasons to leave out a key that may differ. */
	REFILL_LEFT_LEASED,
	REFILL_LEFT_QUARANTINED,
	REFILL_LEFT_UNOWNED,
	REFILL_LEFT_FOREIGN, /* only the target has it */
	REFILL_LEFT_CHANGED  /* or deleted, by a client of the target */
};

enum refill_verdict refill_decide(const struct refill_policy *p,
				  const struct refill_key *k);

#endif /* KV_REFILL_KEY_H */

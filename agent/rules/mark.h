/* mark.h: what a primary mark says. agent/write/marks.h reads and writes marks,
 * and direction.h decides what follows from them. */
#ifndef KV_MARK_H
#define KV_MARK_H

#include "conf/conf.h"
#include "store/store.h"

enum mark_side { MARK_SOURCE, MARK_TARGET };

static inline enum mark_side mark_other(enum mark_side side)
{
	return side == MARK_SOURCE ? MARK_TARGET : MARK_SOURCE;
}

/* Are changes copied back to the old store? */
enum mark_way {
	MARK_RUNNING, /* after a cutover or a rejoin */
	MARK_WAITING, /* after a failover, until the old store rejoins */
	MARK_FINISHED,
	/* No switch yet: it depends on the mark of the route `first`. Until
	 * that is known, neither direction runs. See
	 * agent/cutover/keeper_group.c. */
	MARK_PENDING
};

#define MARK_KEY_MAX (CONF_META_MAX + 64)

struct mark {
	bool there;
	uint64_t generation;
	uint64_t time_ms; /* of the switch */
	uint64_t index;	  /* of the old store at the switch; 0: unknown */
	enum mark_way way;
	char by[128];			   /* which command, on which host */
	char identity[STORE_IDENTITY_MAX]; /* of the old store, or "" */
	char first[128];		   /* of a pending mark */
	/* For writing only: the trees that switch with it, or NULL. See
	 * mark_add_to_group. */
	const char *group;
	/* It names exactly the route's two trees, not just overlapping ones. */
	bool exact;
	char key[MARK_KEY_MAX]; /* "": it is a record of the state file */
	struct store_version version;
};

#endif /* KV_MARK_H */

/* ends_look.h: reads a few keys at both ends in turn, and updates marks.ends.
 * If the ends look alike, it may make the new write that decides: a probe, with
 * a random name below the meta prefix.
 *
 *   [search] --> read --> [put the probe --> read --> delete it] --> cb
 */
#ifndef KV_ENDS_LOOK_H
#define KV_ENDS_LOOK_H

#include "agent/write/marks/marks.h"

/* Zero it, and set the members marked [in]. */
struct ends_look {
	struct marks *marks;	/* [in] after ends_connected() */
	struct store *trees[2]; /* [in] marks.tree if open, or NULL */
	bool may_probe;		/* [in] */
	/* [in] First scan the source for a new write, to read that key too. */
	bool searches;
	/* [in] The ends count as one unless the look finds a difference. */
	bool needs_difference;
	/* [in] Keys of the route, or empty. They are used only at the start. */
	struct slice keys[2];
	void (*cb)(struct ends_look *l); /* [in] */
	/* What a store denies is no error, and proves nothing. */
	struct kv_err err;
	uint64_t index; /* the last one that an end has reported */

	struct ends_look_run *run; /* private; NULL: it is not under way */
};

/* Can a look without keys change the verdict? */
bool ends_look_is_due(const struct marks *m, bool may_probe);
/* `cb` is called once, later. */
void ends_look_start(struct ends_look *l);
void ends_look_cancel(struct ends_look *l);

#endif /* KV_ENDS_LOOK_H */

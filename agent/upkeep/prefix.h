/* prefix.h: follows the value at the source's prefix itself
 * (agent/rules/prefix_value.h).
 *
 * The watch of a tree does not report it. Most prefixes have no value, and a
 * second watch would cost each route a stream or a connection. Therefore:
 *
 *   no value     it is read by name when the source's index has moved, which
 *                the route learns every few seconds anyway
 *   denied       it is read again after a growing pause
 *   a value      it is watched
 *
 * When the route begins to follow, and after each change, both stores are read
 * (reread.h). */
#ifndef KV_UPKEEP_PREFIX_H
#define KV_UPKEEP_PREFIX_H

#include "agent/context/named.h"
#include "agent/upkeep/upkeep.h"

/* What the source had when it was last seen. */
struct prefix_seen {
	bool is_known;
	bool unreadable;
	uint64_t index; /* 0: there was no value */
};

struct prefix_watch {
	struct upkeep *u;
	/* Called for each change. */
	void (*changed)(struct prefix_watch *p);

	bool is_on; /* the route follows, and may copy the value */
	struct prefix_seen seen;
	uint64_t handed;    /* see reread_hand_over() */
	uint64_t listed_ms; /* then a vanished value counts as deleted; or 0 */
	struct scope_timer listed_timer;

	struct store_watch *watch;
	struct store_next next;
	struct scope_work pulling;

	uint64_t index;	     /* the source's, before the last check */
	uint64_t denied_ms;  /* the pause after it, if it was denied */
	bool is_check_due;   /* see prefix_watch_check() */
	uint64_t asked_ms;   /* when `read` began */
	uint64_t checked_ms; /* the same for the last one that succeeded */
	struct named read;
	struct scope_work reading;
	struct scope_timer check_timer;
};

/* Call this when the route begins to follow. */
void prefix_watch_follow(struct prefix_watch *p);

/* The source has reported its latest index. */
void prefix_watch_asked(struct prefix_watch *p, uint64_t index);

/* Reads the value now, in case the watch has yet to report a change. */
void prefix_watch_check(struct prefix_watch *p);

/* Has the route dealt with what the source had at the last check? */
bool prefix_watch_is_settled(const struct prefix_watch *p);

/* See route_has_as_of. */
bool prefix_watch_has_as_of(struct prefix_watch *p, uint64_t when_ms);

#endif /* KV_UPKEEP_PREFIX_H */

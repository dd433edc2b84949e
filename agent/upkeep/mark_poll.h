/* mark_poll.h: keeps a route's look at its target's primary marks fresh, so
 * that an ordinary change needs no request of its own
 * (agent/write/marks/marks.h).
 *
 * All routes of a process that write to one store share one poll. As long as
 * the marks stay the same, each answer renews the routes' last checks. A route
 * whose look has expired checks the marks itself before it writes.
 */
#ifndef KV_UPKEEP_MARK_POLL_H
#define KV_UPKEEP_MARK_POLL_H

#include "agent/write/marks/marks.h"
#include "store/base/scope.h"

struct mark_poll;

/* A route's share in a poll. Zero it, and set the members marked [in]. */
struct mark_poll_user {
	struct marks *marks; /* [in] its target's store must be open */
	/* [in] The marks may have changed since the route's last check. */
	void (*changed)(struct mark_poll_user *u);
	/* [in] The store has answered over a new connection. */
	void (*reconnected)(struct mark_poll_user *u, uint64_t epoch);

	/* private */
	struct mark_poll *poll;
	struct list link;
	struct scope_work work;
};

/* The route takes part until the scope is canceled. */
void mark_poll_join(struct mark_poll_user *u, struct scope *scope);

#endif /* KV_UPKEEP_MARK_POLL_H */

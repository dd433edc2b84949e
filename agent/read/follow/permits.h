/* permits.h: the process's memory budget for changes that are on their way.
 *
 * Each route has an equal *allowance*, which it uses without asking, so a small
 * change never waits. To hold more, it needs one of a few *permits*. They are
 * given in the order of the requests.
 *
 * A permit cannot be taken away, because the memory would still be in use. But
 * an *overdue* one counts only against routes that depend on what its holder
 * is waiting for. So the routes to a dead target keep one set of permits, and
 * all others share a new set.
 *
 * History checks have a separate budget, of which they use only the permits. */
#ifndef KV_PERMITS_H
#define KV_PERMITS_H

#include "store/internal/allowance.h"

#define PERMITS_MAX 4
#define PERMIT_OVERDUE_MS 1000
/* See may_grant(). */
#define PERMIT_EXTRA_MS ((uint64_t)10000)

struct permits {
	struct sched *sched;
	unsigned max; /* the permits in one set */
	size_t n_routes;
	size_t allowance;
	struct list held; /* the oldest first */
	struct list awaited;
	struct sched_timer timer; /* runs while a permit is awaited */
};

struct permit;

struct permit_events {
	/* An awaited permit is held now. */
	void (*granted)(struct permit *p);
	/* Would whatever delays `holder` delay `other` as well? */
	bool (*shares_delay)(const struct permit *holder,
			     const struct permit *other);
	/* Called at times while the permit is overdue and others wait. May be
	 * NULL. */
	void (*overdue)(struct permit *p);
};

/* A member of each route. Its events must not call the functions below. */
struct permit {
	struct permits *all;
	const struct permit_events *events;
	struct list link;
	enum permit_state state;
	uint64_t since_ms; /* when it was granted */
};

void permits_init(struct permits *all, struct sched *sched, unsigned max);

void permit_join(struct permit *p, struct permits *all,
		 const struct permit_events *events);
void permit_leave(struct permit *p);

/* True: the permit is held. False: it is awaited. */
bool permit_take(struct permit *p);
/* Gives up the permit, or the wait for it, if there is either. */
void permit_return(struct permit *p);
bool permits_are_awaited(const struct permits *all);
/* False: there is a permit for each route, so none needs to ask for it. */
bool permits_are_scarce(const struct permits *all);
/* A helper for `shares_delay`. */
bool permits_same_server(const struct store *a, const struct store *b);

#endif /* KV_PERMITS_H */

/* turns.h: limits how many routes of a process scan at once. A scan needs
 * much memory; with turns it grows with the limit, not with the number of
 * routes.
 *
 *   turns_take --fewer than `max`--> true: it is the route's turn
 *              `-------------------> false: the route waits in a queue
 *   turns_give_back --> the first one in the queue: its `begin` is called
 */
#ifndef KV_TURNS_H
#define KV_TURNS_H

#include "store/base/sched.h"

struct turns {
	struct sched *sched;
	unsigned max;
	unsigned n; /* the weight of the turns that are taken */
	struct list waiting;
	struct sched_task task;
};

/* The turn of one route, embedded in it. Fill it with zeros, and set `begin`.
 */
struct turn {
	struct list link;
	enum { TURN_NONE, TURN_AWAITED, TURN_TAKEN } at;
	/* It counts as so many turns; 0 counts as 1. Change it only while `at`
	 * is TURN_NONE. */
	unsigned weight;
	/* Called after turns_take has returned false, when the turn is taken.
	 */
	void (*begin)(struct turn *turn);
};

void turns_init(struct turns *t, struct sched *sched, unsigned max);
/* Call this before `t` is freed. No turn may be taken or awaited. */
void turns_clear(struct turns *t);

/* True: the turn is taken, now or before. False: it is awaited, and `begin` is
 * called later, on the loop. */
bool turns_take(struct turns *t, struct turn *turn);
/* An awaited turn is the next to be taken. */
void turns_promote(struct turns *t, struct turn *turn);
/* Takes the turn at once, even beyond `max`. `begin` is not called. */
void turns_force(struct turns *t, struct turn *turn);
/* Ends the turn, or the wait for it. Without effect if there is neither. */
void turns_give_back(struct turns *t, struct turn *turn);
/* Does any route wait for its turn? */
bool turns_are_awaited(const struct turns *t);

#endif /* KV_TURNS_H */

/* raising.h: limits the load of raising ZooKeeper's counters (counters.h). One
 * step writes about 125 bytes to the server's log. This header is not
 * installed.
 */
#ifndef KV_STORE_RAISING_H
#define KV_STORE_RAISING_H

#include "store/base/sched.h"

#define STORE_STEP_BUDGET 10000000
/* Gaps up to this size are closed even if the budget is too small for all. */
#define STORE_SMALL_GAP 1000
/* A name whose number is farther above its parent's counter need not be
 * sequential. */
#define STORE_NAME_REACH 1000000

/* What all requests to one ensemble share. */
struct store_raiser {
	uint64_t steps_left; /* of the budget */
	struct list line;    /* of turns; only the first may send */
};

enum store_raise_limit {
	STORE_RAISE_UP_TO_MOST, /* the request has a limit for each counter */
	/* Small gaps are closed while the budget lasts. The others are closed
	 * last, and only if the rest suffices for all of them. */
	STORE_RAISE_WITHIN_BUDGET,
	STORE_RAISE_ALL
};

/* It must outlive the requests that use it. */
struct store_raising {
	struct store_raiser *raiser;
	enum store_raise_limit limit;
	bool is_in_pair; /* another route raises the original's counters */
	/* NULL, or says how many of these steps may be sent now. */
	size_t (*allow)(struct store_raising *r, size_t steps);
};

/* For the backend: one request's permission to send a transaction. Fill it with
 * zeros, and set the first three members. */
struct raising_turn {
	struct store_raising *raising; /* NULL: it never has to wait */
	struct sched *sched;
	void (*go)(struct raising_turn *turn);
	size_t steps; /* that may be sent */
	bool is_in_line;
	struct list link;
	struct sched_timer timer;
};

/* Calls `go`, now or later. */
void raising_turn_take(struct raising_turn *turn, size_t steps);
/* Call this when the transaction is answered, or the request ends. */
void raising_turn_end(struct raising_turn *turn);

#endif /* KV_STORE_RAISING_H */

/* transactions.h: checks G5 on a busy source. On a day without
 * faults, a client makes transactions faster than they are copied. After each
 * write, the target must show the client's keys as the source had them at one
 * index. */
#ifndef TRANSACTIONS_H
#define TRANSACTIONS_H

#include "fake_world.h"

#define TRANSACTION_KEYS 6

struct transaction_key {
	struct slice name;
	/* Another route's value, which shows while the source lacks the key;
	 * or empty. */
	struct slice fallback;
};

struct transactions {
	/* Set by the caller. No other client may write these keys. */
	struct fake_world *source, *target;
	struct sim_rand *rand;
	struct transaction_key keys[TRANSACTION_KEYS];
	size_t n_keys;
	size_t most;	 /* keys in a transaction: from 2 to n_keys */
	bool hands_over; /* keys with a fallback are deleted, too */
	bool only_puts;
	bool never_deletes; /* the route has `delete: never` */
	/* May be NULL. Is called for each change, within its transaction. */
	void (*changed)(struct fake_world *source, struct slice key);
	/* The source's index that the target shows. 0: nothing is checked. */
	uint64_t shown;
};

void transactions_make_one(struct transactions *t);

/* Call this after each write to the target. */
bool transactions_are_whole(struct transactions *t);

#endif /* TRANSACTIONS_H */

/* admission.h: two routes never work on the same key at once. That concerns the
 * two routes of a pair (reverse.h), and routes that share a target (shared.h).
 *
 *   admission_enter() --> LOOKUP --> ... --> SAVE --> admission_leave()
 *
 * A batch waits while a batch of such a route has one of its keys. What LOOKUP
 * reads in the ledgers is therefore still true at SAVE.
 *
 * A batch gets all of its keys at once, and only after the route's previous
 * batch has got its own. So a batch at work never waits for one that is not
 * admitted, and routes cannot deadlock.
 */
#ifndef KV_ADMISSION_H
#define KV_ADMISSION_H

#include "agent/context/env.h"

struct apply;

/* The part of an apply that belongs to admission.c. */
struct admission {
	struct list link;  /* in env->admission.applies, from enter to leave */
	uint64_t since_ms; /* when it first asked */
	bool is_granted;
	struct list waiters; /* the applies that wait for this one */
	struct list waiter;  /* in other `waiters`, or in env->pair.blocked */
};

void admission_init(struct admission *ad);

/* May the apply work on its batch? True stays valid until admission_leave().
 * False: a->task is posted when the apply should ask again. */
bool admission_enter(struct apply *a) KV_MUSTCHECK;
/* Call this when the batch is saved or given up. */
void admission_leave(struct apply *a);

/* Does a batch of another route wait for an admitted batch of this one? */
bool admission_blocks_others(const struct route_env *env);
/* Has the route a batch of recovered or parked keys? */
bool admission_is_settling(const struct route_env *env);
/* Is one of the route's batches writing this key of the target? */
bool admission_is_writing(const struct route_env *env, struct slice key);

#endif /* KV_ADMISSION_H */

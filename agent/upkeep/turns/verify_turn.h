/* verify_turn.h: the turn of a route's round (compare/verifier.h).
 *
 * Each kind of round has a queue of its own, so a person waits neither for the
 * regular ones nor for a reconcile. A round can take days, and its store can
 * stop answering. So its turn is limited while others wait, and it continues in
 * a later one. */
#ifndef KV_VERIFY_TURN_H
#define KV_VERIFY_TURN_H

#include "agent/upkeep/results.h"
#include "agent/upkeep/turns/turns.h"
#include "store/base/scope.h"

/* What the rounds of all routes share. */
struct verify_turns {
	struct turns queues[VERIFY_QUEUES];
	struct turns audits; /* the listings of routes that resume */
	uint64_t demand;     /* bytes a second; see compare/schedule.h */
};

/* At most `max` rounds of each kind run at once. */
void verify_turns_init(struct verify_turns *all, struct sched *sched,
		       unsigned max);
void verify_turns_clear(struct verify_turns *all);

/* Fill it with zeros, and set the first five members. */
struct verify_turn {
	struct verify_turns *all; /* NULL: there is no limit */
	struct scope *scope;
	void (*granted)(void *ctx); /* take the turn now, or give it back */
	void (*expired)(void *ctx); /* give it back soon */
	void *ctx;

	struct turns *queue; /* where it has asked last, or NULL */
	struct turn turn;
	struct scope_timer timer;
	uint64_t began_ms;
	unsigned doublings; /* of the turn's length */
	bool is_long_enough;
};

/* True: the turn begins. False: granted() is called later. `is_urgent`: it
 * goes before the others that wait. */
bool verify_turn_take(struct verify_turn *t, enum verify_queue kind,
		      bool is_urgent);
/* Ends the turn, or the wait for it. */
void verify_turn_give_back(struct verify_turn *t);
/* The verify has saved a new place to continue from, or its result. */
void verify_turn_note_progress(struct verify_turn *t, bool is_complete);
/* Do other verifies wait in its queue? */
bool verify_turn_is_wanted(const struct verify_turn *t);

static inline bool verify_turn_is_awaited(const struct verify_turn *t)
{
	return t->turn.at == TURN_AWAITED;
}

#endif /* KV_VERIFY_TURN_H */

/* contest.h: retries contested keys (agent/context/keys/contested.h).
 *
 *   every second: read their versions at the target
 *      --> unchanged since the last look: hand the key to the stream (reread.h)
 *
 * Each attempt to write lists a conflict, saves a value and delays other keys,
 * so it waits until the client pauses. A client that never pauses for a second
 * may still lose a race, so the key is also tried at growing intervals. */
#ifndef KV_UPKEEP_CONTEST_H
#define KV_UPKEEP_CONTEST_H

#include "agent/context/named.h"
#include "agent/upkeep/upkeep.h"

enum contest_stage {
	CONTEST_RESTS,	  /* between two rounds */
	CONTEST_LOOKS,	  /* a round that tries the keys which look quiet */
	CONTEST_TRIES_ALL /* a round for contest_has_tried() */
};

struct contest_retries {
	struct upkeep *u;
	enum contest_stage stage;
	struct scope_timer timer; /* until the next look */
	struct arena arena;	  /* for the names that are read */
	struct named read;
	struct scope_work reading;
	uint64_t handed;	   /* see upkeep_is_reread() */
	size_t n_handed, n_before; /* its keys, and all at that time */
	/* For contest_has_tried(): the latest time that was asked about, and
	 * when its present and its last complete round began. */
	uint64_t wanted_ms, began_ms, tried_ms;
};

/* Call this when the route begins to follow. */
void contest_follow(struct contest_retries *c);
/* Starts whatever is due. Call it at every step of the route. */
void contest_step(struct contest_retries *c);
/* Has each contested key been tried since that time of sched_now()? If not,
 * they are tried at once: call again soon. */
bool contest_has_tried(struct contest_retries *c, uint64_t since_ms);

#endif /* KV_UPKEEP_CONTEST_H */

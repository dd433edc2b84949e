/* recent_writes.h: remembers which keys the route has written since its target
 * was last found intact. The next check reads them
 * (agent/upkeep/target_sample.h).
 *
 * The ledger's newest keys are not enough for that. On a busy route, they were
 * all written after a restore, and the ledger forgets deleted keys.
 *
 * If there are too many writes, every second one is kept, then every fourth,
 * and so on, so that the list spans the whole time. It always has the last one.
 *
 * The apply notes writes and changes, upkeep/target.c the checks, and history.c
 * resets the list when the ledger is about to be made or renewed.
 */
#ifndef KV_RECENT_WRITES_H
#define KV_RECENT_WRITES_H

#include "agent/rules/damage.h"
#include "store/base/hash.h"
#include "store/store.h"

#define RECENT_WRITES_MAX 64

struct recent_write {
	struct slice key;
	struct store_version deleted; /* what a delete removed; a put: zeros */
	uint64_t number;	      /* counts the writes, from 1 */
};

/* A key that a write has found missing, or changed by another client. */
struct met_change {
	struct kv_hash name;
	bool was_missing;
};

/* Fill it with zeros before its first use. */
struct recent_writes {
	struct recent_write list[RECENT_WRITES_MAX]; /* the oldest first */
	size_t n;
	uint64_t writes;   /* the number of the last one */
	unsigned halvings; /* one write in 2^halvings is kept */
	/* See struct damage_sample. Without `knows_checked`, all rows of the
	 * ledger count as checked. */
	uint64_t checked_to;
	bool knows_checked;
	struct met_change met[DAMAGE_ENOUGH_LOST];
	size_t n_met;
};

/* The target has carried out this operation. */
void recent_writes_note(struct recent_writes *w, const struct store_op *op);
/* Adds the key to `met`, unless that has it or is full. */
void recent_writes_meet_change(struct recent_writes *w, struct slice key,
			       bool is_missing);
/* A check that began after that many writes has found the target intact. */
void recent_writes_checked(struct recent_writes *w, uint64_t writes,
			   uint64_t checked_to);
/* Frees the list. From now on, no write counts as checked. */
void recent_writes_reset(struct recent_writes *w);

#endif /* KV_RECENT_WRITES_H */

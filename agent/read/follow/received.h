/* received.h: the last changes that the source's watch has reported.
 *
 * While the target is down, the ledger knows nothing of them. If a restore of
 * the source undoes only such changes, nothing else can show that: see
 * route/identity/undone_check.h. */
#ifndef KV_RECEIVED_H
#define KV_RECEIVED_H

#include "agent/context/env.h"

#define RECEIVED_KEYS 8

struct received_change {
	struct slice key; /* at the source */
	uint64_t index;
	bool is_delete;
	struct kv_hash value; /* of a put */
};

/* Starts as all zeros. */
struct received {
	/* The oldest is first, and no key appears twice. */
	struct received_change changes[RECEIVED_KEYS];
	size_t n;
};

/* Notes the last changes of the batch that the route copies. */
void received_note(struct received *r, const struct route_env *env,
		   const struct store_batch *b);
void received_clear(struct received *r);

#endif /* KV_RECEIVED_H */

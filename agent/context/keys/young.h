/* young.h: the keys whose creation the route has watched within the last
 * minute. The log of deleted values does without them, so a queue's jobs cost
 * no request and no room on the disk. */
#ifndef KV_CONTEXT_YOUNG_H
#define KV_CONTEXT_YOUNG_H

#include "agent/context/key_table.h"
#include "store/base/sched.h"

/* Fill it with zeros. */
struct young_keys {
	struct key_table until_ms;
	uint64_t last_until_ms;
	struct sched *sched;
	struct sched_timer timer; /* frees the table when no key is young */
};

/* The watch has reported the key's creation at this time of sched_now(). */
void young_add(struct young_keys *y, struct sched *sched, struct slice key,
	       uint64_t created_ms);
void young_drop(struct young_keys *y, struct slice key);
bool young_has(const struct young_keys *y, struct slice key, uint64_t now_ms);
/* Forgets all keys, and frees their memory. */
void young_clear(struct young_keys *y);

#endif /* KV_CONTEXT_YOUNG_H */

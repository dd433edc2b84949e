/* revealed.h: keys that the source had hidden, and that can be read again.
 *
 * A znode that may not be read hides all below it, and no event announces those
 * keys when it becomes readable. The save that takes such a key out of the
 * quarantine adds it here, and the audit then reads what is below it
 * (agent/upkeep/rights/audit.h). Nothing is stored: a start is audited anyway.
 */
#ifndef KV_REVEALED_H
#define KV_REVEALED_H

#include "store/base/slice.h"

#define REVEALED_MAX 256

/* A zero-filled one is empty. */
struct revealed {
	struct arena arena;
	struct slice *keys; /* the source's */
	size_t n;
	bool is_too_many; /* some are not listed, so read the whole tree */
};

/* The key is copied. */
void revealed_add(struct revealed *r, struct slice source_key);
/* Frees the keys. It is empty afterwards. */
void revealed_clear(struct revealed *r);

#endif /* KV_REVEALED_H */

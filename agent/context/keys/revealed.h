/* revealed.h: keys that the source had hidden, and that are readable or gone.
 *
 * A znode that may not be read hides all below it. No event announces those
 * keys when it becomes readable, or their deletes if it goes. The save that
 * takes such a key out of the quarantine adds it here, and the audit then reads
 * what is below it (agent/upkeep/rights/audit.h). Nothing is stored: a start is
 * audited anyway.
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
	bool has_key;	  /* one of them exists as a key */
};

/* The key is copied. */
void revealed_add(struct revealed *r, struct slice source_key, bool is_key);
/* Frees the keys. It is empty afterwards. */
void revealed_clear(struct revealed *r);

#endif /* KV_REVEALED_H */

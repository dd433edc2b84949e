/* emptiness.h: tells from a scan's keys whether the source counts as empty.
 *
 * Keys that `leases: skip` leaves out do not count, because clients register
 * again after a loss. Neither do the parents without data that they create for
 * that, nor the value at the prefix, which outlasts a delete of the whole tree.
 * A mirrored key that a session has locked does count: it is still there.
 */
#ifndef KV_EMPTINESS_H
#define KV_EMPTINESS_H

#include "agent/read/merge/merge.h"
#include "store/base/hash.h"

/* More keys without a value than this count as data. */
#define EMPTINESS_PARENTS 32

/* Starts as all zeros. */
struct emptiness {
	bool has_data;
	bool has_parent; /* such a parent or value is copied */
	/* New keys without a value, until a skipped key below them is found. */
	struct kv_hash childless[EMPTINESS_PARENTS];
	size_t n_childless;
};

/* Call this for each key, in the order of the merge. */
void emptiness_note(struct emptiness *e, const struct merge_item *item);

static inline bool emptiness_is_empty(const struct emptiness *e)
{
	return !e->has_data && e->n_childless == 0;
}

#endif /* KV_EMPTINESS_H */

/* parent_set.h: the highest counters that a watch has reported for some
 * parents. Its size is bounded. */
#ifndef KV_PARENT_SET_H
#define KV_PARENT_SET_H

#include "agent/context/key_table.h"
#include "store/internal/backup.h"

/* More parents than a server changes in a second, and 256 bytes for each. */
#define PARENT_SET_MAX ((size_t)16 * 1024)
#define PARENT_SET_BYTES ((size_t)4 * 1024 * 1024)

/* A zero-filled set is empty. */
struct parent_set {
	struct store_parents list; /* not sorted */
	struct key_table places;   /* of size_t: the position in `list` */
	size_t bytes;		   /* of the keys and ACLs */
};

/* Adds the parent, or merges it with what the set has. False: the set is full.
 */
bool parent_set_add(struct parent_set *s, const struct store_parent *parent);
/* Empties the set, and returns its list for the caller to free. */
struct store_parents parent_set_take(struct parent_set *s) KV_MUSTCHECK;
void parent_set_clear(struct parent_set *s);

#endif /* KV_PARENT_SET_H */

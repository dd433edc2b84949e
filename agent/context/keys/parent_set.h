/* parent_set.h: the highest counters that are known for some parents. */
#ifndef KV_PARENT_SET_H
#define KV_PARENT_SET_H

#include "agent/context/key_table.h"
#include "store/internal/backup.h"

/* A zero-filled set is empty. */
struct parent_set {
	struct store_parents list; /* not sorted */
	struct key_table places;   /* of size_t: the position in `list` */
};

/* Adds the parent, or merges it with what the set has. */
void parent_set_add(struct parent_set *s, const struct store_parent *parent);
/* NULL: the set lacks it. */
struct store_parent *parent_set_find(const struct parent_set *s,
				     struct slice key);
/* Empties the set, and returns its list for the caller to free. */
struct store_parents parent_set_take(struct parent_set *s) KV_MUSTCHECK;
void parent_set_clear(struct parent_set *s);

#endif /* KV_PARENT_SET_H */

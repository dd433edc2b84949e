/* directories.h: for routes between two ZooKeepers, where a znode with null
 * data is a key even while it has children. This header is not installed. */
#ifndef KV_STORE_DIRECTORIES_H
#define KV_STORE_DIRECTORIES_H

#include "store/store_ops.h"

/* The data version of a remnant; see "The tags" in zk_plan.h. */
#define STORE_REMNANT_VERSION 13
#define STORE_REMNANT_MOD 16

static inline bool store_has_directory_keys(const struct store *st)
{
	return st->caps.hierarchical && (st->flags & STORE_DIRECTORIES) != 0;
}

/* A remnant is the znode of a key that kvmirror deleted while it had children.
 * It is deleted with its last child, unless the key is put again. */
static inline bool store_is_remnant(const struct store *st,
				    const struct store_pair *pair)
{
	if (pair == NULL || !pair->directory || !store_has_directory_keys(st)) {
		return false;
	}
	return (pair->version.a - 1) % STORE_REMNANT_MOD ==
	       STORE_REMNANT_VERSION;
}

/* Is it a key that only holds children? */
static inline bool store_is_plain_directory(const struct store *st,
					    const struct store_pair *pair)
{
	return pair != NULL && pair->directory && store_has_directory_keys(st);
}

/* Has kvmirror created this plain directory, and nobody written it since? */
static inline bool store_is_own_directory(const struct store_pair *pair)
{
	/* It was set in the transaction that created it. */
	return pair->version.a > 1 && pair->index == pair->version.b;
}

/* ... and has it done so only for a child? The copy of a key is set twice. */
static inline bool store_is_made_parent(const struct store_pair *pair)
{
	return store_is_own_directory(pair) && pair->version.a == 2;
}

#endif /* KV_STORE_DIRECTORIES_H */

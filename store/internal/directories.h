/* directories.h: for routes between two ZooKeepers, where a znode with null
 * data is a key even while it has children. This header is not installed. */
#ifndef KV_STORE_DIRECTORIES_H
#define KV_STORE_DIRECTORIES_H

#include "store/internal/page_nodes.h"
#include "store/store_ops.h"

/* More flags of store_open(). README.md lists all bits. */
enum {
	/* In place of STORE_DIRECTORIES, if either end has data=leaves or
	 * data=nonempty. No directory is a key then, whatever its ACL: it may
	 * stand for a znode with a value that the other end has left out. */
	STORE_SOME_DATA = 1 << 12,
	/* store_op.purge_from deletes only parents that kvmirror has made. */
	STORE_PURGES_OWN_PARENTS = 1 << 15
};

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

/* Is it a key that only holds children: it has no data, and no ACL that a
 * client has given it? `node` is what the pair's page lists for it, or NULL. */
static inline bool store_is_plain_directory(const struct store *st,
					    const struct store_pair *pair,
					    const struct store_node *node)
{
	if (pair == NULL || !pair->directory || !store_has_directory_keys(st)) {
		return false;
	}
	return slice_eq(pair->attrs, st->caps.null_attrs) ||
	       (node != NULL && node->has_copied_acl);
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

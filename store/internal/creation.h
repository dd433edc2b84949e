/* creation.h: shows when a key was created. That tells an edit from a key that
 * was deleted and created again. This header is not installed.
 *
 *              a page                         a watch
 *   etcd       store_node.created             reports the delete
 *   Consul     likewise, if values are read   see STORE_MARKS_RECREATED
 *   ZooKeeper  the czxid in the version       the czxid in the version
 *
 * These backends have the trait STORE_RECORDS_CREATION.
 */
#ifndef KV_STORE_CREATION_H
#define KV_STORE_CREATION_H

#include "store/internal/page_nodes.h"

/* A flag of store_open(). README.md lists all bits. */
enum {
	/* Consul's watch also sets store_change.inferred for a put, if the key
	 * was deleted and created again between two of its rounds. For
	 * ZooKeeper's, see store_has_only_parents(). */
	STORE_MARKS_RECREATED = 1 << 23
};

/* The index at which the pair's key was created; 0: not known. `*cursor` begins
 * as the `nodes` of the pair's page. Ask for the pairs in the page's order. */
static inline uint64_t store_pair_created(const struct store_pair *pair,
					  const struct store_node **cursor)
{
	if (pair->unreadable) {
		return 0;
	}
	if (pair->version.b != 0) {
		return pair->version.b;
	}
	for (const struct store_node *node = *cursor; node != NULL;
	     node = node->next) {
		if (slice_eq(node->key, pair->key)) {
			*cursor = node;
			return node->created;
		}
	}
	return 0;
}

/* The same for a put. If Consul has marked it, the put's own index stands in:
 * both are later than the key's previous change. */
static inline uint64_t store_put_created(const struct store_change *put)
{
	return put->inferred ? put->index : put->version.b;
}

/* For a batch that announces deletes: has ZooKeeper lost all known keys, and
 * got back only skipped ephemeral znodes and their empty parents? This needs
 * STORE_MARKS_RECREATED and STORE_HELD_IS_LEASED. */
static inline bool store_has_only_parents(const struct store *st,
					  const struct store_batch *b)
{
	return store_capabilities(st)->hierarchical && b->rewritten;
}

#endif /* KV_STORE_CREATION_H */

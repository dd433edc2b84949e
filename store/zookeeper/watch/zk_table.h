/* zk_table.h: what the general way of watching knows about each znode: whether
 * it has watches, and whether the reader of the watch has it as a key. See
 * zk_general.c.
 *
 *   a node has the last segment of its path, and a pointer to its parent
 *
 * Nodes are found by a hash of their path. A node with children stays in the
 * table even when nothing is known about it.
 *
 * Memory: some 80 bytes a znode, or 8 MB per 100,000: sizeof(struct
 * zk_table_node) (48 bytes), the last segment, malloc's overhead, and 8 to 16
 * bytes of buckets. While the watches are being set, each znode that is listed
 * and not yet read takes some 250 bytes more.
 */
#ifndef KV_ZK_TABLE_H
#define KV_ZK_TABLE_H

#include "store/base/slice.h"

struct zk_table_node {
	struct zk_table_node *chain; /* in the hash bucket */
	struct zk_table_node *parent;
	uint64_t index;	      /* of the key, as it was returned */
	uint32_t hash;	      /* of the whole path */
	uint32_t below;	      /* number of children in the table */
	uint32_t armed_below; /* ... that are armed */
	uint32_t name_n;
	bool is_key;	 /* the reader of the watch has it as a key */
	bool is_null;	 /* its data was null when it was last read */
	bool unread;	 /* it has not been read yet */
	bool was_gone;	 /* it was missing when the watches were set */
	bool unreadable; /* it may not be read, and the server sends no events
			    for it */
	bool armed; /* there are watches on its data and on its children, or one
		       of them has fired and there is a todo for it */
	uint8_t name[];
};

struct zk_table {
	struct zk_table_node **buckets;
	size_t n_buckets;
	size_t n;
};

void zk_table_free(struct zk_table *t);
struct zk_table_node *zk_table_find(const struct zk_table *t,
				    struct slice path);
/* Returns the node of a path. Missing nodes are created, from the root down, as
 * unread and not armed. NULL: no memory. */
struct zk_table_node *zk_table_reach(struct zk_table *t, struct slice root,
				     struct slice path) KV_MUSTCHECK;
/* The path of the parent. */
struct slice zk_table_above(struct slice path);
void zk_table_arm(struct zk_table_node *n, bool armed);
/* Calls `one` for each armed child of `dir` until it returns false; returns
 * whether it never did. `one` must not change the table. */
bool zk_table_armed(const struct zk_table *t, const struct zk_table_node *dir,
		    bool (*one)(void *ctx, struct slice name), void *ctx);
/* The znode is gone. Removes the node, and each parent that was only there
 * because of it. A node with children stays, with nothing known about it. */
void zk_table_forget(struct zk_table *t, struct zk_table_node *n);

#endif /* KV_ZK_TABLE_H */

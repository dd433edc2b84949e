/* page_nodes.h: the list store_page.nodes, which describes parents and hidden
 * znodes in the order of their keys. Many of them are no keys, and so have no
 * pair. This header is not installed.
 *
 * Every scan of ZooKeeper or a folder lists those that are closed. ZooKeeper
 * lists the others for STORE_ACLS_ALL and for a read by name. */
#ifndef KV_PAGE_NODES_H
#define KV_PAGE_NODES_H

#include "store/store.h"

/* A znode that has or had children, or that the URI hides. */
struct store_node {
	struct store_node *next;
	struct slice key;
	uint64_t counter; /* the number in its next sequential name */
	uint64_t children;
	/* Its pzxid, if that is its index with another ACL or another `data`;
	 * otherwise 0. */
	uint64_t other_index;
	/* Of a prefix with null data: the attrs that it would have with data.
	 * They are in the page's arena. */
	struct slice attrs;
	/* It cannot be read, and may have children. */
	bool is_closed;
	/* It is no key only because of `data` or `ephemerals`. */
	bool is_hidden;
};

/* Appends a copy. False: memory is out. */
static inline bool store_page_add_node(struct store_page *page,
				       struct store_node node)
{
	struct store_node *copy = arena_alloc(&page->arena, sizeof *copy);

	node.key = slice_dup(&page->arena, node.key);
	if (copy == NULL || node.key.p == NULL) {
		return false;
	}
	*copy = node;
	if (page->nodes == NULL) {
		page->nodes = copy;
	} else {
		page->nodes_last->next = copy;
	}
	page->nodes_last = copy;
	return true;
}

#endif /* KV_PAGE_NODES_H */

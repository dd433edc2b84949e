/* page_nodes.h: the list store_page.nodes, which describes parents and hidden
 * znodes in the order of their keys. Many of them are no keys, and so have no
 * pair. This header is not installed.
 *
 * A folder lists only those that are closed. */
#ifndef KV_PAGE_NODES_H
#define KV_PAGE_NODES_H

#include "store/store.h"

/* A znode that has or had children, or that the URI hides. */
struct store_node {
	struct store_node *next;
	struct slice key;
	uint64_t counter; /* the number in its next sequential name */
	uint64_t children;
	uint64_t created;   /* its czxid */
	uint64_t index;	    /* its pzxid */
	uint64_t acl_stamp; /* see store_pair */
	/* Its pzxid, if that is its index with another ACL or another `data`;
	 * otherwise 0. */
	uint64_t other_index;
	/* It cannot be read, and may have children. */
	bool is_closed;
	/* It is no key only because of `data` or `ephemerals`. */
	bool is_hidden;
	/* It is no key, and the scan has read an ACL that is not open. */
	bool is_protected;
};

/* A ZooKeeper's prefix, with the key "/". No watch reports its ACL, but each
 * scan reads its Stat, and so does each question for the latest index. All
 * zeros: there is no such znode. */
struct store_node store_prefix_node(const struct store *st);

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

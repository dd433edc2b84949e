/* page_nodes.h: what the pairs of a ZooKeeper's page do not show. A scan with
 * STORE_ACLS_ALL lists it in store_page.nodes, in the order of the keys. So
 * does a read by name. With STORE_ATTRS, a scan with STORE_ACLS_NONE lists the
 * parents with empty data, which may stand in for null (zk_plan.h). A folder's
 * pages list only `is_closed`, and those of etcd and Consul only `created`
 * and `is_released`, for every key. This header is not installed. */
#ifndef KV_PAGE_NODES_H
#define KV_PAGE_NODES_H

#include "store/store.h"

/* The znodes that a listing has read although they are no keys. */
struct store_skipped {
	uint64_t znodes;
	uint64_t name_bytes;
	uint64_t bytes; /* of names and data */
};

/* A znode that has or had children, or that the URI hides. */
struct store_node {
	struct store_node *next;
	struct slice key;
	uint64_t counter; /* the number in its next sequential name */
	uint64_t children;
	/* Its pzxid, if that is its index with another ACL or another `data`;
	 * otherwise 0. */
	uint64_t other_index;
	uint64_t created; /* the index at which the key was created, or 0 */
	/* It cannot be read, and may have children. Every scan lists these. */
	bool is_closed;
	bool
	    is_hidden; /* it is no key only because of `data` or `ephemerals` */
	/* It is a parent of kvmirror's, with an ACL that kvmirror has copied
	 * for it. Where directories are keys, every scan lists these. */
	bool has_copied_acl;
	/* A session has held the key, and none does now. */
	bool is_released;
	struct store_skipped
	    *skipped; /* of the whole page, in its first node */
};

/* NULL: the page does not list it. */
static inline const struct store_node *
store_page_find_node(const struct store_page *page, struct slice key)
{
	const struct store_node *node = page->nodes;

	while (node != NULL && !slice_eq(node->key, key)) {
		node = node->next;
	}
	return node;
}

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

/* Counts a znode that is no key. False: memory is out. */
static inline bool store_page_skip(struct store_page *page, struct slice name,
				   size_t data_bytes)
{
	static const struct store_skipped none;
	struct store_node *first;

	if (page->nodes == NULL &&
	    !store_page_add_node(page, (struct store_node){.key = name})) {
		return false;
	}
	first = page->nodes;
	if (first->skipped == NULL) {
		first->skipped = arena_memdup(&page->arena, &none, sizeof none);
	}
	if (first->skipped == NULL) {
		return false;
	}
	first->skipped->znodes++;
	first->skipped->name_bytes += name.n;
	first->skipped->bytes += name.n + data_bytes;
	return true;
}

/* NULL is allowed. */
static inline struct store_skipped
store_page_skipped(const struct store_page *page)
{
	if (page == NULL || page->nodes == NULL ||
	    page->nodes->skipped == NULL) {
		return (struct store_skipped){0};
	}
	return *page->nodes->skipped;
}

#endif /* KV_PAGE_NODES_H */

/* outline.h: sums up a tree whose keys arrive in ascending order. It holds only
 * the paths that begin the last key, and reports each one when no later key can
 * be below it. */
#ifndef KV_OUTLINE_H
#define KV_OUTLINE_H

#include "store/base/slice.h"

/* A key or a directory. */
struct outline_node {
	size_t length; /* of its path; the top has 0 */
	size_t depth;
	size_t parent; /* its place in the stack */
	/* Of itself and all that is below it. */
	uint64_t keys, bytes, leased;
	/* Of its children. */
	uint64_t children, leased_children, sequential;
	/* The number in its next sequential name, as far as it is known. */
	uint64_t counter;
	/* A znode that has had more than 10 children, and lost over 90%. */
	bool is_emptied;
};

/* Fill it with zeros, and set the first two. */
struct outline {
	/* Children come before their parent. The top is last, as "/". */
	void (*closed)(void *ctx, struct slice path,
		       const struct outline_node *node);
	void *ctx;
	struct outline_node *stack;
	size_t n, cap;
	uint8_t *path;
	size_t path_cap;
};

void outline_add_key(struct outline *o, struct slice key, uint64_t bytes,
		     bool is_leased);
/* Call this in the same order, for a znode that has or had children. */
void outline_add_counter(struct outline *o, struct slice key, uint64_t counter,
			 uint64_t children);
void outline_finish(struct outline *o);
void outline_free(struct outline *o);

/* Does an application seem to draw numbers there? ZooKeeper counts all
 * children, so a counter alone says nothing. */
static inline bool outline_is_numbering(const struct outline_node *node)
{
	return node->sequential > 0 || node->is_emptied;
}

#endif /* KV_OUTLINE_H */

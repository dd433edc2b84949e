/* inventory.h: what `inspect` shows of a tree: its totals, and lists of limited
 * length with its largest parts. */
#ifndef KV_INVENTORY_H
#define KV_INVENTORY_H

#include "agent/rules/outline.h"

#define INVENTORY_KEYS 100
#define INVENTORY_DIRECTORIES 1000

/* With what `rank` and `detail` mean in each. */
enum inventory_list {
	INVENTORY_SUBTREES, /* bytes, keys */
	INVENTORY_CHILDREN, /* children */
	INVENTORY_LEASES,   /* keys */
	INVENTORY_COUNTERS, /* the counter, sequential names */
	/* These list keys, and the ones above directories. */
	INVENTORY_VALUES, /* bytes */
	INVENTORY_NAMES,  /* bytes */
	INVENTORY_ACLS,
	INVENTORY_FLAGS,
	INVENTORY_LISTS
};

struct inventory_row {
	uint64_t rank, detail;
	size_t length;
	uint8_t key[];
};

struct inventory_rows {
	struct inventory_row **rows; /* the highest first */
	size_t n, cap;
	uint64_t total; /* including those that are not listed */
};

/* Fill it with zeros, and set `depth`. */
struct inventory {
	uint64_t depth; /* of the deepest subtrees */
	uint64_t keys, bytes, leased, sequential;
	struct inventory_rows lists[INVENTORY_LISTS];
};

void inventory_add(struct inventory *inv, enum inventory_list list,
		   struct slice key, uint64_t rank, uint64_t detail);
void inventory_add_node(struct inventory *inv, struct slice path,
			const struct outline_node *node);
void inventory_free(struct inventory *inv);

#endif /* KV_INVENTORY_H */

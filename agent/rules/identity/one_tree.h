/* one_tree.h: are the two ends of a route one tree? They are if somebody has
 * pointed the name of one store at the other.
 *
 * Equal identities, indexes and versions do not prove it: the target may have
 * been made from the source's snapshot. Only a new write does, which is at both
 * ends although nobody has copied it. Any difference proves the opposite. */
#ifndef KV_ONE_TREE_H
#define KV_ONE_TREE_H

#include "store/store.h"

enum one_tree {
	TREES_TWO,
	TREES_ALIKE, /* nothing is proven either way */
	TREES_ONE
};

/* Do these identities belong to different stores? */
bool one_tree_identities_differ(const char *a, const char *b);

/* Have both ends the same write of a key, and was it made after the index
 * `new_after`? NULL: that end lacks the key. */
bool one_tree_shares_write(const struct store_pair *a,
			   const struct store_pair *b, uint64_t new_after);

/* One end's answer for one stored key. */
struct one_tree_reading {
	uint64_t index;		       /* of the whole store */
	const struct store_pair *pair; /* NULL: the key is absent */
};

/* So many readings show any difference that lasts. */
#define ONE_TREE_READINGS 4

/* Judges readings that alternate between the ends. Each must have been
 * requested after the previous one was answered. */
enum one_tree one_tree_judge(const struct one_tree_reading *readings, size_t n,
			     uint64_t new_after);

#endif /* KV_ONE_TREE_H */

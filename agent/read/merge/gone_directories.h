/* gone_directories.h: counts the directories that are deleted together with a
 * key below them. The ledger shows only that a znode had null data. Without
 * such a key it may be a leaf, whose name is the application's data. */
#ifndef KV_GONE_DIRECTORIES_H
#define KV_GONE_DIRECTORIES_H

#include "store/base/hash.h"

#define GONE_CANDIDATES 32

/* Start with a zero-filled one. */
struct gone_directories {
	uint64_t n;
	/* Keys whose first child may still come, each a prefix of the next:
	 * "/a-b" sorts between "/a" and "/a/b". One that does not fit is taken
	 * for a leaf. */
	struct gone_candidate {
		size_t length;
		struct kv_hash name;
	} candidates[GONE_CANDIDATES];
	size_t n_candidates;
};

/* Adds the delete of a mirrored key. Keys must come in ascending order.
 * `has_null_data`: see delete_may_be_exempt(). */
void gone_directories_add(struct gone_directories *g, struct slice key,
			  bool has_null_data);

#endif /* KV_GONE_DIRECTORIES_H */

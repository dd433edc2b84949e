/* subtree.h: deletes all keys of a directory with one request of the server's
 * own. It is not installed.
 *
 * A backend supports this if store_ops.most_in_subtree is not 0. It then gets
 * writes with store_write.subtree, which have no lock. Their only operation is
 * an unguarded delete of one of those keys, and takes the status of them all.
 */
#ifndef KV_STORE_SUBTREE_H
#define KV_STORE_SUBTREE_H

#include "store/store.h"

struct store_subtree {
	struct slice dir; /* "" or "/a": the keys that a scan of it returns */
	/* Empty, or the last key to delete. It is only set if there may be more
	 * keys than store_ops.most_in_subtree. */
	struct slice last;
	/* How many keys a scan has counted. A backend that learns how many were
	 * deleted corrects it. */
	uint64_t keys;
};

#endif /* KV_STORE_SUBTREE_H */

/* nesting.h: which of two overlapping trees is the outer one. */
#ifndef KV_NESTING_H
#define KV_NESTING_H

#include "store/store.h"

/* Is the tree of `inner` at or below that of `outer`, in the same store? Also
 * works on objects from store_name(). */
bool store_contains(const struct store *outer, const struct store *inner);

/* The key of a file that store_has_file() finds in a folder only because the
 * folder's prefix is a link, for kv_free. NULL for any other file. */
char *store_key_behind_link(const struct store *folder,
			    const char *path) KV_MUSTCHECK;

#endif /* KV_NESTING_H */

/* nesting.h: which of two overlapping trees is the outer one. */
#ifndef KV_NESTING_H
#define KV_NESTING_H

#include "store/store.h"

/* Is the tree of `inner` at or below that of `outer`, in the same store? Also
 * works on objects from store_name(). */
bool store_contains(const struct store *outer, const struct store *inner);

#endif /* KV_NESTING_H */

/* unreadable.h: why a store has reported a key as unreadable. It is not
 * installed. */
#ifndef KV_STORE_UNREADABLE_H
#define KV_STORE_UNREADABLE_H

#include "store/base/slice_map.h"
#include "store/store.h"

/* NULL: nothing is known, except that the store refuses. Use the text at once.
 */
const char *store_why_unreadable(const struct store *st, struct slice key);

/* Has the latest listing of the whole tree said that it leaves keys out,
 * without naming them? Returns a static text with the reason and the remedy, or
 * NULL. */
const char *store_why_hiding(const struct store *st);

/* The keys that are unreadable now, and probably have keys below them. NULL:
 * only a scan shows them (page_nodes.h). */
const struct slice_map *store_hiding_keys(const struct store *st);

#endif /* KV_STORE_UNREADABLE_H */

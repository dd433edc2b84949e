/* unreadable.h: why a store has reported a key as unreadable. It is not
 * installed. */
#ifndef KV_STORE_UNREADABLE_H
#define KV_STORE_UNREADABLE_H

#include "store/store.h"

/* NULL: nothing is known, except that the store refuses. Use the text at once.
 */
const char *store_why_unreadable(const struct store *st, struct slice key);

#endif /* KV_STORE_UNREADABLE_H */

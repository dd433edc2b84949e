/* prefix_key.h: which stores have the key STORE_PREFIX_KEY. It is not
 * installed. */
#ifndef KV_STORE_PREFIX_KEY_H
#define KV_STORE_PREFIX_KEY_H

#include "store/store.h"

/* An SQLite file without a prefix has the key under this name. It is one of
 * kvmirror's own keys, so no route copies it as a part of the tree. */
#define STORE_PREFIX_SLOT "/.kvmirror/prefix-value"

/* Can the key be read? Not at a store's root or with raw_prefix, except in an
 * SQLite file or kvmirror's export. This also works on an object from
 * store_name(). */
bool store_has_prefix_key(const struct store *st);

/* Can it also be written? In a folder, its file would take the place of the
 * directory that has all other keys. */
bool store_holds_prefix_value(const struct store *st);

#endif /* KV_STORE_PREFIX_KEY_H */

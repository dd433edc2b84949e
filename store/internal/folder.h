/* folder.h: is a store a folder? Its backend says so by having `tree_path`. */
#ifndef KV_STORE_FOLDER_H
#define KV_STORE_FOLDER_H

#include "store/store.h"

/* This also works on an object from store_name(). */
bool store_is_folder(const struct store *st);

/* The same for a URI, whose options may be wrong. False if `uri` is NULL,
 * cannot be parsed, or has an unknown scheme. */
bool store_uri_is_folder(const struct store_registry *r, const char *uri);

#endif /* KV_STORE_FOLDER_H */

/* place.h: where a folder is. These functions are quick enough for the loop
 * thread. */
#ifndef KV_DIR_PLACE_H
#define KV_DIR_PLACE_H

#include "store/store_ops.h"

/* Checks that a folder exists or, with `create`, that its parent does. Sets
 * *absolute to a new string, in which links are not resolved. KV_KEY_NOT_FOUND:
 * it is missing. KV_BAD_ARGUMENT, KV_DENIED, KV_NO_MEMORY. */
int dir_place_find(const char *path, bool create, char **absolute,
		   struct kv_err *err) KV_MUSTCHECK;

/* See same_place, same_path and tree_path in struct store_ops. */
bool dir_place_same_store(const struct store *a, const struct store *b);
bool dir_place_same(const char *a, const char *b);
char *dir_place_tree(const struct uri *u) KV_MUSTCHECK;

#endif /* KV_DIR_PLACE_H */

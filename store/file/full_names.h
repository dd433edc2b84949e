/* full_names.h: looks for names such as /db/host in a file whose store is not
 * open. */
#ifndef KV_FILE_FULL_NAMES_H
#define KV_FILE_FULL_NAMES_H

#include "store/file/keys.h"

/* See store_find_full_name(). Only the options in `k` are used. */
char *full_names_find(const char *path, const struct file_keys *k,
		      bool *has_others) KV_MUSTCHECK;

#endif /* KV_FILE_FULL_NAMES_H */

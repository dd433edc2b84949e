/* path.h: paths of files. */
#ifndef KV_PATH_H
#define KV_PATH_H

#include "store/base/base.h"

/* Makes a path absolute; free the result with kv_free. NULL: no memory. If the
 * folder does not exist, the result is `path` as it is. */
char *path_absolute(const char *path) KV_MUSTCHECK;

#endif /* KV_PATH_H */

/* relative_path.h: explains why a file is found from one directory, but not
 * from another. */
#ifndef KV_RELATIVE_PATH_H
#define KV_RELATIVE_PATH_H

#include "store/base/status.h"

/* If `path` is relative, adds to the error where it was looked up. It does not
 * repeat the path, which may be a secret given by mistake. */
void relative_path_explain(const char *path, struct kv_err *err);

#endif /* KV_RELATIVE_PATH_H */

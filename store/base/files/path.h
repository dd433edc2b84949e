/* path.h: paths of files. */
#ifndef KV_PATH_H
#define KV_PATH_H

#include "store/base/base.h"

/* Makes a path absolute; free the result with kv_free. NULL: no memory. If the
 * folder does not exist, the result is `path` as it is. */
char *path_absolute(const char *path) KV_MUSTCHECK;
/* Likewise, but the links in `path` are not resolved. */
char *path_as_written(const char *path) KV_MUSTCHECK;
/* The part after the last slash, or the whole path. */
const char *path_name(const char *path);

#define PATH_FILE_ID_MAX 48

/* Writes a text that identifies the file on this host, and returns `id`. It is
 * "" if the file cannot be seen. */
const char *path_file_id(const char *path, char id[PATH_FILE_ID_MAX]);

#endif /* KV_PATH_H */

/* inherit.h: gives a new file the owner and permissions of the file that it
 * will replace. For the worker.
 *
 * Where the group or the ACL cannot be kept, the mode is narrowed, so that no
 * other user gains access. A mode that the URI gives is used as it is.
 */
#ifndef KV_DIR_INHERIT_H
#define KV_DIR_INHERIT_H

#include "store/dir/folder.h"

/* `fd` is the new file, which is ours and has the mode 0600. It will replace
 * the file `name` in the folder `at`. If `name` is NULL or is no regular file,
 * `fd` gets the mode for new files. False: see errno. */
bool inherit_access(const struct folder *f, int fd, int at,
		    const char *name) KV_MUSTCHECK;

#endif /* KV_DIR_INHERIT_H */

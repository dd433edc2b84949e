/* list.h: lists the keys of the folder with their versions. For the worker.
 *
 * A version depends on the file's content, so the first listing reads every
 * file. Later ones read only the files for which stat() has changed.
 */
#ifndef KV_DIR_LIST_H
#define KV_DIR_LIST_H

#include "store/dir/notice.h"

/* The versions that the latest listing found. Fill it with zeros at first, and
 * free `files` with kv_free() in the end. */
struct list_memory {
	struct list_file *files;
	size_t n, cap;
};

/* See relist_backend.list. `notice` is NULL unless the folder is watched. In a
 * target, this also removes what a crash has left behind. */
int list_folder(const struct store *st, struct folder *f,
		struct list_memory *memory, struct dir_notice *notice,
		struct relist_listing *out, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_DIR_LIST_H */

/* list.h: lists the keys of the folder with their versions: all of them, or
 * those that inotify has reported. For the worker. */
#ifndef KV_DIR_LIST_H
#define KV_DIR_LIST_H

#include "store/dir/notice.h"
#include "store/dir/walk.h"

/* What one listing leaves for the next. Fill it with zeros at first. */
struct list_memory {
	struct walk_versions versions;
	struct expanded expanded;
	struct slice_map links;
};

/* See relist_backend.list. `notice` is NULL unless the folder is watched. */
int list_folder(const struct store *st, struct folder *f,
		struct list_memory *memory, struct dir_notice *notice,
		struct relist_listing *out, struct kv_err *err) KV_MUSTCHECK;

void list_memory_free(struct list_memory *memory);

#endif /* KV_DIR_LIST_H */

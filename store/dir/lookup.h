/* lookup.h: reads one key, without a listing. For the worker. */
#ifndef KV_DIR_LOOKUP_H
#define KV_DIR_LOOKUP_H

#include "store/dir/list.h"
#include "store/store_ops.h"

/* The folder of the last key, which the next one probably has too. Fill it with
 * zeros at first. */
struct lookup_place {
	bool is_open;
	int fd;
	struct dir_entry folder;
	unsigned depth;
	size_t key_n;
	uint8_t key[PATH_MAX]; /* its stored key */
};

/* Call this before a series of lookups, which then see the present folders, and
 * before the end. */
void lookup_leave(struct lookup_place *place);

/* See relist_backend.read. The value is always read. */
int lookup_key(const struct store *st, struct folder *f,
	       struct list_memory *memory, struct lookup_place *place,
	       struct store_pair *pair, struct arena *a,
	       struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_DIR_LOOKUP_H */

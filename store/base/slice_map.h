/* slice_map.h: a hash table from bytes to values of a fixed size. Fill it with
 * zeros before the first use. */
#ifndef KV_SLICE_MAP_H
#define KV_SLICE_MAP_H

#include "store/base/slice.h"

struct slice_map_item {
	struct slice key; /* a copy, with a NUL after it */
	void *value;
	/* private */
	struct slice_map_item *next;
	size_t position;
};

struct slice_map {
	/* In no order. Removing an item moves the last one into its place. */
	struct slice_map_item **items;
	size_t n;
	/* private */
	struct slice_map_item **buckets;
	size_t cap;
};

/* The value of a key, or NULL. It stays in place until the key is removed. */
void *slice_map_get(const struct slice_map *m, struct slice key);
/* Likewise, but adds a missing key with a value of `size` zero bytes. NULL:
 * memory is out. */
void *slice_map_put(struct slice_map *m, struct slice key,
		    size_t size) KV_MUSTCHECK;
/* The key need not exist. */
void slice_map_remove(struct slice_map *m, struct slice key);
/* Frees all memory. The map may be used again. */
void slice_map_clear(struct slice_map *m);

#endif /* KV_SLICE_MAP_H */

/* index.h: where in the file each key's value is. It is a hash table while
 * changes are applied, and a sorted array afterwards. A key takes about 40
 * bytes and its name. */
#ifndef KV_SNAPSHOT_INDEX_H
#define KV_SNAPSHOT_INDEX_H

#include "store/base/slice.h"

struct index_entry {
	uint64_t offset; /* of the key's record; 0: the key is deleted */
	uint32_t size;
	uint32_t key_size;
	uint8_t key[];
};

/* Fill it with zeros before the first use. */
struct index {
	struct index_entry **entries;
	size_t n, cap;
	struct arena arena;
};

static inline struct slice index_key(const struct index_entry *e)
{
	return slice_of(e->key, e->key_size);
}

/* Notes a put, or with offset 0 a delete. False: memory is out. */
bool index_set(struct index *x, struct slice key, uint64_t offset,
	       uint32_t size) KV_MUSTCHECK;
/* Drops the deleted keys, and sorts the others. No index_set() may follow. */
void index_sort(struct index *x);
/* After index_sort(): the position of the first key that is not less. */
size_t index_find(const struct index *x, struct slice key);
void index_free(struct index *x);

#endif /* KV_SNAPSHOT_INDEX_H */

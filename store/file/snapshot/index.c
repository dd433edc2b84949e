/* index.c: the keys of a snapshot; see index.h. slice_map.h would need twice
 * the memory, and a snapshot can have tens of millions of keys. */
#include "store/file/snapshot/index.h"

#include <stdlib.h>

#include "store/base/hash.h"

#define FIRST_CAP 64
#define SLOT_SIZE sizeof(void *)

/* The slot that has the key, or else the empty one where it belongs. */
static struct index_entry **slot_of(const struct index *x, struct slice key)
{
	struct kv_hash hash = kv_hash(key);
	size_t at;

	memcpy(&at, hash.b, sizeof at);
	for (at &= x->cap - 1; x->entries[at] != NULL;
	     at = (at + 1) & (x->cap - 1)) {
		if (slice_eq(index_key(x->entries[at]), key)) {
			break;
		}
	}
	return &x->entries[at];
}

static bool grow(struct index *x)
{
	struct index larger = {.cap = KV_MAX(2 * x->cap, (size_t)FIRST_CAP)};

	larger.entries = kv_calloc(larger.cap, SLOT_SIZE);
	if (larger.entries == NULL) {
		return false;
	}
	for (size_t i = 0; i < x->cap; i++) {
		if (x->entries[i] != NULL) {
			*slot_of(&larger, index_key(x->entries[i])) =
			    x->entries[i];
		}
	}
	kv_free(x->entries);
	x->entries = larger.entries;
	x->cap = larger.cap;
	return true;
}

bool index_set(struct index *x, struct slice key, uint64_t offset,
	       uint32_t size)
{
	struct index_entry **slot;

	PRE(IN(1, key.n, UINT32_MAX));
	if (x->n >= x->cap / 4 * 3 && !grow(x)) {
		return false;
	}
	slot = slot_of(x, key);
	if (*slot == NULL) {
		*slot = arena_alloc(&x->arena, sizeof **slot + key.n);
		if (*slot == NULL) {
			return false;
		}
		(*slot)->key_size = (uint32_t)key.n;
		memcpy((*slot)->key, key.p, key.n);
		x->n++;
	}
	(*slot)->offset = offset;
	(*slot)->size = size;
	return true;
}

static int by_key(const void *a, const void *b)
{
	struct index_entry *const *x = a, *const *y = b;

	return slice_cmp(index_key(*x), index_key(*y));
}

void index_sort(struct index *x)
{
	x->n = 0;
	for (size_t i = 0; i < x->cap; i++) {
		if (x->entries[i] != NULL && x->entries[i]->offset != 0) {
			x->entries[x->n++] = x->entries[i];
		}
	}
	if (x->n > 1) {
		qsort(x->entries, x->n, SLOT_SIZE, by_key);
	}
}

size_t index_find(const struct index *x, struct slice key)
{
	size_t from = 0, to = x->n;

	while (from < to) {
		size_t middle = from + (to - from) / 2;

		if (slice_cmp(index_key(x->entries[middle]), key) < 0) {
			from = middle + 1;
		} else {
			to = middle;
		}
	}
	return from;
}

void index_free(struct index *x)
{
	kv_free(x->entries);
	arena_free(&x->arena);
	*x = (struct index){0};
}

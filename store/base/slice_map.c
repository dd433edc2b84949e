/* slice_map.c: a chained hash table. Each item is one block with its value and
 * its key. */
#include "store/base/slice_map.h"

#include "store/base/hash.h"

/* Returns the pointer to the key's item, or the end of its chain. */
static struct slice_map_item **find(const struct slice_map *m, struct slice key)
{
	struct kv_hash hash = kv_hash(key);
	struct slice_map_item **at;
	size_t number;

	memcpy(&number, hash.b, sizeof number);
	at = &m->buckets[number & (m->cap - 1)];
	while (*at != NULL && !slice_eq((*at)->key, key)) {
		at = &(*at)->next;
	}
	return at;
}

/* Items and buckets are the two halves of one array. */
static bool grow(struct slice_map *m)
{
	size_t cap = KV_MAX(16, 2 * m->cap);
	struct slice_map_item **items =
	    (struct slice_map_item **)kv_calloc(2 * cap, sizeof(void *));

	if (items == NULL) {
		return false;
	}
	m->buckets = items + cap;
	m->cap = cap;
	for (size_t i = 0; i < m->n; i++) {
		items[i] = m->items[i];
		items[i]->next = NULL;
		*find(m, items[i]->key) = items[i];
	}
	kv_free((void *)m->items);
	m->items = items;
	return true;
}

void *slice_map_get(const struct slice_map *m, struct slice key)
{
	const struct slice_map_item *item = m->n == 0 ? NULL : *find(m, key);

	return item == NULL ? NULL : item->value;
}

void *slice_map_put(struct slice_map *m, struct slice key, size_t size)
{
	void *value = slice_map_get(m, key);
	struct slice_map_item *item;
	uint8_t *copy;

	if (value != NULL) {
		return value;
	}
	if (m->n == m->cap && !grow(m)) {
		return NULL;
	}
	item = kv_calloc(1, sizeof *item + size + key.n + 1);
	if (item == NULL) {
		return NULL;
	}
	item->value = item + 1;
	copy = (uint8_t *)item->value + size;
	if (key.n > 0) {
		memcpy(copy, key.p, key.n);
	}
	item->key = slice_of(copy, key.n);
	item->position = m->n;
	*find(m, key) = item;
	m->items[m->n++] = item;
	return item->value;
}

void slice_map_remove(struct slice_map *m, struct slice key)
{
	struct slice_map_item **at = m->n == 0 ? NULL : find(m, key);
	struct slice_map_item *item, *last;

	if (at == NULL || *at == NULL) {
		return;
	}
	item = *at;
	*at = item->next;
	last = m->items[--m->n];
	last->position = item->position;
	m->items[last->position] = last;
	kv_free(item);
}

void slice_map_clear(struct slice_map *m)
{
	for (size_t i = 0; i < m->n; i++) {
		kv_free(m->items[i]);
	}
	kv_free((void *)m->items);
	*m = (struct slice_map){0};
}

/* reread.c: keys whose delete the source's watch may never report. The hash
 * table has a fixed size, as keys do not stay in it for long. */
#include "agent/write/reread.h"

#include <xxhash.h>

#include "store/base/mem.h"

#define BUCKETS 1024U

void reread_init(struct reread *u)
{
	memset(u, 0, sizeof *u);
	list_init(&u->order);
	u->lowest = UINT64_MAX;
}

void reread_drop(struct reread *u, struct reread_key *k)
{
	PRE(u->n > 0);
	list_remove(&k->link);
	list_remove(&k->order);
	kv_free(k);
	u->n--;
}

static void drop_all(struct reread *u)
{
	struct list *l;

	while ((l = list_first(&u->order)) != NULL) {
		reread_drop(u, kv_container_of(l, struct reread_key, order));
	}
	u->lowest = UINT64_MAX;
}

void reread_clear(struct reread *u)
{
	drop_all(u);
	u->lost = false;
}

void reread_free(struct reread *u)
{
	drop_all(u);
	kv_free(u->buckets);
	u->buckets = NULL;
}

static struct list *bucket_of(struct reread *u, struct slice source_key)
{
	return &u->buckets[XXH3_64bits(source_key.p, source_key.n) % BUCKETS];
}

static struct reread_key *find(struct reread *u, struct slice source_key)
{
	struct list *bucket;

	if (u->n == 0) {
		return NULL;
	}
	bucket = bucket_of(u, source_key);
	for (struct list *l = bucket->next; l != bucket; l = l->next) {
		struct reread_key *k =
		    kv_container_of(l, struct reread_key, link);

		if (slice_eq(k->source_key, source_key)) {
			return k;
		}
	}
	return NULL;
}

static struct reread_key *new_key(struct reread *u, struct slice key,
				  struct slice source_key)
{
	struct reread_key *k = kv_malloc(sizeof *k + key.n + source_key.n);
	uint8_t *bytes = (uint8_t *)(k + 1);

	if (u->buckets == NULL) {
		u->buckets = kv_calloc(BUCKETS, sizeof *u->buckets);
		for (size_t i = 0; i < BUCKETS; i++) {
			list_init(&u->buckets[i]);
		}
	}
	memcpy(bytes, key.p, key.n);
	memcpy(bytes + key.n, source_key.p, source_key.n);
	k->key = slice_of(bytes, key.n);
	k->source_key = slice_of(bytes + key.n, source_key.n);
	k->index = 0;
	list_init(&k->link);
	list_init(&k->order);
	list_push_back(bucket_of(u, source_key), &k->link);
	list_push_back(&u->order, &k->order);
	u->n++;
	return k;
}

void reread_add(struct reread *u, struct slice key, struct slice source_key,
		uint64_t index)
{
	struct reread_key *k;

	PRE(key.n > 0 && source_key.n > 0);
	if (u->lost) {
		return;
	}
	k = find(u, source_key);
	if (k == NULL && u->n == REREAD_MAX) {
		drop_all(u);
		u->lost = true;
		return;
	}
	if (k == NULL) {
		k = new_key(u, key, source_key);
	}
	k->index = KV_MAX(k->index, index);
	u->lowest = KV_MIN(u->lowest, k->index);
}

void reread_reported(struct reread *u, struct slice source_key, uint64_t index)
{
	struct reread_key *k = find(u, source_key);

	if (k != NULL && index >= k->index) {
		reread_drop(u, k);
	}
}

struct reread_key *reread_due(struct reread *u, uint64_t reached)
{
	uint64_t lowest = UINT64_MAX;

	if (u->n == 0 || reached < u->lowest) {
		return NULL;
	}
	for (struct list *l = u->order.next; l != &u->order; l = l->next) {
		struct reread_key *k =
		    kv_container_of(l, struct reread_key, order);

		if (k->index <= reached) {
			return k;
		}
		lowest = KV_MIN(lowest, k->index);
	}
	u->lowest = lowest;
	return NULL;
}

bool reread_is_due(struct reread *u, uint64_t reached)
{
	return u->lost || reread_due(u, reached) != NULL;
}

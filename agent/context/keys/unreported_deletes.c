/* unreported_deletes.c: keys whose delete the source's watch may never report.
 * The hash table has a fixed size, as keys do not stay in it for long. */
#include "agent/context/keys/unreported_deletes.h"

#include <xxhash.h>

#include "store/base/mem.h"

#define BUCKETS 1024U

void unreported_init(struct unreported_deletes *u)
{
	memset(u, 0, sizeof *u);
	list_init(&u->order);
	u->lowest = UINT64_MAX;
}

void unreported_drop(struct unreported_deletes *u, struct unreported_key *k)
{
	PRE(u->n > 0);
	list_remove(&k->link);
	list_remove(&k->order);
	kv_free(k);
	u->n--;
}

static void drop_all(struct unreported_deletes *u)
{
	struct list *l;

	while ((l = list_first(&u->order)) != NULL) {
		unreported_drop(
		    u, kv_container_of(l, struct unreported_key, order));
	}
	u->lowest = UINT64_MAX;
}

void unreported_clear(struct unreported_deletes *u)
{
	drop_all(u);
	u->lost = false;
}

void unreported_free(struct unreported_deletes *u)
{
	drop_all(u);
	kv_free(u->buckets);
	u->buckets = NULL;
}

static struct list *bucket_of(struct unreported_deletes *u,
			      struct slice source_key)
{
	return &u->buckets[XXH3_64bits(source_key.p, source_key.n) % BUCKETS];
}

static struct unreported_key *find(struct unreported_deletes *u,
				   struct slice source_key)
{
	struct list *bucket;

	if (u->n == 0) {
		return NULL;
	}
	bucket = bucket_of(u, source_key);
	for (struct list *l = bucket->next; l != bucket; l = l->next) {
		struct unreported_key *k =
		    kv_container_of(l, struct unreported_key, link);

		if (slice_eq(k->source_key, source_key)) {
			return k;
		}
	}
	return NULL;
}

static struct unreported_key *new_key(struct unreported_deletes *u,
				      struct slice key, struct slice source_key)
{
	struct unreported_key *k = kv_malloc(sizeof *k + key.n + source_key.n);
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

void unreported_add(struct unreported_deletes *u, struct slice key,
		    struct slice source_key, uint64_t index)
{
	struct unreported_key *k;

	PRE(key.n > 0 && source_key.n > 0);
	if (u->lost) {
		return;
	}
	k = find(u, source_key);
	if (k == NULL && u->n == UNREPORTED_MAX) {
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

uint64_t unreported_index(struct unreported_deletes *u, struct slice source_key)
{
	const struct unreported_key *k = find(u, source_key);

	return k == NULL ? 0 : k->index;
}

void unreported_note_change(struct unreported_deletes *u,
			    struct slice source_key, uint64_t index)
{
	struct unreported_key *k = find(u, source_key);

	if (k != NULL && index >= k->index) {
		unreported_drop(u, k);
	}
}

struct unreported_key *unreported_due(struct unreported_deletes *u,
				      uint64_t reached)
{
	uint64_t lowest = UINT64_MAX;

	if (u->n == 0 || reached < u->lowest) {
		return NULL;
	}
	for (struct list *l = u->order.next; l != &u->order; l = l->next) {
		struct unreported_key *k =
		    kv_container_of(l, struct unreported_key, order);

		if (k->index <= reached) {
			return k;
		}
		lowest = KV_MIN(lowest, k->index);
	}
	u->lowest = lowest;
	return NULL;
}

bool unreported_is_due(struct unreported_deletes *u, uint64_t reached)
{
	return u->lost || unreported_due(u, reached) != NULL;
}

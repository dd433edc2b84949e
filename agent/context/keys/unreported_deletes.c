/* unreported_deletes.c: keys whose delete the source's watch may miss. */
#include "agent/context/keys/unreported_deletes.h"

void unreported_init(struct unreported_deletes *u)
{
	memset(u, 0, sizeof *u);
	list_init(&u->order);
	u->lowest = UINT64_MAX;
}

void unreported_drop(struct unreported_deletes *u, struct unreported_key *k)
{
	list_remove(&k->order);
	slice_map_remove(&u->keys, k->source_key);
}

void unreported_clear(struct unreported_deletes *u)
{
	slice_map_clear(&u->keys);
	unreported_init(u);
}

static struct unreported_key *new_key(struct unreported_deletes *u,
				      struct slice key, struct slice source_key)
{
	struct unreported_key *k = slice_map_put(
	    &u->keys, source_key, sizeof *k + key.n + source_key.n);
	uint8_t *bytes = (uint8_t *)(k + 1);

	memcpy(bytes, key.p, key.n);
	memcpy(bytes + key.n, source_key.p, source_key.n);
	k->key = slice_of(bytes, key.n);
	k->source_key = slice_of(bytes + key.n, source_key.n);
	list_init(&k->order);
	list_push_back(&u->order, &k->order);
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
	k = slice_map_get(&u->keys, source_key);
	if (k == NULL && u->keys.n == UNREPORTED_MAX) {
		unreported_clear(u);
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
	const struct unreported_key *k = slice_map_get(&u->keys, source_key);

	return k == NULL ? 0 : k->index;
}

void unreported_note_change(struct unreported_deletes *u,
			    struct slice source_key, uint64_t index)
{
	struct unreported_key *k = slice_map_get(&u->keys, source_key);

	if (k != NULL && index >= k->index) {
		unreported_drop(u, k);
	}
}

struct unreported_key *unreported_due(struct unreported_deletes *u,
				      uint64_t reached)
{
	uint64_t lowest = UINT64_MAX;

	if (u->keys.n == 0 || reached < u->lowest) {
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

/* key_table.c: a hash table from keys to small values. Open addressing: a key's
 * first slot comes from the first bytes of its hash. At most half of the slots
 * are used. */
#include "agent/context/key_table.h"

#define FIRST_CAP 16

struct key_entry {
	struct kv_hash key;
	bool used;
	alignas(uint64_t) unsigned char value[KEY_TABLE_VALUE_MAX];
};

/* The key's slot, or the free slot where it would be put. */
static struct key_entry *find_slot(struct key_entry *slots, size_t cap,
				   const struct kv_hash *key)
{
	uint64_t at;

	memcpy(&at, key->b, sizeof at);
	while (slots[at % cap].used && !kv_hash_eq(&slots[at % cap].key, key)) {
		at++;
	}
	return &slots[at % cap];
}

const void *key_table_find(const struct key_table *t, struct slice key)
{
	struct kv_hash hash;
	const struct key_entry *e;

	if (t->n == 0) {
		return NULL;
	}
	hash = kv_hash(key);
	e = find_slot(t->slots, t->cap, &hash);
	return e->used ? e->value : NULL;
}

static bool is_kept(const struct key_entry *e, key_table_keep *keep,
		    const void *ctx)
{
	return e->used && (keep == NULL || keep(e->value, ctx));
}

static void make_room(struct key_table *t, key_table_keep *keep,
		      const void *ctx)
{
	struct key_table next = {.cap = FIRST_CAP};

	if (t->cap > 2 * t->n) {
		return;
	}
	for (size_t i = 0; i < t->cap; i++) {
		next.n += is_kept(&t->slots[i], keep, ctx) ? 1 : 0;
	}
	while (next.cap <= 4 * next.n) {
		next.cap *= 2;
	}
	next.slots = kv_calloc(next.cap, sizeof *next.slots);
	for (size_t i = 0; i < t->cap; i++) {
		const struct key_entry *e = &t->slots[i];

		if (is_kept(e, keep, ctx)) {
			*find_slot(next.slots, next.cap, &e->key) = *e;
		}
	}
	kv_free(t->slots);
	*t = next;
}

void *key_table_add_pruning(struct key_table *t, struct slice key,
			    key_table_keep *keep, const void *ctx)
{
	struct kv_hash hash = kv_hash(key);
	struct key_entry *e;

	make_room(t, keep, ctx);
	e = find_slot(t->slots, t->cap, &hash);
	if (!e->used) {
		*e = (struct key_entry){.key = hash, .used = true};
		t->n++;
	}
	return e->value;
}

void *key_table_add(struct key_table *t, struct slice key)
{
	return key_table_add_pruning(t, key, NULL, NULL);
}

void key_table_clear(struct key_table *t)
{
	kv_free(t->slots);
	*t = (struct key_table){0};
}

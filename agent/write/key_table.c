/* key_table.c: a hash table from keys to two numbers, whose meaning is up to
 * the user. Open addressing: a key's first slot comes from the first bytes
 * of its hash. At most half of the slots are used. */
#include "agent/write/key_table.h"

#define FIRST_CAP 16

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

const struct key_entry *key_table_find(const struct key_table *t,
				       struct slice key)
{
	struct kv_hash hash;
	const struct key_entry *e;

	if (t->n == 0) {
		return NULL;
	}
	hash = kv_hash(key);
	e = find_slot(t->slots, t->cap, &hash);
	return e->used ? e : NULL;
}

typedef bool keep_fn(const struct key_entry *e, const void *ctx);

static bool is_kept(const struct key_entry *e, keep_fn *keep, const void *ctx)
{
	return e->used && (keep == NULL || keep(e, ctx));
}

static void make_room(struct key_table *t, keep_fn *keep, const void *ctx)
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

struct key_entry *key_table_add(struct key_table *t, struct slice key,
				bool (*keep)(const struct key_entry *e,
					     const void *ctx),
				const void *ctx)
{
	struct kv_hash hash = kv_hash(key);
	struct key_entry *e;

	make_room(t, keep, ctx);
	e = find_slot(t->slots, t->cap, &hash);
	if (!e->used) {
		*e = (struct key_entry){.key = hash, .used = true};
		t->n++;
	}
	return e;
}

void key_table_clear(struct key_table *t)
{
	kv_free(t->slots);
	*t = (struct key_table){0};
}

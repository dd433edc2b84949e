/* key_table.h: a hash table from keys to small values, whose type is up to the
 * user. It keeps the hash of a key, not the key. */
#ifndef KV_KEY_TABLE_H
#define KV_KEY_TABLE_H

#include "store/base/hash.h"

/* The largest value, in bytes. */
#define KEY_TABLE_VALUE_MAX 16

struct key_entry;

/* A zero-filled table is empty. */
struct key_table {
	struct key_entry *slots;
	size_t n; /* used slots */
	size_t cap;
};

/* The key's value, or NULL. */
const void *key_table_find(const struct key_table *t, struct slice key);

static inline bool key_table_has(const struct key_table *t, struct slice key)
{
	return key_table_find(t, key) != NULL;
}

/* Returns the key's value, after adding one that is all zero if there is none.
 * The pointer is valid until the next key is added. */
void *key_table_add(struct key_table *t, struct slice key);

/* The same for a table whose values expire. Before it grows, the values for
 * which keep() returns false are dropped. */
typedef bool key_table_keep(const void *value, const void *ctx);
void *key_table_add_pruning(struct key_table *t, struct slice key,
			    key_table_keep *keep, const void *ctx);

/* Frees everything; the table is empty and can be used again. */
void key_table_clear(struct key_table *t);

#endif /* KV_KEY_TABLE_H */

/* content.c: what a key holds: its value, the attributes that a backend
 * keeps beside it, and whether the key is leased. */
#include "agent/rules/content.h"

#include "store/internal/znode_acl.h"

bool content_eq(struct content a, struct content b)
{
	return !a.unreadable && !b.unreadable && slice_eq(a.value, b.value) &&
	       slice_eq(znode_acl_remove(a.attrs), znode_acl_remove(b.attrs)) &&
	       a.leased == b.leased;
}

struct kv_hash content_leased_hash(struct kv_hash plain)
{
	static const char suffix[] = "leased"; /* which no plain key has */
	uint8_t bytes[sizeof plain.b + sizeof suffix];

	memcpy(bytes, plain.b, sizeof plain.b);
	memcpy(bytes + sizeof plain.b, suffix, sizeof suffix);
	return kv_hash(slice_of(bytes, sizeof bytes));
}

struct kv_hash content_hash_with_acl(struct content c)
{
	struct kv_hash parts[2] = {kv_hash(c.value)};
	struct kv_hash plain = parts[0];

	if (c.attrs.n > 0) {
		parts[1] = kv_hash(c.attrs);
		plain = kv_hash(slice_of(parts, sizeof parts));
	}
	return c.leased ? content_leased_hash(plain) : plain;
}

struct kv_hash content_hash(struct content c)
{
	c.attrs = znode_acl_remove(c.attrs);
	return content_hash_with_acl(c);
}

bool content_stands_in(const struct store *target,
		       const struct store_pair *pair,
		       const struct kv_hash *written)
{
	struct arena arena = {0};
	struct store_pair null;
	struct kv_hash hash;
	bool is_null_already;

	if (pair == NULL || !pair->is_empty_parent || pair->bare ||
	    pair->leased || store_capabilities(target)->null_attrs.n == 0) {
		return false;
	}
	null = content_as_null(target, pair, &arena);
	is_null_already = slice_eq(null.attrs, pair->attrs);
	hash = content_hash(content_of_pair(&null));
	arena_free(&arena);
	return !is_null_already && kv_hash_eq(written, &hash);
}

struct store_pair content_as_null(const struct store *target,
				  const struct store_pair *pair,
				  struct arena *arena)
{
	struct store_pair null = *pair;

	null.attrs = znode_acl_replace(
	    arena, store_capabilities(target)->null_attrs, pair->attrs);
	return null;
}

struct content content_dup(struct arena *a, struct content c)
{
	c.value = slice_dup(a, c.value);
	c.attrs = c.attrs.n > 0 ? slice_dup(a, c.attrs) : slice_of(NULL, 0);
	return c;
}

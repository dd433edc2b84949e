/* content.c: what a key holds: its value, the attributes that a backend
 * keeps beside it, and whether the key is leased. */
#include "agent/rules/content.h"

bool content_eq(struct content a, struct content b)
{
	return !a.unreadable && !b.unreadable && slice_eq(a.value, b.value) &&
	       slice_eq(a.attrs, b.attrs) && a.leased == b.leased;
}

/* The hash of a leased key: that of its content and a suffix, which no plain
 * key has. */
static struct kv_hash leased_hash(struct kv_hash plain)
{
	static const char suffix[] = "leased";
	uint8_t bytes[sizeof plain.b + sizeof suffix];

	memcpy(bytes, plain.b, sizeof plain.b);
	memcpy(bytes + sizeof plain.b, suffix, sizeof suffix);
	return kv_hash(slice_of(bytes, sizeof bytes));
}

struct kv_hash content_hash(struct content c)
{
	struct kv_hash parts[2] = {kv_hash(c.value)};
	struct kv_hash plain = parts[0];

	if (c.attrs.n > 0) {
		parts[1] = kv_hash(c.attrs);
		plain = kv_hash(slice_of(parts, sizeof parts));
	}
	return c.leased ? leased_hash(plain) : plain;
}

bool content_may_stand_in(const struct store *target,
			  const struct store_pair *pair,
			  const struct kv_hash *written)
{
	struct slice null_attrs;
	struct kv_hash null;

	if (pair == NULL || pair->bare ||
	    !content_eq(content_of_pair(pair), content_none())) {
		return false;
	}
	null_attrs = store_capabilities(target)->null_attrs;
	null = content_hash(content_of(pair->value, null_attrs));
	return null_attrs.n > 0 && kv_hash_eq(written, &null);
}

struct store_pair content_as_null(const struct store *target,
				  const struct store_pair *pair)
{
	struct store_pair null = *pair;

	null.attrs = store_capabilities(target)->null_attrs;
	return null;
}

struct content content_dup(struct arena *a, struct content c)
{
	c.value = slice_dup(a, c.value);
	c.attrs = c.attrs.n > 0 ? slice_dup(a, c.attrs) : slice_of(NULL, 0);
	return c;
}

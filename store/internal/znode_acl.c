/* znode_acl.c: compares and replaces the ACL in the attrs of a znode. */
#include "store/internal/znode_acl.h"

/* The attrs begin with flags, of which only the last byte is used. */
#define FLAGS_SIZE 4
#define HAS_NULL 1U
#define ALL_RIGHTS 31U
#define INT_SIZE 4

/* A scheme and an ID with their lengths. An entry's rights come just before. */
static const char world[] = "\0\0\0\5world\0\0\0\6anyone";

bool znode_acl_is_set(struct slice attrs)
{
	return attrs.n > FLAGS_SIZE;
}

bool znode_acl_eq(struct slice a, struct slice b)
{
	if (!znode_acl_is_set(a) || !znode_acl_is_set(b)) {
		return znode_acl_is_set(a) == znode_acl_is_set(b);
	}
	return slice_eq(slice_of(a.p + FLAGS_SIZE, a.n - FLAGS_SIZE),
			slice_of(b.p + FLAGS_SIZE, b.n - FLAGS_SIZE));
}

/* Where the string at that offset ends, or the end of the attrs. */
static size_t skip_string(struct slice attrs, size_t at)
{
	size_t n = 0;

	for (size_t i = at; i < at + INT_SIZE && i < attrs.n; i++) {
		n = n << 8 | attrs.p[i];
	}
	return KV_MIN(at + INT_SIZE + KV_MIN(n, attrs.n), attrs.n);
}

bool znode_acl_has_logins(struct slice attrs, struct slice other)
{
	/* The count comes first. Each entry has rights, a scheme and an ID. */
	size_t at = FLAGS_SIZE + INT_SIZE;

	while (at + INT_SIZE < other.n) {
		size_t begin = at + INT_SIZE;
		struct slice who;

		at = skip_string(other, skip_string(other, begin));
		who = slice_of(other.p + begin, at - begin);
		if (!slice_eq(who, slice_of(world, sizeof world - 1)) &&
		    (attrs.n == 0 ||
		     memmem(attrs.p, attrs.n, who.p, who.n) == NULL)) {
			return false;
		}
	}
	return true;
}

static unsigned rights_of_everybody(struct slice attrs)
{
	const size_t size = sizeof world - 1;
	unsigned rights = 0;

	if (!znode_acl_is_set(attrs)) {
		return ALL_RIGHTS;
	}
	for (size_t i = FLAGS_SIZE; i + size <= attrs.n; i++) {
		if (memcmp(attrs.p + i, world, size) == 0) {
			rights |= attrs.p[i - 1];
		}
	}
	return rights & ALL_RIGHTS;
}

bool znode_acl_opens(struct slice now, struct slice next)
{
	return (rights_of_everybody(next) & ~rights_of_everybody(now)) != 0;
}

struct slice znode_acl_replace(struct arena *arena, struct slice attrs,
			       struct slice from)
{
	uint8_t *bytes = arena_alloc(arena, from.n);

	PRE(from.n > FLAGS_SIZE);
	if (bytes == NULL) {
		return slice_of(NULL, 0);
	}
	memcpy(bytes, from.p, from.n);
	bytes[FLAGS_SIZE - 1] &= (uint8_t)~HAS_NULL;
	if (attrs.n >= FLAGS_SIZE) {
		bytes[FLAGS_SIZE - 1] |= attrs.p[FLAGS_SIZE - 1] & HAS_NULL;
	}
	return slice_of(bytes, from.n);
}

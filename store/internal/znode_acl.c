/* znode_acl.c: compares and replaces the ACL in the attrs of a znode. */
#include "store/internal/znode_acl.h"

/* The attrs begin with flags, of which only the last byte is used. */
#define FLAGS_SIZE 4
#define HAS_NULL 1U
#define ALL_RIGHTS 31U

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

static unsigned rights_of_everybody(struct slice attrs)
{
	/* Scheme and ID with their lengths. The rights come just before. */
	static const char world[] = "\0\0\0\5world\0\0\0\6anyone";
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

/* znode_acl.c: compares and replaces the ACL in the attrs of a znode. */
#include "store/internal/znode_acl.h"

#include <endian.h>

#define INT_SIZE 4
/* The attrs begin with flags, of which only the last byte is used. The number
 * of entries follows. */
#define FLAGS_SIZE INT_SIZE
#define HEAD_SIZE (FLAGS_SIZE + INT_SIZE)
#define HAS_NULL 1U

/* A scheme and an ID, each behind its length. */
static const char world[] = "\0\0\0\5world\0\0\0\6anyone";
static const char digest[] = "\0\0\0\6digest";

struct entry {
	struct slice bytes;
	unsigned rights;
	struct slice who; /* like `world` */
};

/* Where the string at that offset ends, or the end of the bytes. */
static size_t skip_string(struct slice bytes, size_t at)
{
	size_t n = 0;

	for (size_t i = at; i < at + INT_SIZE && i < bytes.n; i++) {
		n = n << 8 | bytes.p[i];
	}
	return KV_MIN(at + INT_SIZE + KV_MIN(n, bytes.n), bytes.n);
}

static struct slice entries_of(struct slice attrs)
{
	return znode_acl_is_set(attrs)
		   ? slice_of(attrs.p + HEAD_SIZE, attrs.n - HEAD_SIZE)
		   : slice_of(NULL, 0);
}

/* Takes the first of the entries. False: none is left. */
static bool take_entry(struct slice *rest, struct entry *e)
{
	size_t end;

	if (rest->n <= INT_SIZE) {
		return false;
	}
	end = skip_string(*rest, skip_string(*rest, INT_SIZE));
	*e =
	    (struct entry){.bytes = slice_of(rest->p, end),
			   .rights = rest->p[INT_SIZE - 1] & ZNODE_ALL,
			   .who = slice_of(rest->p + INT_SIZE, end - INT_SIZE)};
	*rest = slice_of(rest->p + end, rest->n - end);
	return true;
}

static bool is_for_everybody(const struct entry *e)
{
	return slice_eq(e->who, slice_of(world, sizeof world - 1));
}

/* ---- comparing ---- */

bool znode_acl_is_set(struct slice attrs)
{
	return attrs.n > HEAD_SIZE;
}

struct slice znode_acl_bytes(struct slice attrs)
{
	return entries_of(attrs);
}

bool znode_acl_eq(struct slice a, struct slice b)
{
	return slice_eq(entries_of(a), entries_of(b));
}

bool znode_acl_is_hidden(struct slice attrs)
{
	struct entry e;

	for (struct slice rest = entries_of(attrs); take_entry(&rest, &e);) {
		if (slice_starts(e.who, slice_of(digest, sizeof digest - 1)) &&
		    memcmp(e.who.p + e.who.n - 2, ":x", 2) == 0) {
			return true;
		}
	}
	return false;
}

static bool names(struct slice attrs, struct slice who)
{
	struct entry e;

	for (struct slice rest = entries_of(attrs); take_entry(&rest, &e);) {
		if (slice_eq(e.who, who)) {
			return true;
		}
	}
	return false;
}

bool znode_acl_has_logins(struct slice attrs, struct slice other)
{
	struct entry e;

	for (struct slice rest = entries_of(other); take_entry(&rest, &e);) {
		if (!is_for_everybody(&e) && !names(attrs, e.who)) {
			return false;
		}
	}
	return true;
}

static unsigned rights_of_everybody(struct slice attrs)
{
	unsigned rights = znode_acl_is_set(attrs) ? 0 : ZNODE_ALL;
	struct entry e;

	for (struct slice rest = entries_of(attrs); take_entry(&rest, &e);) {
		rights |= is_for_everybody(&e) ? e.rights : 0;
	}
	return rights;
}

unsigned znode_acl_opened(struct slice now, struct slice next)
{
	return rights_of_everybody(next) & ~rights_of_everybody(now);
}

bool znode_acl_is_public(struct slice attrs)
{
	return (rights_of_everybody(attrs) & ZNODE_READ) != 0;
}

/* ---- changing ---- */

static bool has_null(struct slice attrs)
{
	return attrs.n >= FLAGS_SIZE &&
	       (attrs.p[FLAGS_SIZE - 1] & HAS_NULL) != 0;
}

struct slice znode_acl_remove(struct slice attrs)
{
	static const uint8_t null[FLAGS_SIZE] = {[FLAGS_SIZE - 1] = HAS_NULL};

	if (!znode_acl_is_set(attrs)) {
		return attrs;
	}
	return has_null(attrs) ? slice_of(null, sizeof null)
			       : slice_of(NULL, 0);
}

struct slice znode_acl_replace(struct arena *arena, struct slice attrs,
			       struct slice from)
{
	uint8_t *bytes;

	if (!znode_acl_is_set(from)) {
		return znode_acl_remove(attrs);
	}
	bytes = arena_memdup(arena, from.p, from.n);
	if (bytes != NULL) {
		bytes[FLAGS_SIZE - 1] &= (uint8_t)~HAS_NULL;
		bytes[FLAGS_SIZE - 1] |= has_null(attrs) ? HAS_NULL : 0;
	}
	return (struct slice){.p = bytes, .n = from.n};
}

/* Leaves out the entries for which `matches` is true and the next bit of
 * `which` is set. Returns the bits that remain in *which. */
static struct slice without(struct arena *arena, struct slice attrs,
			    bool (*matches)(const struct entry *e),
			    unsigned *which)
{
	uint8_t *bytes = arena_alloc(arena, attrs.n + HEAD_SIZE);
	size_t n = HEAD_SIZE;
	uint32_t count = 0;
	struct entry e;

	for (struct slice rest = entries_of(attrs);
	     bytes != NULL && take_entry(&rest, &e);) {
		bool is_left_out = matches(&e) && (*which & 1) != 0;

		*which >>= matches(&e) ? 1 : 0;
		if (!is_left_out) {
			memcpy(bytes + n, e.bytes.p, e.bytes.n);
			n += e.bytes.n;
			count++;
		}
	}
	if (count == 0) {
		return slice_of(NULL, 0);
	}
	count = htobe32(count);
	memcpy(bytes, attrs.p, FLAGS_SIZE);
	memcpy(bytes + FLAGS_SIZE, &count, sizeof count);
	return slice_of(bytes, n);
}

struct slice znode_acl_without_world(struct arena *arena, struct slice attrs)
{
	unsigned all = ~0U;

	return without(arena, attrs, is_for_everybody, &all);
}

static bool is_owner(const struct entry *e)
{
	return e->rights == ZNODE_ALL;
}

struct slice znode_acl_without_owners(struct arena *arena, struct slice attrs,
				      unsigned which)
{
	struct slice rest = without(arena, attrs, is_owner, &which);

	return which == 0 ? rest : slice_of(NULL, 0);
}

/* content.h: what a key holds: its value, the attributes that a backend keeps
 * beside it, and whether the key is leased.
 *
 * Everything that compares, hashes, counts or copies the content of a key uses
 * these functions, so that no part is forgotten. The attributes may include an
 * ACL. It travels with the content, but a copy may rightly have another, so it
 * is neither compared nor hashed: see acl.h. */
#ifndef KV_CONTENT_H
#define KV_CONTENT_H

#include "store/base/hash.h"
#include "store/store.h"

struct content {
	struct slice value;
	struct slice attrs; /* see pair.h; empty unless both stores of the
			       route understand them */
	bool unreadable;    /* the store does not let it be read: the content is
			       unknown and cannot be carried */
	bool leased; /* the key goes when its lease ends; reported only with
			`leases: keep` */
	struct key_lease
	    lease;	/* the original's; neither compared nor hashed */
	bool lacks_acl; /* these two are as in store_pair */
	uint64_t acl_stamp;
};

static inline struct content content_of(struct slice value, struct slice attrs)
{
	struct content c = {.value = value, .attrs = attrs};

	return c;
}

static inline struct content content_of_pair(const struct store_pair *p)
{
	struct content c = content_of(p->value, p->attrs);

	c.unreadable = p->unreadable;
	c.leased = p->leased;
	c.lease = p->lease;
	c.lacks_acl = p->lacks_acl;
	c.acl_stamp = p->acl_stamp;
	return c;
}

/* The content of a key that does not exist. */
static inline struct content content_none(void)
{
	return content_of(slice_of(NULL, 0), slice_of(NULL, 0));
}

/* In bytes. */
static inline size_t content_size(struct content c)
{
	return c.value.n + c.attrs.n;
}

/* Are both readable and equal? */
bool content_eq(struct content a, struct content b);

/* The hash that ledger, intents and journal keep. For a plain key without
 * attributes it is the hash of the value. */
struct kv_hash content_hash(struct content c);
/* The same with its ACL, as in the ledgers of releases up to 1.1. */
struct kv_hash content_hash_with_acl(struct content c);
/* The hash that the same content has on a lease. */
struct kv_hash content_leased_hash(struct kv_hash plain);

/* Null data would make no key of a znode with children, so the backend writes
 * empty data in its place (zk_plan.h). Is `pair` such a stand-in for the
 * content with this hash? Not if it is NULL. */
bool content_stands_in(const struct store *target,
		       const struct store_pair *pair,
		       const struct kv_hash *written);
/* The stand-in with the content that it stands for. It keeps its ACL. */
struct store_pair content_as_null(const struct store *target,
				  const struct store_pair *pair,
				  struct arena *arena);

/* Copies the content into the arena. */
struct content content_dup(struct arena *a, struct content c) KV_MUSTCHECK;

#endif /* KV_CONTENT_H */

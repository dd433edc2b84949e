/* zk_attrs.h: the attributes of a znode: null data, and its ACL. pair.h says
 * what attributes ("attrs") are for.
 *
 *   znode: null, ACL --zk_attrs_encode--> bytes --zk_attrs_decode--> znode
 *
 * Equal attributes have equal bytes. A znode with data and the open ACL
 * (world:anyone with all rights) has no bytes at all. The entries of an ACL are
 * sorted, and each stands in it once. The bytes are: flags, and, when there is
 * an ACL, a jute vector of {perms, scheme, id}.
 */
#ifndef KV_ZK_ATTRS_H
#define KV_ZK_ATTRS_H

#include "store/zookeeper/client/zk_proto.h"

struct zk_attrs {
	bool null; /* the znode has null in place of data */
	struct zk_acl *acls;
	size_t n; /* 0: the open ACL */
};

/* Is the ACL another one than the open ACL? False for n == 0. */
bool zk_acl_is_custom(const struct zk_acl *acls, size_t n);
/* The same for the vector in a reply of GET_ACL. */
bool zk_acl_bytes_are_custom(struct slice acl);
/* Has the ACL exactly this entry? */
bool zk_acl_has(const struct zk_attrs *acl, const struct zk_acl *entry);
/* Has it an entry for the same login, with any permissions? */
bool zk_acl_names(const struct zk_attrs *acl, const struct zk_acl *entry);
/* The permissions that the ACL gives everybody. */
int32_t zk_acl_of_everybody(const struct zk_attrs *acl);
/* The permissions that it gives to whom the entry names, and to everybody. */
int32_t zk_acl_of(const struct zk_attrs *acl, const struct zk_acl *entry);
/* The permissions that `next` gives everybody, and `now` does not. */
static inline int32_t zk_acl_opened(const struct zk_attrs *now,
				    const struct zk_attrs *next)
{
	return zk_acl_of_everybody(next) & ~zk_acl_of_everybody(now);
}
/* Has the server hidden the digest of any entry? */
bool zk_acl_is_hidden(const struct zk_attrs *acl);

static inline bool zk_acl_is_address_with_all(const struct zk_acl *entry)
{
	return entry->perms == ZK_PERM_ALL &&
	       slice_eq(entry->scheme, slice_str("ip"));
}

/* The server replaces this entry by one for each login of the session. */
static inline struct zk_acl zk_acl_login(void)
{
	return (struct zk_acl){ZK_PERM_ALL, slice_str("auth"), slice_str("")};
}

/* Encodes attrs into the arena; out->n == 0 when all of them are the default.
 * Sorts attrs->acls in place. Returns KV_OK or KV_NO_MEMORY. */
int zk_attrs_encode(struct arena *a, struct zk_attrs *attrs,
		    struct slice *out) KV_MUSTCHECK;
/* What that gives for null data and the default ACL. */
struct slice zk_attrs_null(void);
/* Decodes bytes. The strings of the ACL point into `bytes`, the array of its
 * entries is in the arena. Returns KV_OK, KV_BAD_ARGUMENT when the bytes are
 * not the attributes of a znode, or KV_NO_MEMORY. */
int zk_attrs_decode(struct arena *a, struct slice bytes, struct zk_attrs *out,
		    struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_ZK_ATTRS_H */

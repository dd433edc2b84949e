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

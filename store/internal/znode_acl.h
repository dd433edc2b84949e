/* znode_acl.h: the ACL in the attrs of a znode, which may come from ZooKeeper
 * or from a backup. zk_attrs.h describes the bytes. Consul's attrs count as
 * having the open ACL. This header is not installed. */
#ifndef KV_STORE_ZNODE_ACL_H
#define KV_STORE_ZNODE_ACL_H

#include "store/store.h"

/* Permissions, as ZooKeeper numbers them. */
#define ZNODE_READ 1U
#define ZNODE_ALL 31U

/* The reason for an ACL of which znode_acl_is_hidden() is true. */
#define ZNODE_ACL_HIDDEN                                                    \
	"the source hides the digests in its ACL from kvmirror; grant the " \
	"source's login the permission `a` (admin) there, beside `r`, or "  \
	"accept other ACLs with inherit_acls=yes or acls=open"

/* The reason for a protected value at the prefix that is not copied. */
#define ZNODE_PREFIX_PUBLIC                                                \
	"the value of the prefix itself is not copied, because everybody " \
	"could read it at the target; protect that znode with setAcl, or " \
	"leave the value out with `prefix_value: skip` (--prefix-value skip)"

/* Do the attrs have another ACL than the open one? */
bool znode_acl_is_set(struct slice attrs);
/* The bytes of that ACL; empty for the open one. */
struct slice znode_acl_bytes(struct slice attrs);
bool znode_acl_eq(struct slice a, struct slice b);
/* Has the server hidden its digests, as it does from a login without ADMIN? */
bool znode_acl_is_hidden(struct slice attrs);
/* Does the ACL in `attrs` name each login that the one in `other` names? */
bool znode_acl_has_logins(struct slice attrs, struct slice other);
/* The permissions that the attrs `next` give everybody, and `now` do not. */
unsigned znode_acl_opened(struct slice now, struct slice next);
static inline bool znode_acl_opens(struct slice now, struct slice next)
{
	return znode_acl_opened(now, next) != 0;
}
/* May everybody read the znode? */
bool znode_acl_is_public(struct slice attrs);

/* The same attrs with the open ACL. The result needs no memory. */
struct slice znode_acl_remove(struct slice attrs);
/* The same attrs with the ACL of `from`. p is NULL and n is not 0 if memory is
 * out. */
struct slice znode_acl_replace(struct arena *arena, struct slice attrs,
			       struct slice from);
/* The same attrs without the entries for everybody. Empty: there are no others,
 * or memory is out. */
struct slice znode_acl_without_world(struct arena *arena, struct slice attrs);
/* The same attrs without some of the entries that have all permissions: the
 * first of these if bit 0 of `which` is set, and so on. Empty: there are not so
 * many, none would be left, or memory is out. */
struct slice znode_acl_without_owners(struct arena *arena, struct slice attrs,
				      unsigned which);

#endif /* KV_STORE_ZNODE_ACL_H */

/* znode_acl.h: the ACL in the attrs of a znode, which may come from ZooKeeper
 * or from a backup. zk_attrs.h describes the bytes. It is not installed. */
#ifndef KV_STORE_ZNODE_ACL_H
#define KV_STORE_ZNODE_ACL_H

#include "store/store.h"

/* Do the attrs have another ACL than the open one? */
bool znode_acl_is_set(struct slice attrs);
bool znode_acl_eq(struct slice a, struct slice b);
/* Does the ACL in `attrs` name each login that the one in `other` names? */
bool znode_acl_has_logins(struct slice attrs, struct slice other);
/* Do the attrs `next` give everybody a right that `now` does not? */
bool znode_acl_opens(struct slice now, struct slice next);
/* A copy of `attrs` with the ACL of `from`, which must not be the open one.
 * p == NULL: memory is out. */
struct slice znode_acl_replace(struct arena *arena, struct slice attrs,
			       struct slice from);

#endif /* KV_STORE_ZNODE_ACL_H */

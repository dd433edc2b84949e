/* zk_inherit.h: the ACL that a new znode inherits from its parent. ZooKeeper
 * itself has no inheritance: each create names its ACL. */
#ifndef KV_ZK_INHERIT_H
#define KV_ZK_INHERIT_H

#include "store/zookeeper/client/zk_attrs.h"

struct zk_heir {
	bool has_login; /* the session has a digest or a SASL user */
	/* The znode is kvmirror's own, so kvmirror must be able to read, write
	 * and delete it, even if the parent lets it only create children. */
	bool keeps_access;
};

/* Makes the ACL in the arena. `parent` is NULL if its ACL may not be read.
 *
 * Servers hide the hashes of digest entries from a user without the ADMIN
 * permission. Our own login then replaces what is hidden, with all permissions,
 * so that the znode is closed and its ACL can be corrected. *is_whole is false
 * in that case. Returns KV_OK or KV_NO_MEMORY. */
int zk_acl_inherit(struct arena *a, const struct zk_attrs *parent,
		   struct zk_heir heir, struct zk_attrs *out,
		   bool *is_whole) KV_MUSTCHECK;
/* Grants our login all permissions. An ACL that was made for an heir without
 * `has_login` has room for this entry. */
void zk_acl_add_login(struct zk_attrs *acl);
/* Logs that a part of this znode's ACL is hidden, unless *told is set. */
void zk_acl_warn_hidden(struct slice parent, bool *told);
/* The error for STORE_INHERITS_WHOLE_ACLS. */
void zk_acl_refuse_hidden(struct slice parent, struct kv_err *err);

#endif /* KV_ZK_INHERIT_H */

/* zk_inherit.h: the ACL that a new znode inherits from its parent. ZooKeeper
 * itself has no inheritance: each create names its ACL. */
#ifndef KV_ZK_INHERIT_H
#define KV_ZK_INHERIT_H

#include "store/zookeeper/client/zk_login.h"

struct zk_heir {
	const struct zk_session *login; /* NULL, unless zk_has_login() */
	/* kvmirror must be able to read, write and delete the znode, even if
	 * the parent lets it only create children. Without a login, that widens
	 * the entries that may apply to it. */
	bool keeps_access;
	bool is_private; /* it gets no entry that only lets everybody read */
};

/* Might a client that creates a child with this ACL lose its access to it? */
bool zk_acl_may_lock_creator_out(const struct zk_attrs *acl);

/* Is the parent protected, and does `acl` name a login that it lacks? Our own
 * does not count. */
bool zk_acl_has_other_logins(const struct zk_attrs *acl,
			     const struct zk_attrs *parent);

/* Makes the ACL in the arena. `parent` is NULL if its ACL may not be read.
 *
 * Servers hide the hashes of digest entries from a user without the ADMIN
 * permission. Our own login then replaces what is hidden, with all permissions,
 * so that the znode is closed and its ACL can be corrected. *is_whole is false
 * in that case. Returns KV_OK or KV_NO_MEMORY. */
int zk_acl_inherit(struct arena *a, const struct zk_attrs *parent,
		   struct zk_heir heir, struct zk_attrs *out,
		   bool *is_whole) KV_MUSTCHECK;
/* For kvmirror's own znodes: logs that a part of this znode's ACL is hidden,
 * unless *told is set. */
void zk_acl_warn_hidden(struct slice parent, bool *told);
/* The error for any other znode below it. */
void zk_acl_refuse_hidden(struct slice parent, struct kv_err *err);

#endif /* KV_ZK_INHERIT_H */

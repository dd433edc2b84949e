/* zk_login.h: recognizes a session's own entries in an ACL. Only the server
 * knows them all, for example the name that Kerberos maps to. */
#ifndef KV_ZK_LOGIN_H
#define KV_ZK_LOGIN_H

#include "store/zookeeper/client/zk_attrs.h"
#include "store/zookeeper/client/zk_session.h"

/* Is it certain that the session has all permissions under this ACL? */
bool zk_acl_surely_grants_all(const struct zk_session *s,
			      const struct zk_attrs *acl);
/* Are both ACLs equal, except that `acl` may also have the session's login? */
bool zk_acl_is_copy(const struct zk_session *s, const struct zk_attrs *acl,
		    const struct zk_attrs *original);
/* Does each ACL name somebody whom the other does not? The session's own login
 * does not count, and neither do permissions. */
bool zk_acl_has_other_logins(const struct zk_session *s,
			     const struct zk_attrs *a,
			     const struct zk_attrs *b);

#endif /* KV_ZK_LOGIN_H */

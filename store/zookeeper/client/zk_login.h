/* zk_login.h: recognizes a session's own entries in an ACL. Only the server
 * knows them all, for example the name that Kerberos maps to. */
#ifndef KV_ZK_LOGIN_H
#define KV_ZK_LOGIN_H

#include "store/zookeeper/client/zk_attrs.h"
#include "store/zookeeper/client/zk_session.h"

/* Does the session have a digest, a SASL user or a client certificate? */
bool zk_has_login(const struct zk_session *s);
/* Is it certain that the session has all permissions under this ACL? */
bool zk_acl_surely_grants_all(const struct zk_session *s,
			      const struct zk_attrs *acl);
/* Could the session lose its access under this ACL, and has it no login to add?
 * An address with all permissions is taken for its own. */
bool zk_acl_locks_out(const struct zk_session *s, const struct zk_attrs *acl);
/* Sets *out to an entry that gives the session's login all permissions. `acl`
 * may show how the server names that login. Returns KV_OK or KV_NO_MEMORY. */
int zk_login_entry(const struct zk_session *s, struct arena *a,
		   const struct zk_attrs *acl, struct zk_acl *out) KV_MUSTCHECK;
/* Sets *out to the ACL, with the session's login if it might otherwise lose its
 * access. Returns KV_OK or KV_NO_MEMORY. */
int zk_acl_admit(const struct zk_session *s, struct arena *a,
		 const struct zk_attrs *acl, struct zk_attrs *out) KV_MUSTCHECK;
/* Are both ACLs equal, except for an entry that zk_acl_admit() may have added?
 */
bool zk_acl_is_copy(const struct zk_session *s, const struct zk_attrs *acl,
		    const struct zk_attrs *original);

#endif /* KV_ZK_LOGIN_H */

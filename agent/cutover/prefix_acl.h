/* prefix_acl.h: is the znode of a ZooKeeper's prefix protected? It gets the
 * original's ACL only when kvmirror creates it, so a failover, a rejoin and a
 * refill warn if it is open. */
#ifndef KV_PREFIX_ACL_H
#define KV_PREFIX_ACL_H

#include "store/base/scope.h"
#include "store/store.h"

struct agent;

/* Fill it with zeros. */
struct prefix_acl {
	struct store *store; /* with its prefix as a key; or NULL */
	struct slice key;
	struct store_scan scan;
	struct scope_work reading;
	struct scope_timer patience;
	/* The result: the prefix exists, and its ACL is not the open one. An
	 * ACL that cannot be read counts as open. */
	bool is_protected;
	bool is_missing;
};

/* Does this end of a route have its ACLs copied, except to an existing prefix?
 */
bool prefix_acl_is_left_out(const struct store *st);
/* The result is known when the scope is empty. */
void prefix_acl_read(struct prefix_acl *p, struct agent *a, struct scope *scope,
		     const char *uri);
/* Is the prefix protected once keys from `original` are written below it? */
bool prefix_acl_ends_protected(const struct prefix_acl *p,
			       const struct prefix_acl *original);
void prefix_acl_close(struct prefix_acl *p, struct agent *a);
/* The warning, as a new string. `label` names the store. `is_early`: the user
 * can still create the prefix before kvmirror does. */
char *prefix_acl_warning(const struct store *st, const char *label,
			 bool is_early) KV_MUSTCHECK;

#endif /* KV_PREFIX_ACL_H */

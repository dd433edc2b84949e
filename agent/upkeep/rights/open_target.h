/* open_target.h: refuses a route from a URI with a login to a server that lets
 * everybody read the copies.
 *
 *   the target                   is open if
 *   a server that gets no ACLs   its URI has no login
 *   etcd                         it admits a client without a login
 *   Consul                       likewise, and the source checks logins
 *   ZooKeeper, inherited ACLs    likewise, and the prefix is public
 *   ZooKeeper, copied ACLs       likewise, and the source does not
 *
 * To find that out, it reads one name without the URI's credentials. In the
 * last case, only the ACL of each key protects it. So if the source's prefix is
 * not readable by everybody, only the keys that are readable are refused. */
#ifndef KV_UPKEEP_OPEN_TARGET_H
#define KV_UPKEEP_OPEN_TARGET_H

#include "agent/upkeep/upkeep.h"
#include "store/internal/backup.h"

enum admits { ADMITS_UNKNOWN, ADMITS_EVERYBODY, ADMITS_LOGINS };

/* Fill it with zeros, and set the first two members. */
struct open_target {
	struct upkeep *u;
	const struct store_registry *registry; /* NULL: no server is asked */
	/* The results: see acl_policy and store_acl_rules. */
	const char *no_public_keys, *no_public_heirs, *no_open_copies;

	void (*done)(void *ctx, const struct kv_err *err);
	void *ctx;
	bool has_passed; /* then only a reconcile repeats it */
	enum admits source, target;
	struct store_parents prefix; /* empty until it is read */

	struct scope_work asking;
	struct store_backup req;
	struct store *anonymous;
	enum admits *asked;
	struct slice key;
	struct store_scan scan;
	struct kv_err err;
};

/* The part that the URIs show, for stores that are only named too. KV_REFUSED.
 */
int open_target_check_uris(const struct store *source,
			   const struct store *target, bool copies_acls,
			   struct kv_err *err) KV_MUSTCHECK;
/* Does the route give the applications their own store back? */
bool open_target_is_exempt(const struct route_env *env);
/* Calls `done` once, perhaps before it returns. */
void open_target_check(struct open_target *o,
		       void (*done)(void *ctx, const struct kv_err *err),
		       void *ctx);
void open_target_clear(struct open_target *o);

#endif /* KV_UPKEEP_OPEN_TARGET_H */

/* key_lease.h: the lease or session that a leased key is attached to. */
#ifndef KV_KEY_LEASE_H
#define KV_KEY_LEASE_H

#include "store/base/base.h"

/* For `ttl_s`: the store cannot say. An export has no TTLs, and Consul hides
 * sessions from a token without session:read. */
#define KEY_LEASE_UNKNOWN UINT32_MAX

struct key_lease {
	/* The ID of an etcd lease or a ZooKeeper session, or a hash of the ID
	 * of a Consul session. */
	uint64_t id;
	/* The TTL with which it was granted, in seconds. 0: it shows none, or
	 * has already ended. */
	uint32_t ttl_s;
};

static inline bool key_lease_eq(struct key_lease a, struct key_lease b)
{
	return a.id == b.id && a.ttl_s == b.ttl_s;
}

#endif /* KV_KEY_LEASE_H */

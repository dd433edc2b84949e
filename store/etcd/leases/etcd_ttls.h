/* etcd_ttls.h: finds the TTLs of the leases in a page or a batch. A key shows
 * only the ID of its lease, so each lease has to be looked up. The store
 * remembers the answers.
 *
 *   etcd_ttls_add ... --> etcd_ttls_start --> done
 */
#ifndef KV_ETCD_TTLS_H
#define KV_ETCD_TTLS_H

#include "store/etcd/leases/etcd_bulk.h"

/* The caller sets the first two members, and zeroes the rest. */
struct etcd_ttls {
	struct etcd *e;
	void (*done)(struct etcd_ttls *t);

	/* out */
	struct kv_err err;
	uint32_t most_left_s; /* of the leases that were looked up */

	/* private */
	struct key_lease **wanted;
	size_t n, cap;
	struct etcd_bulk bulk;
};

static inline bool etcd_wants_ttls(const struct etcd *e)
{
	return store_tells_leases(e->st) &&
	       (e->st->flags & STORE_LEASE_TTLS) != 0;
}

/* Sets lease->ttl_s, now or before `done`. A client may grant an ID again with
 * another TTL. `since` is the last revision at which that can have happened, so
 * older answers do not count. False: memory is out. */
bool etcd_ttls_add(struct etcd_ttls *t, struct key_lease *lease,
		   uint64_t since) KV_MUSTCHECK;
/* False: there is nothing to wait for, and `done` is not called. See `err`. */
bool etcd_ttls_start(struct etcd_ttls *t) KV_MUSTCHECK;
/* Forgets what was added. `done` is not called. */
void etcd_ttls_cancel(struct etcd_ttls *t);

static inline bool etcd_ttls_is_busy(const struct etcd_ttls *t)
{
	return etcd_bulk_is_busy(&t->bulk);
}

#endif /* KV_ETCD_TTLS_H */

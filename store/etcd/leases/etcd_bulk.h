/* etcd_bulk.h: grants, renews, revokes or looks up many leases at once. */
#ifndef KV_ETCD_BULK_H
#define KV_ETCD_BULK_H

#include "store/etcd/client/etcd_impl.h"
#include "store/internal/leases.h"

struct etcd_bulk_call;

/* The caller sets the first members, and zeroes the rest. */
struct etcd_bulk {
	struct etcd *e;
	enum store_leases_action action;
	struct store_named_lease *leases; /* as in store_leases, but sorted */
	size_t n;
	void (*done)(struct etcd_bulk *b);

	/* out */
	struct kv_err err;
	uint64_t revision; /* LOOK_UP: the lowest of the answers; 0: unknown */

	/* private */
	struct etcd_bulk_call *calls; /* NULL: it is not under way */
	size_t n_calls;
	size_t next;	   /* the first lease that no call has taken */
	size_t unanswered; /* leases */
};

/* False: memory is out. Otherwise `done` is called once, from the loop. */
bool etcd_bulk_start(struct etcd_bulk *b) KV_MUSTCHECK;
/* `done` is not called. It need not be under way. */
void etcd_bulk_cancel(struct etcd_bulk *b);

static inline bool etcd_bulk_is_busy(const struct etcd_bulk *b)
{
	return b->calls != NULL;
}

/* See store_ops.leases. */
int etcd_leases(struct store *st, struct store_leases *req);
void etcd_leases_cancel(struct store_req *req);

#endif /* KV_ETCD_BULK_H */

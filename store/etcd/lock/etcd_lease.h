/* etcd_lease.h: calls about a lease, for locks and for the store's own lease.
 */
#ifndef KV_ETCD_LEASE_H
#define KV_ETCD_LEASE_H

#include "store/etcd/client/etcd_impl.h"

/* A series of calls about one lease. `req` is the request that waits for it. If
 * it is NULL, none does, and the struct is in the list e->leases. */
struct lease_call {
	struct list link;
	struct etcd_call call;
	struct etcd *e;
	struct etcd_client *client;
	struct store_req *req;
	struct kv_err *err; /* the request's */
	int64_t lease;
	uint32_t ttl_ms; /* as granted */
	uint64_t sent_ms;
	uint64_t hold_id; /* renew: see store_hold_by_id() */
	/* lock: the range of _lock/, and the revision at which the lock was
	 * free */
	struct etcd_range dir;
	int64_t seen;
	unsigned tries;
	struct arena arena;
};

typedef void (*lease_done_cb)(struct etcd_call *call);

/* NULL: memory is out. */
struct lease_call *lease_call_new(struct etcd *e, struct store_req *req,
				  struct kv_err *err) KV_MUSTCHECK;
/* Frees c, which may be NULL, without ending its request. */
void lease_call_free(struct lease_call *c);
/* Frees c and ends its request with *c->err. */
void lease_call_end(struct lease_call *c);
/* Cancels the call and sets the request's error. `what`: "lock" or "lease". */
void lease_call_cancel(struct lease_call *c, const char *what);

/* These start the next call: any message, LeaseGrant, LeaseRevoke. False:
 * memory is out. */
bool lease_call_send(struct lease_call *c, const char *path,
		     const ProtobufCMessage *m, bool mutates,
		     lease_done_cb done);
bool lease_call_grant(struct lease_call *c, uint32_t ttl_ms,
		      lease_done_cb done);
bool lease_call_revoke(struct lease_call *c, int64_t lease, lease_done_cb done);

/* Sets c->lease and c->ttl_ms from the answer to LeaseGrant. False: it has
 * failed, and the request's error is set. */
bool lease_call_take_grant(struct lease_call *c) KV_MUSTCHECK;

/* Ends a lease without waiting for the answer. If that fails, the lease ends
 * when its time is over. */
void etcd_revoke(struct etcd *e, int64_t lease);

static inline struct lease_call *lease_call_of(struct etcd_call *call)
{
	return kv_container_of(call, struct lease_call, call);
}

#endif /* KV_ETCD_LEASE_H */

/* lease.h: keys that end with their owner.
 *
 * A leased key is deleted by the server when its owner ends the lease
 * or stops renewing it: an etcd key with a lease, a ZooKeeper ephemeral
 * znode, a Consul key whose session deletes it. A store that was opened with
 * STORE_LEASES reports which keys are leased. A store with caps.leases can put
 * keys under a lease of its own (store_lease).
 *
 * The rules for requests in store.h apply.
 */
#ifndef KV_STORE_LEASE_H
#define KV_STORE_LEASE_H

#include "store/base/slice.h"
#include "store/request.h"

/* Can keys of this store be leased, or held by a session? */
bool store_has_leases(const struct store *st);
/* Was the store opened with STORE_LEASES, and does its backend have leased
 * keys? */
bool store_tells_leases(const struct store *st);

#define STORE_LEASE_MAX 128

/* A store object can have one lease. Writes with store_op.leased bind keys to
 * it, and the server deletes these keys when the lease ends. The store renews
 * the lease. Closing the store does not end it: the lease and its keys remain
 * for ttl_ms. During that time another store object, even in another process,
 * can take it over by its id. */
struct store_lease_req;
typedef void (*store_lease_cb)(struct store_lease_req *req);
struct store_lease_req {
	struct store_req req;
	/* [in] store_lease: "", or the id of a lease to take over.
	 * out: the id of the store's lease, as printable text. Save it as it
	 * is. Anyone who knows the id can take over the lease, so display only
	 * store_lease_name(). */
	char id[STORE_LEASE_MAX];
	/* [in] How long a new lease lasts if it is not renewed; 0: 60 s. The
	 * minimum is 1 s. A backend may round it up, and a server may have
	 * other limits. A lease that is taken over keeps its TTL. */
	uint32_t ttl_ms;
	uint32_t granted_ms; /* out: how long it really lasts */
	/* [in] or NULL. Called once if the lease is lost with its keys, or can
	 * no longer be confirmed to exist. It runs on the loop thread after
	 * `cb`, and never after store_lease_end() or store_close(). */
	void (*lost)(void *ctx, const struct kv_err *why);
	void *lost_ctx;
	store_lease_cb cb;
	void *data; /* the caller's */
	struct kv_err err;
	/* out: this is a new lease. If an id was given, that lease and its keys
	 * no longer exist. */
	bool fresh;
};

/* The part of a lease's id that is not secret. It points into `id`. */
static inline struct slice store_lease_name(const char *id)
{
	return slice_of(id, strcspn(id, "#"));
}

/* Gives the store a lease: the one that req->id names, if it still exists, else
 * a new one. KV_CANNOT_LOCK: the store has a lease already.
 * KV_CALL_NOT_SUPPORTED: caps.leases is false. Also the errors of a scan. */
int store_lease(struct store *st, struct store_lease_req *req) KV_MUSTCHECK;

/* Ends the store's lease; the server deletes its keys. KV_KEY_NOT_FOUND: the
 * store has no lease. After any other error the lease is no longer renewed, and
 * expires after its TTL. */
int store_lease_end(struct store *st, struct store_lease_req *req) KV_MUSTCHECK;

/* Disables the `lost` callback of the store's lease. The lease is still
 * renewed. Do not call this while a store_lease() is in progress. */
void store_lease_mute(struct store *st);

#endif /* KV_STORE_LEASE_H */

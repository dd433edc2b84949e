/* leases.h: what a mirror needs to give each original lease one of its own at
 * the target. It is not installed. */
#ifndef KV_STORE_INTERNAL_LEASES_H
#define KV_STORE_INTERNAL_LEASES_H

#include "store/store_ops.h"

enum store_leases_action {
	STORE_GRANT_LEASES, /* creates those that do not exist */
	STORE_RENEW_LEASES,
	STORE_REVOKE_LEASES, /* the server deletes their keys */
	STORE_LOOK_UP_LEASES
};

struct store_named_lease {
	uint64_t id; /* [in] 1 to INT64_MAX */
	/* [in] GRANT. out, RENEW and LOOK_UP: as it was granted; 0 if the lease
	 * does not exist. */
	uint32_t ttl_s;
	uint32_t left_s; /* out, LOOK_UP: rounded up */
	bool is_new;	 /* out, GRANT: it did not exist before */
};

/* Does the same to many leases. After an error, it is unknown to which of them
 * it was done. Each action may be repeated. */
struct store_leases {
	struct store_req req;
	enum store_leases_action action; /* [in] */
	/* [in] At least one, with distinct IDs. The call sorts them by ID. */
	struct store_named_lease *leases;
	size_t n;
	void (*cb)(struct store_leases *req);
	void *data; /* the caller's */
	struct kv_err err;
};

/* PRE: the store has caps.named_leases. */
int store_leases(struct store *st, struct store_leases *req) KV_MUSTCHECK;

/* Sorts the leases, drops those whose ID repeats, and returns how many are
 * left.
 */
size_t store_distinct_leases(struct store_named_lease *leases, size_t n);
/* For qsort() and bsearch(). */
int store_named_lease_order(const void *a, const void *b);

/* Does the operation attach its key to the lease of store_lease()? */
static inline bool store_op_needs_own_lease(const struct store *st,
					    const struct store_op *op)
{
	bool names_lease = st->caps.named_leases && op->lease.id != 0;

	return op->leased && !names_lease && !st->caps.records_leases;
}

/* Must a listing of names report which keys are leased? */
bool store_lists_leases(const struct store *st);

struct store_lease_support {
	bool source_shows; /* the source can have leased keys, and says which */
	bool target_holds; /* the target can lease a key, or record that */
};

/* What the backends of two URIs can do. One that is wrong can do nothing. */
struct store_lease_support store_lease_support(const struct store_registry *r,
					       const char *source,
					       const char *target);

#endif /* KV_STORE_INTERNAL_LEASES_H */

/* leased.h: the rows of the copies that were put on a lease. */
#ifndef KV_STATE_LEASED_H
#define KV_STATE_LEASED_H

#include "state/ledger/ledger.h"

/* Reads up to `limit` leased rows that are ours, like state_ledger_page(). */
int state_leased_page(struct state *st, int64_t route, struct slice after,
		      size_t limit, struct arena *arena,
		      struct state_row **rows, size_t *n,
		      struct kv_err *err) KV_MUSTCHECK;

struct state_lease_use {
	struct key_lease lease; /* as in state_row */
	uint64_t keys;
};

/* Reads each lease that a row has. The result is in the arena. */
int state_leases_in_use(struct state *st, int64_t route, struct arena *arena,
			struct state_lease_use **uses, size_t *n,
			struct kv_err *err) KV_MUSTCHECK;

/* Sets `keys` for each of these leases. */
int state_leases_count(struct state *st, int64_t route,
		       struct state_lease_use *uses, size_t n,
		       struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_LEASED_H */

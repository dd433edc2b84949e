/* renewal.h: renews the etcd leases of the route's copies, three times in each
 * TTL. It needs neither the source nor a stage, so it goes on while the route
 * is paused or held, or has an error.
 *
 *   leases are due --> count their rows in the ledger --> none: forget it
 *                                  `--> renew --> gone: leases_note_lost
 *
 * A lease is never revoked. Without a row it runs out, together with any copy
 * that has outlived its original. */
#ifndef KV_UPKEEP_RENEWAL_H
#define KV_UPKEEP_RENEWAL_H

#include "agent/upkeep/upkeep.h"
#include "state/ledger/leased.h"
#include "store/internal/leases.h"

struct renewal {
	struct upkeep *u;
	bool must_load;	 /* the leases of the ledger */
	bool is_stage;	 /* the stage RENEW waits until none is due */
	bool is_refused; /* the last request was */
	struct scope_job job;
	struct scope_work asking;
	struct scope_timer timer;
	uint64_t retry_ms; /* after an error, nothing begins before */
	size_t cursor;	   /* in the table; the next search begins here */

	/* The leases that are being loaded or renewed. */
	struct arena arena;
	struct state_lease_use *uses;
	size_t n;
	struct store_leases req;
	uint64_t sent_ms;
	struct kv_err err;
};

/* The route has loaded its state. */
void renewal_loaded(struct renewal *r);
/* Does a single pass have to wait for renewals before it ends? */
bool renewal_is_owed(const struct renewal *r);
/* Carries out the stage RENEW. */
void renewal_begin_stage(struct renewal *r);
/* Starts whatever is due. Call it at every step of the route. */
void renewal_step(struct renewal *r);
void renewal_clear(struct renewal *r);

#endif /* KV_UPKEEP_RENEWAL_H */

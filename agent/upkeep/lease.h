/* lease.h: with `leases: keep`, gets the lease at the target to which the
 * copies of leased keys are attached. That is the lease of the last run if it
 * still exists, or else a new one. Its id is saved before the first key is
 * attached.
 *
 * A new lease needs a reconcile, because the keys of the lease before it are
 * gone, or soon will be. When the agent ends, the lease lasts for its time to
 * live, so that the next start finds it. */
#ifndef KV_UPKEEP_LEASE_H
#define KV_UPKEEP_LEASE_H

#include "agent/upkeep/session_count.h"
#include "agent/upkeep/upkeep.h"

struct lease {
	struct upkeep *u;
	struct state_lease saved; /* in the state */
	struct state_lease now;	  /* at the target */
	bool is_saved;		  /* the two are the same */
	/* Set with env.leases.fresh: why leased keys have to be put again.
	 * NULL: there were none. */
	const char *why_new;
	struct store_lease_req req;
	struct scope_work asking;
	struct scope_job job;
	struct kv_err err;
	struct session_count count;
};

/* How long the lease at the target lasts after its last renewal. */
uint32_t leases_ttl_ms(const struct conf_route *conf);
/* The route has loaded its state, which has this lease. */
void lease_loaded(struct lease *l, const struct state_lease *saved);
/* Must the route get a lease, save its id, or count its keys before it writes?
 * This becomes true again when the lease is lost. */
bool lease_is_needed(const struct lease *l);
/* Carries out the stage LEASE. */
void lease_get(struct lease *l);

#endif /* KV_UPKEEP_LEASE_H */

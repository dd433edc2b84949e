/* route_session.h: gets the session at ZooKeeper or Consul that holds the
 * route's leased copies. That is the session of the last run if it still
 * exists, or else a new one. Its ID is saved before the first key is attached.
 *
 * The route has none until a key needs it. When the agent ends, the session
 * lasts for its TTL, so that the next start finds it. */
#ifndef KV_UPKEEP_ROUTE_SESSION_H
#define KV_UPKEEP_ROUTE_SESSION_H

#include "agent/upkeep/leases/session_count.h"
#include "agent/upkeep/upkeep.h"

struct route_session {
	struct upkeep *u;
	struct state_lease saved; /* in the state */
	struct state_lease now;	  /* at the target */
	bool exists;		  /* `now` does */
	/* The ledger's copies may be on `saved`, and nobody renews it. */
	bool must_attach;
	bool is_busy;
	bool is_stage; /* the stage LEASE waits for the result */
	struct store_lease_req req;
	struct scope_work asking;
	struct scope_job job;
	struct scope_timer retry;
	struct kv_err err;
	struct session_count count;
};

void route_session_init(struct route_session *s, struct upkeep *u);
/* The route has loaded its state, which has this session. */
void route_session_loaded(struct route_session *s,
			  const struct state_lease *saved);
/* Carries out the stage LEASE, which `must_attach` calls for. Until then, the
 * target reports the copies as another client's. */
void route_session_begin_stage(struct route_session *s);
/* Starts whatever is due. Call it at every step of the route. */
void route_session_step(struct route_session *s);

#endif /* KV_UPKEEP_ROUTE_SESSION_H */

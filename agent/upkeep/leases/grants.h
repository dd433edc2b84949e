/* grants.h: grants the etcd leases that puts are waiting for. */
#ifndef KV_UPKEEP_GRANTS_H
#define KV_UPKEEP_GRANTS_H

#include "agent/upkeep/upkeep.h"
#include "store/internal/leases.h"

struct grants {
	struct upkeep *u;
	struct store_leases req;
	struct scope_work asking;
	uint64_t sent_ms;
};

/* Starts whatever is due. Call it at every step of the route. */
void grants_step(struct grants *g);

#endif /* KV_UPKEEP_GRANTS_H */

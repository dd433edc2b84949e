/* vanished.h: writes leased copies again that have vanished with their lease or
 * session.
 *
 *   ledger: leased rows --> read by name at the target --> missing, or left on
 *   an earlier lease --> read again at both stores (write/reread.h)
 *
 * It does so after each loss, and at each start. So a loss need not be saved,
 * and costs no comparison of the other keys. */
#ifndef KV_UPKEEP_VANISHED_H
#define KV_UPKEEP_VANISHED_H

#include "agent/context/named.h"
#include "agent/upkeep/upkeep.h"

struct vanished {
	struct upkeep *u;
	bool is_under_way;
	bool moves_all; /* see route_leases.must_move */
	uint64_t found; /* in this pass */
	struct scope_job job;
	struct scope_work reading;
	struct scope_timer retry;
	uint64_t handed; /* the last batch; see upkeep_is_reread() */

	struct arena arena; /* of the page, and of `after` */
	struct slice after; /* empty: the page is the last one */
	struct state_row *rows;
	size_t n;
	struct kv_err err;
	struct named read;
};

/* The route begins to follow. */
void vanished_follow(struct vanished *v);
/* Starts whatever is due. Call it at every step of the route. */
void vanished_step(struct vanished *v);
/* Are all leased copies at the target, as far as is known? */
bool vanished_has_checked(const struct vanished *v);
void vanished_clear(struct vanished *v);

#endif /* KV_UPKEEP_VANISHED_H */

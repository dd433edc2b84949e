/* old_store.h: finds client changes (agent/write/client_change.h) while
 * ROUTE-back runs.
 *
 *   a watch of the old store -------------+
 *   a scan, compared with the ledger -----+--> queue of keys
 *   ROUTE-back saves a counted key's row -+          |
 *                                                    v
 *                            read by name, compare with ledger and intents
 *                                                    |
 *                                                    v
 *   ROUTE-back's conflict list ----------------> the count
 *
 * The scan runs whenever the watch is opened, and for `cutover --finish`.
 * Nothing is saved: the ledger shows the client changes that the old store
 * still has, and the conflict list those that ROUTE-back has overwritten.
 */
#ifndef KV_OLD_STORE_H
#define KV_OLD_STORE_H

#include "agent/cutover/cutover.h"

struct old_store;

/* Starts watching the target of ROUTE-back, which must be open. */
void old_store_open(struct agent_route *back);
/* Call this before ROUTE-back is closed. `closed` is called later. */
void old_store_close(struct old_store *w, void (*closed)(void *back));

/* What is known of the old store of ROUTE. NULL: no way back is running. Valid
 * until the loop turns. */
const struct old_store_status *old_store_status(const struct agent_route *r);

/* A request to scan the old store. Set the members marked [in]. */
struct old_store_look {
	struct old_store_status *result;	   /* [in] is filled in */
	void (*done)(struct old_store_look *look); /* [in] called once, later */

	/* private */
	struct list link;
	uint64_t asked_ms;
	uint64_t scan; /* the first scan after that */
};

/* Scans the old store of ROUTE. False: no way back is running. */
bool old_store_look(struct agent_route *r,
		    struct old_store_look *look) KV_MUSTCHECK;

#endif /* KV_OLD_STORE_H */

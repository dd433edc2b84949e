/* allowance.h: lets the user of many watches limit what they read at once.
 *
 * A watch may hold its *allowance* of bytes without asking. For more it needs
 * its user's *permit*, and leaves the changes at the server until it has one.
 *
 *   NONE --watch_may_hold--> AWAITED --store_watch_permit--> HELD
 *     ^------------------------watch_drained------------------'
 *
 * A permit covers one portion that cannot be read in parts, such as a response
 * of etcd, or a round of a Consul watch. */
#ifndef KV_ALLOWANCE_H
#define KV_ALLOWANCE_H

#include "store/store.h"

#define ALLOWANCE_UNLIMITED SIZE_MAX

enum permit_state { PERMIT_NONE, PERMIT_AWAITED, PERMIT_HELD };

/* ---- for the user of a watch ---- */

/* Limits the watch to *allowance, which may change. `changed` is posted when
 * store_watch_permit_state() has changed during a request. Both must outlive
 * the watch. */
void store_watch_limit(struct store_watch *w, const size_t *allowance,
		       struct sched_task *changed);
enum permit_state store_watch_permit_state(struct store_watch *w);
/* Lets a watch continue that awaits a permit. */
void store_watch_permit(struct store_watch *w);

/* ---- for backends ---- */

size_t watch_allowance(struct store_watch *w);
enum permit_state watch_permit_state(struct store_watch *w);
/* The allowance, or no limit while the watch has a permit. */
size_t watch_room(struct store_watch *w);
/* May the watch hold so many bytes? If not, it awaits a permit, and `go` is
 * called with it. Call this only while a request waits. The wait ends with the
 * request, but `go` may still come right after store_done(). */
bool watch_may_hold(struct store_watch *w, size_t bytes,
		    void (*go)(struct store_watch *w)) KV_MUSTCHECK;
/* The user has received the whole portion: gives up the permit, if any. */
void watch_drained(struct store_watch *w);

#endif /* KV_ALLOWANCE_H */

/* confirm.h: for a caller that cannot wait until a silent watch is confirmed in
 * due course (see store_watch_params.asked). It is not installed. */
#ifndef KV_STORE_CONFIRM_H
#define KV_STORE_CONFIRM_H

#include "store/store.h"

/* Finds out now whether the watch has returned everything up to `index`, which
 * the store must have reported already. store_watch_reached() then shows it. */
void store_watch_confirm(struct store_watch *w, uint64_t index);

/* For a backend that had to wait before it could begin to confirm `w`. The time
 * so far does not count as the cost of confirming it. */
void store_watch_confirm_begins(struct store_watch *w);

#endif /* KV_STORE_CONFIRM_H */

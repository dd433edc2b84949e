/* shared_watch.h: what a backend may know about the users of its watch. */
#ifndef KV_SHARED_WATCH_H
#define KV_SHARED_WATCH_H

#include "store/store.h"

/* Does the watch serve a hub (store/watch/hub.h)? Then a user's new request may
 * reach the backend only as a change of `want`, through store_ops.wanted. */
bool watch_is_shared(struct store_watch *w);

#endif /* KV_SHARED_WATCH_H */

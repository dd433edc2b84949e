/* shared_stores.h: the stores that the routes of a process read from. Routes
 * with the same source share one open store. They have one connection then, and
 * the server sends each change once for all of their watches (see
 * store_watch_open). */
#ifndef KV_SHARED_STORES_H
#define KV_SHARED_STORES_H

#include "agent/process/buckets.h"
#include "conf/conf.h"
#include "store/store.h"

/* Zero-fill it before use. */
struct sources {
	struct buckets open;
};

/* Opens the store of a URI as store_open does, or returns one that is open with
 * the same flags and the same URI (endpoints and options in the same order).
 * Give it back with sources_put; do not close it. */
int sources_get(struct sources *s, const struct store_registry *registry,
		struct sched *sched, const char *uri, unsigned flags,
		struct store **out, struct kv_err *err) KV_MUSTCHECK;

/* The same for the source of a route. A folder from which the route excludes
 * files is not shared. */
int sources_get_for(struct sources *s, const struct store_registry *registry,
		    struct sched *sched, const struct conf_route *route,
		    unsigned flags, struct store **out,
		    struct kv_err *err) KV_MUSTCHECK;

/* Gives a store back; the caller may have no request outstanding there. The
 * last user closes it. `closed` (may be NULL) is called when that is done, or
 * at once if others still use the store. */
void sources_put(struct sources *s, struct store *st, void (*closed)(void *ctx),
		 void *ctx);

#endif /* KV_SHARED_STORES_H */

/* extras.h: what relist.h offers only to the backends of this library: partial
 * listings, and reasons for unreadable keys. It is not installed. */
#ifndef KV_RELIST_EXTRAS_H
#define KV_RELIST_EXTRAS_H

#include "store/relist.h"

/* While this is on, the backend has events that it has yet to look at, so a
 * missing call of relist_moved() proves nothing. */
void relist_set_unsure(struct relist *r, bool is_unsure);

/* These answer the calls of store/internal/unreadable.h from what
 * relist_add_unreadable() gets. The first is for struct store_ops, and the
 * second is for st->hiding_keys. */
const char *relist_why_unreadable(const struct store *st, struct slice key);
const struct slice_map *relist_hiding_keys(const struct relist *r);

/* ---- for `list`, on the worker ---- */

/* If not, it is enough to list what has changed since the last call. */
bool relist_wants_all(const struct relist_listing *l);
/* If this directory is not empty, it is enough to list the keys there, even
 * with relist_wants_all(). No watch is open then. */
struct slice relist_scope(const struct relist_listing *l);
/* Declares that the listing is complete only for the keys that are passed to
 * relist_cover(), and for those below them. */
void relist_set_partial(struct relist_listing *l);
/* False: memory is out. */
bool relist_cover(struct relist_listing *l, struct slice key) KV_MUSTCHECK;

struct relist_unreadable {
	const char *why; /* it is copied */
	bool hides_keys; /* there are probably keys below it */
};

/* Like relist_add() with a version of all zeros. */
bool relist_add_unreadable(struct relist_listing *l, struct slice key,
			   struct relist_unreadable reason) KV_MUSTCHECK;
/* Has the effect of a relist_moved() during this listing. */
void relist_set_disturbed(struct relist_listing *l);

#endif /* KV_RELIST_EXTRAS_H */

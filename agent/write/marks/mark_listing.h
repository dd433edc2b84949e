/* mark_listing.h: a copy of one store's primary marks, or of its notices, and
 * the request that brings it up to date. Routes use it through mark_scan.h. */
#ifndef KV_MARK_LISTING_H
#define KV_MARK_LISTING_H

#include "agent/write/marks/mark_scan.h"
#include "store/internal/revalidate.h"

/* Zero it, and set the members marked [in]. */
struct mark_listing {
	struct store *store;		    /* [in] */
	enum mark_kind kind;		    /* [in] */
	char dir[MARK_KEY_MAX];		    /* [in] */
	void (*cb)(struct mark_listing *l); /* [in] */

	/* The result of the last refresh; see struct mark_scan. */
	struct kv_err err;
	bool denied;
	struct store_origin origin;
	struct stored_mark *marks;
	size_t n;

	/* private */
	size_t cap;
	struct arena arena;
	uint64_t scanned_ms;
	struct store_listing known; /* n == 0: the next refresh must scan */
	struct store_revalidate revalidate;
	struct store_scan scan;
	struct store_req *request; /* either of these, while it is under way */
	bool canceled;
};

/* Ends with `cb`, which may be called at once. */
void mark_listing_refresh(struct mark_listing *l);
void mark_listing_cancel(struct mark_listing *l);
/* Frees the copy. */
void mark_listing_clear(struct mark_listing *l);

#endif /* KV_MARK_LISTING_H */

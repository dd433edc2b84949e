/* fill.h: a switch is no loss. Pure.
 *
 * A route that finds other data at its source suspects a wipe or a restore. But
 * if another route's switch has filled that store since this route last read
 * it, the differences are the applications' newer writes.
 *
 * The source's primary mark, or its notice of a running way back, shows such a
 * fill. That alone proves nothing, because a primary can be restored later. */
#ifndef KV_FILL_H
#define KV_FILL_H

#include "agent/rules/identity/identity.h"

/* What a mark or notice of another route says about the route's source. */
struct fill {
	bool there;
	bool has_data;		  /* the source has got the primary's data */
	bool is_partial;	  /* only a subtree of the source has */
	bool is_mirror;		  /* the way back keeps it up to date */
	uint64_t time_ms;	  /* of the switch */
	struct state_store from;  /* the switch's other store */
	bool has_prefix_identity; /* each prefix of that store has its own */
};

/* Returns the one that says more. */
struct fill fill_better(const struct fill *a, const struct fill *b);

/* What the route knows of its own copy. */
struct fill_reader {
	uint64_t copied_ms;	   /* the copy is the source of that time */
	struct state_store ledger; /* the store that it was made from */
	const char *source;	   /* the present identity of the source */
	bool is_source_empty;	   /* although the copy has keys */
	/* The last count is from an earlier run, which may have read the old
	 * store, and the route is about to count again. */
	bool awaits_count;
};

/* Has a switch filled the source since the route last read that store? */
enum fill_verdict {
	FILL_NO,
	FILL_MAYBE,
	FILL_YES,
	FILL_PENDING /* the route has yet to read the marks, or to count */
};

enum fill_verdict fill_judge(const struct fill *fill,
			     const struct fill_reader *reader);

#endif /* KV_FILL_H */

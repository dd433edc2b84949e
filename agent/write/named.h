/* named.h: reads more keys by name than one scan takes, in scans that are under
 * way together. From a distant store they all take one trip.
 *
 *   ascending keys --> scan | scan | scan --> one page
 */
#ifndef KV_NAMED_H
#define KV_NAMED_H

#include "store/store.h"

/* The caller sets the first members of a zeroed one. */
struct named {
	const struct slice *keys; /* ascending and distinct */
	size_t n_keys;
	size_t each; /* keys in one scan */
	bool names_only;
	/* An answer over another connection than this one is an error. */
	const uint64_t *epoch;
	const char *side; /* "source" or "target", for that error */
	void (*cb)(struct named *n);
	void *data;

	/* out */
	struct kv_err err;
	/* NULL after an error. `at` is the lowest of all scans. Valid until
	 * named_free(). */
	const struct store_page *page;

	/* private */
	struct store_scan *scans; /* one whose `data` is NULL has ended */
	size_t n_scans;
	size_t pending;
	struct store_page whole;
};

/* Starts the scans. True: `cb` is called later, once. False: it is not, and
 * `err` says why. The arena must last until named_free(). PRE: n_keys > 0. */
bool named_start(struct named *n, struct store *st,
		 struct arena *arena) KV_MUSTCHECK;
/* Cancels what is under way; `cb` still comes. */
void named_cancel(struct named *n);
/* Frees the answers. No scan may be under way. */
void named_free(struct named *n);

#endif /* KV_NAMED_H */

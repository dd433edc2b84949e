/* named.h: reads keys by name. Unlike a scan of a directory, this proves that a
 * key is absent. More keys than one scan takes are read in several scans at the
 * same time, so a distant store still needs only one round trip.
 *
 *   named_add ... --> named_start --> scan | scan | scan --> cb
 *                                         named_find ... --> named_free
 */
#ifndef KV_NAMED_H
#define KV_NAMED_H

#include "agent/rules/identity/row_compare.h"
#include "store/store.h"

/* The caller sets the first members, and zeroes the rest. */
struct named {
	struct store *store;
	size_t each; /* keys in one scan; 0: as many as the store takes */
	/* Unless this is NULL, an answer over another connection is an error.
	 */
	const uint64_t *epoch;
	const char *side; /* "source" or "target", for that error */
	/* Ask the store even if there is no key, for page->origin. */
	bool needs_origin;
	/* These five are as in store_scan. */
	bool with_acls;
	bool names_only;
	bool with_gone;
	uint64_t at;
	uint64_t since;
	void (*cb)(struct named *n);
	void *data;

	/* Results, valid until named_free(). */
	struct slice *keys; /* sorted by named_start() */
	size_t n_keys;
	struct kv_err err;
	/* NULL after an error. Its `at` is the lowest of all scans. */
	const struct store_page *page;

	/* private */
	size_t cap;
	struct store_scan *scans;
	size_t n_scans;
	size_t pending;
	struct store_page whole;
};

/* Adds a key, in any order but only once. Its bytes are not copied. An empty
 * key is ignored, and is never found. */
void named_add(struct named *n, struct slice key);
/* Starts the scans. `cb` is called once; if no scan was started, that happens
 * before this function returns. */
void named_start(struct named *n);
/* Is a scan under way? */
bool named_is_busy(const struct named *n);
/* Cancels the scans that are under way. `cb` is still called. */
void named_cancel(struct named *n);
/* Was the key among those that were read? */
bool named_has(const struct named *n, struct slice key);
/* The key's pair, or NULL if the store lacks it. The read must have succeeded.
 */
const struct store_pair *named_find(const struct named *n, struct slice key);
/* row_compare() for a key that was read. A znode whose index may be its mzxid
 * or its pzxid is older only if both are. */
enum row_finding named_compare(const struct named *n, struct slice key,
			       enum row_side side, const struct state_row *row);
/* Has the key outlived a session of Consul? Only a read of values can tell. */
bool named_is_released(const struct named *n, struct slice key);
/* The index at which the key was created; 0: not known. */
uint64_t named_created(const struct named *n, struct slice key);
/* Frees the keys and the answers, but leaves `err`. It must not be busy. */
void named_free(struct named *n);

#endif /* KV_NAMED_H */

/* resume.h: for a caller that keeps a copy of what it watches. It can tell a
 * new watch which keys it has, and learn how far a watch has got. The watches
 * themselves are in store.h. */
#ifndef KV_STORE_RESUME_H
#define KV_STORE_RESUME_H

#include "store/scan.h"

/* The keys that the caller already knows, for backends without
 * caps.told_deletes. These read the tree again and compare it with this list,
 * so that a watch can report what was deleted while no watch was open.
 *
 * The caller fills in the struct before it opens the watch, and does not change
 * it while the watch is open. */
struct store_known {
	/* The list has every key below the watch's directory that existed at
	 * the index `after` of the watch. It may also have keys that were
	 * deleted or created since, and lack keys whose delete the caller has
	 * applied since. This is true for a list that was saved at a `settled`
	 * batch. The backend may then read only the listed keys again, and
	 * treat all others as new. */
	bool complete;
	/* 0, or the run (see store_origin) in which the store had every listed
	 * key whose index is known. If the server is still in that run, a
	 * missing key was certainly deleted, and its delete is not marked as
	 * inferred. */
	uint64_t run;
	/* About how many keys the list has; 0: unknown. A backend may use this
	 * to choose the cheapest way to compare. */
	uint64_t n;
	/* The list may have keys that were written after the watch was opened.
	 * If false, and a listed index is larger than the store's latest one,
	 * the store has a different history. */
	bool later;
	/* The backend calls this to get the next page of the list: the keys
	 * after `after`, in ascending order. Answer each call with exactly one
	 * call of `page`, on a later turn of the loop. Each pair has a key and
	 * an index, and `unreadable` if that is what was last reported of the
	 * key; its value and version are empty. The receiver frees the page.
	 *
	 * An index of 0 means that it is unknown. Such a key may have been gone
	 * before the watch's `after`, so its absence is no sign of a different
	 * history. */
	void (*next)(struct store_known *known, struct slice after,
		     void (*page)(void *ctx, int status,
				  struct store_page *page),
		     void *ctx);
	/* Optional. True for a key that the caller ignores, and that even a
	 * complete list therefore lacks. */
	bool (*omits)(struct store_known *known, struct slice key);
};

/* Raises store_next.want of the watch's request while it waits. No effect if
 * the watch has no request, or if its `want` is already at least as large. */
void store_watch_want(struct store_watch *w, uint64_t want);

/* The index up to which the watch has returned everything. While a request
 * waits, this may be later than the index of the last batch: with
 * store_watch_params.asked, the store finds out whether the watch is silent
 * because nothing has changed. Returns 0 if no request is waiting; use the last
 * batch's index then. */
uint64_t store_watch_reached(const struct store_watch *w);

#endif /* KV_STORE_RESUME_H */

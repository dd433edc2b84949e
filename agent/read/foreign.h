/* foreign.h: brings the list of foreign keys up to date from what a round sees
 * at the target, one part after another.
 *
 *   foreign_note ... --> foreign_update --> PRUNE --> READ --> ADD --> done()
 *
 *   PRUNE  drops the listed keys that are gone, and selects the unlisted ones
 *          for which no route has a row or an intent
 *   READ   reads those at the target again
 *   ADD    lists those that are still there, and still no route's
 *
 * The scan alone would not do. It reads the stores and the ledger at different
 * times, so the copy of a short-lived key can look foreign. But a copy has an
 * intent or a row for as long as it exists.
 *
 * Keys that are listed already cost no request. A pair has no foreign keys.
 */
#ifndef KV_READ_FOREIGN_H
#define KV_READ_FOREIGN_H

#include "agent/context/env.h"
#include "agent/read/merge/merge.h"

struct foreign;

struct foreign_params {
	struct route_env *env;
	struct slice after; /* the comparison begins after it; it is copied */
	bool logs_new_keys;
	/* Called during an update for a key that is not foreign, but a copy
	 * that the route has deleted (context/keys/revived.h). */
	void (*revived)(void *ctx, struct slice key);
	void (*done)(void *ctx, const struct kv_err *err);
	void *ctx;
};

struct foreign *foreign_open(const struct foreign_params *p) KV_MUSTCHECK;
/* Call this for every key of the comparison. */
void foreign_note(struct foreign *f, const struct merge_item *item);
/* Updates the list up to the key `upto`, or to its end if that is empty. The
 * key must stay valid until done(), which may be called before this returns.
 * After an error, the call can be repeated. */
void foreign_update(struct foreign *f, struct slice upto);
/* Ends an update early. done() is still called, and may free `f`. */
void foreign_cancel(struct foreign *f);
void foreign_free(struct foreign *f);

#endif /* KV_READ_FOREIGN_H */

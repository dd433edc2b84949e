/* undone_check.h: has a restore of the source undone changes that the route has
 * received, but not yet saved? They may have waited for the target for hours.
 *
 * Dropping them after every gap would be simpler. But the source may have
 * compacted them by then, so the route would have to compare both stores, and
 * the fuse would hold deletes that the source has reported. Therefore they are
 * dropped only if the source contradicts one of the last (received.h):
 *
 *   read as of              a put is undone if       a delete is undone if
 *   the present             the key is older         the key is older
 *   the change's index      the key differs          the key exists
 *   the index before that                            the key is missing
 *
 * Only etcd can answer the last two, and only until it compacts. */
#ifndef KV_UNDONE_CHECK_H
#define KV_UNDONE_CHECK_H

#include "agent/read/follow/received.h"
#include "agent/read/sample.h"

enum undone_read { UNDONE_AT_PRESENT, UNDONE_AT_CHANGE, UNDONE_BEFORE_CHANGE };

/* The caller sets the first members, and zeroes the rest. */
struct undone_check {
	const struct received *received;
	void (*done)(struct undone_check *c);

	/* Results. */
	struct kv_err err;
	bool is_undone;

	/* private */
	struct sample sample;
	struct arena arena;
	enum undone_read read;
	bool is_canceled;
};

/* Checks the changes after the index `saved_to`. `source_index` is the source's
 * present index. `done` is called once, perhaps before this function returns.
 */
void undone_check_start(struct undone_check *c, struct store *source,
			uint64_t saved_to, uint64_t source_index);
/* `done` is still called, if the check is running, but without a result. */
void undone_check_cancel(struct undone_check *c);

#endif /* KV_UNDONE_CHECK_H */

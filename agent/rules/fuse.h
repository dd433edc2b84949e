/* fuse.h: protects the target from a source that lost its keys. Pure.
 *
 * A delete that the source reported is always carried out. Other keys are
 * merely missing in a list of the source. Their deletes wait for a person in
 * these cases:
 *   - Within the last hour, more than 50 mirrored keys would be deleted, and
 *     they are more than 20 % of all. If the source was replaced or went back,
 *     20 % are enough. Earlier deletes count only as far as the mirrored keys
 *     have fallen from their peak, so jobs and locks can come and go.
 *   - None of at least 10 mirrored keys is left.
 *   - With --max-delete, which replaces these two rules: more keys than it
 *     allows would be deleted. Foreign keys count, too (`delete: all`). A
 *     percentage is one of the mirrored and the foreign keys together. A number
 *     does not count ZooKeeper's directories that go with their children,
 *     unless the source has lost its data, or over 80 % of its keys.
 *   - The source is empty, and the target is not. Only --max-delete 100% allows
 *     that.
 *
 * A hold outlasts its cause. Otherwise the first key that an application writes
 * to a wiped source would delete the only good copy. Only a person ends it:
 * with `ctl release`, or with a larger --max-delete than any under which it has
 * held. The exception is deletes that wait only because of those of the last
 * hour.
 */
#ifndef KV_FUSE_H
#define KV_FUSE_H

#include "conf/conf.h"
#include "state/state.h"

struct fuse_in {
	struct conf_max_delete rule;
	uint64_t deletes;     /* mirrored keys that are missing now */
	uint64_t directories; /* of them, those that go with a child */
	uint64_t foreign;     /* foreign keys that `delete: all` would delete */
	uint64_t recent;      /* deletes of this kind in the last hour */
	uint64_t recent_all;  /* also those that new keys offset; or 0 */
	uint64_t ledger;      /* mirrored keys before these deletes */
	uint64_t ignored; /* of them, those that show no data at the source */
	bool source_empty;
	bool follows;	   /* kvmirror ctl reaches the route while it runs */
	bool is_from_file; /* `run` could start it, and it takes no options */
	struct state_hold hold;
};

/* Returns STATE_HOLD_NONE if the deletes may be carried out. Otherwise it
 * returns the cause, and `reason` (of `cap` bytes) explains it and says what to
 * do. */
enum state_hold_cause fuse_judge(const struct fuse_in *in, char *reason,
				 size_t cap);

/* Was the source found empty, restored or replaced? */
bool fuse_has_lost_data(const struct state_hold *hold);

/* Notes that deletes wait under this rule, so that they go on waiting when the
 * cause is gone. */
void fuse_remember(struct state_hold *hold, enum state_hold_cause cause,
		   struct conf_max_delete rule);

/* The hour is counted in slots of this length. A delete counts for 60 minutes,
 * and for at most one slot longer. */
#define FUSE_SLOT_MS (10U * 60U * 1000U)

/* How many deletes count as those of the last hour? `now` is the wall clock in
 * milliseconds. If the clock was set back, none is forgotten. */
uint64_t fuse_recent(struct state_fuse *fuse, uint64_t now);
/* The same, but no more than the mirrored keys have fallen from their peak in
 * that hour to `keys`. */
uint64_t fuse_recent_net(struct state_fuse *fuse, uint64_t now, uint64_t keys);
/* Notes how many keys are mirrored, before some are found missing. */
void fuse_note_keys(struct state_fuse *fuse, uint64_t now, uint64_t keys);
/* Counts one delete that was carried out. */
void fuse_count(struct state_fuse *fuse, uint64_t now);
/* Notes a delete that a person has allowed: it is no fall from the peak. */
void fuse_excuse(struct state_fuse *fuse);

#endif /* KV_FUSE_H */

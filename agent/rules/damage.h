/* damage.h: has the target lost data, or has another client only changed a key?
 * This is decided from a sample of the keys that kvmirror wrote there.
 *
 * A restore undoes all writes from the backup up to the restore, and a wipe all
 * writes up to the wipe. So if a key that was written before the last good
 * check is still intact, nothing that is older was lost in that way.
 *
 *   writes before that check            after it   verdict
 *   intact   MISSING  MISSING  intact   intact     none: somebody's deletes
 *   intact   intact   intact   MISSING  intact     none: a single key
 *   intact   intact   intact   MISSING  MISSING    possible
 *   MISSING  MISSING  MISSING  MISSING  intact     emptied
 *
 * A deleted folder follows no such order. It shows in a second set of keys,
 * which are evenly spaced over the ledger, and are only counted.
 */
#ifndef KV_DAMAGE_H
#define KV_DAMAGE_H

#include <stddef.h>
#include <stdint.h>

/* If at least this many keys are missing, and no older one is left, the target
 * was emptied. Fewer may have been deleted one by one. */
#define DAMAGE_ENOUGH_MISSING 4
/* This many missing or changed keys are more than a person's edits. */
#define DAMAGE_ENOUGH_LOST 3

/* What the target has of a key. */
enum damage_finding {
	DAMAGE_KEY_UNKNOWN,   /* it cannot be judged, and does not count */
	DAMAGE_KEY_INTACT,    /* the version that kvmirror left */
	DAMAGE_KEY_REWRITTEN, /* the same value with another version */
	DAMAGE_KEY_CHANGED,   /* another value */
	DAMAGE_KEY_MISSING,
	DAMAGE_KEY_OLDER /* an earlier version, which no client can write */
};

struct damage_key {
	enum damage_finding finding;
	/* Orders the writes: a later one has a greater number. Keys of one
	 * transaction have the same. */
	uint64_t written;
};

struct damage_sample {
	const struct damage_key *keys; /* in any order */
	size_t n;
	uint64_t
	    checked_to; /* writes up to here preceded the last good check */
	/* Keys that writes have found missing or changed since then. A key that
	 * was lost again, and so counts in `keys`, is left out. */
	size_t met_missing;
	size_t met_changed;
	/* The evenly spaced keys, and how many of them are missing. */
	size_t spaced;
	size_t spaced_missing;
};

enum damage_verdict {
	DAMAGE_NONE,
	DAMAGE_POSSIBLE, /* other clients may have done the same */
	DAMAGE_EMPTIED,
	DAMAGE_WENT_BACK
};

enum damage_verdict damage_judge(const struct damage_sample *s);

#endif /* KV_DAMAGE_H */

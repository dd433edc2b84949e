/* contested.h: keys that another client rewrites at the target faster than the
 * route can read and replace them. Their guarded writes would fail for as long
 * as that lasts, and hold up all other keys.
 *
 *   the guard fails a few times (apply_write.c) --> quarantine, and this set
 *      --> later puts of the source wait too (by_row.c)
 *      --> the key is read and decided again (upkeep/retry/contest.h)
 *
 * In a pair, the other route sees each of that client's writes, but does not
 * hand the key over while it is in this set. Instead, it is handed the key when
 * the contest ends.
 *
 * The set mirrors the quarantine's entries with STATE_CAUSE_CONTESTED. */
#ifndef KV_CONTESTED_H
#define KV_CONTESTED_H

#include "state/commit.h"
#include "store/base/slice_map.h"
#include "store/store.h"

#define CONTESTED_REASON                                                    \
	"another client keeps changing this key at the target, so guarded " \
	"writes fail; stop that client, or exclude the key"

/* What upkeep/retry/contest.c knows of a key. */
struct contested_key {
	uint64_t looks;		   /* at the target */
	struct store_version seen; /* at the last one; zero if it was absent */
	bool is_due;		   /* it is to be written again */
};

/* A zero-filled set is empty. */
struct contested {
	struct slice_map keys; /* struct contested_key, by the source's name */
};

bool contested_has(const struct contested *set, struct slice source_key);

/* Reads the entries of the contested keys. `counts` must be the route's. */
int contested_load(struct state *st, int64_t route,
		   const struct state_list_counts *counts, struct arena *arena,
		   struct state_quarantined **entries, size_t *n,
		   struct kv_err *err) KV_MUSTCHECK;
/* The same if only their number is needed. */
int contested_count(struct state *st, int64_t route,
		    const struct state_list_counts *counts, size_t *n,
		    struct kv_err *err) KV_MUSTCHECK;
/* Replaces the set with such entries. */
void contested_reset(struct contested *set,
		     const struct state_quarantined *entries, size_t n);
/* Follows the changes that a commit has made to the quarantine. */
void contested_note_saved(struct contested *set, const struct state_commit *c);
void contested_clear(struct contested *set);

/* How many keys wait for room, at the target or for saved values? Contested
 * keys share their class. */
static inline uint64_t lists_lack_room(const struct state_list_counts *counts,
				       uint64_t n_contested)
{
	uint64_t n = counts->classes[STATE_CLASS_OTHER];

	return n - KV_MIN(n_contested, n);
}

#endif /* KV_CONTESTED_H */

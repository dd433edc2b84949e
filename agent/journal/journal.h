/* journal.h: keeps a copy of a route's state in its target, so that another
 * agent can take over. README.md in this folder describes the records.
 *
 * The copy may be behind the state file, which is safe: each write of
 * the route carries a note of what it does, and the next leader replays the
 * notes that the copy does not cover.
 *
 * The functions that take a journal accept NULL, for a route without `ha`.
 */
#ifndef KV_JOURNAL_H
#define KV_JOURNAL_H

#include "state/ledger/ledger.h"
#include "store/store.h"

/* The longest time for which a working leader leaves a written change, or a
 * position that has moved, without a segment. An old segment therefore does not
 * mean that the leader is behind: see "When a segment is written" in README.md.
 */
#define JOURNAL_SEGMENT_LATEST_MS ((uint64_t)60 * 60 * 1000)

/* Where a route's journal is, and the state file that caches it. */
struct journal_place {
	struct sched *sched;
	struct worker *worker; /* the state's */
	struct state *state;
	const char *route;   /* its name */
	struct store *store; /* the target's server, opened with marks_uri() */
	const char *dir;     /* in `store`; see journal_dir() */
};

/* The directory of a route's lock and journal, for kv_free(). `meta` is the
 * route's meta_prefix. */
char *journal_dir(const char *meta, const char *route,
		  const struct store *target) KV_MUSTCHECK;

struct journal;

/* Does the state come from the journal? Then no earlier write can still land:
 * all were fenced. */
bool journal_was_loaded(const struct journal *j);

/* Has this leader copied the route's state at least once? It cannot before the
 * state has a row for the route, which a new route gets in its first LOAD. */
bool journal_has_state(const struct journal *j);

/* Has this leader lost the lead? */
bool journal_is_lost(const struct journal *j);

/* Why the last attempt to write the journal has failed; NULL: it has not. */
const struct kv_err *journal_error(const struct journal *j);

/* The state may have changed: copies it when that is worth a segment. */
void journal_touch(struct journal *j);
/* The state file has the checkpoint `index`. A new leader can resume only from
 * one that is at most `resume_max` behind the source; 0: from any. */
void journal_note_position(struct journal *j, uint64_t index,
			   uint64_t resume_max);
/* Copies the state now. The journal is behind until that is done. */
void journal_sync(struct journal *j);

struct journal_wait {
	struct list link; /* private; zeroed or unlinked before the first use */
	struct sched_task *task;
};

/* Is a journal_sync() unfinished, or the lead lost? Nothing may be written to
 * the target then, and `task` is posted when the journal has caught up. */
bool journal_is_behind(struct journal *j, struct journal_wait *w,
		       struct sched_task *task);
void journal_leave(struct journal_wait *w);

/* The most bytes that an operation adds to the note, beside its key. */
#define JOURNAL_NOTE_OP 40
/* ... and that a note needs in addition to those of its operations. */
#define JOURNAL_NOTE_FIXED 512

/* Adds the note to a write that is about to be sent. `note` is from
 * state_note(). The write's bytes are in the arena. */
void journal_note(struct journal *j, struct slice note, struct arena *arena,
		  struct store_write *w);

#endif /* KV_JOURNAL_H */

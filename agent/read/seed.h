/* seed.h: one pass over both stores. It makes the first copy and every later
 * reconcile.
 *
 * The merge walks through source, target and ledger in key order, and
 * reconcile() decides each key. A key that needs work goes one of four ways:
 *
 *   it must be written        --> batch `writes` --.
 *   only the state changes    --> batch `rows`   --+--> applies (apply.h)
 *   it must be read again     --> batch `reads`  --'
 *   it is to be deleted       --> backlog
 *
 * Only differences are written. Deletes are only collected: nobody reported
 * them, the keys are merely missing at the source. When the pass has ended, its
 * owner decides whether so many may be deleted (agent/rules/fuse.h), and then
 * empties the backlog. Keys that the source has created again wait there, too.
 *
 * A dry run makes the same decisions and reports them through `decision`; it
 * writes nothing.
 *
 *   seed_init --> seed_start --> end() or seed_abort --> seed_clear
 *                     ^-------------------'
 */
#ifndef KV_SEED_H
#define KV_SEED_H

#include "agent/read/filter_log.h"
#include "agent/read/follow/backlog.h"
#include "agent/read/forecast.h"
#include "agent/read/made_persistent.h"
#include "agent/read/merge/gone_directories.h"
#include "agent/read/merge/merge.h"
#include "agent/read/pace.h"
#include "agent/read/prefix/emptiness.h"
#include "agent/write/apply/apply.h"

#define SEED_UNOWNED_MAX 120

#define SEED_WINDOW_MAX 64

/* Dry run: what would be done about one key. Valid during the call. */
struct seed_decision {
	const struct merge_item *item;
	const struct reconcile_in *in;
	const struct reconcile_out *out;
};

enum seed_state {
	SEED_IDLE,
	SEED_RUNNING, /* from seed_start until `end` or seed_abort */
	SEED_ABORTING /* from seed_abort until `aborted` */
};

/* Does the merge bring more keys? After the pass this stays as it was.
 *
 *   PAUSED <--> READING <--> FAILED
 *                `--> OVER
 *
 * A conflict that stops the pass also leads from PAUSED and FAILED to OVER. */
enum seed_merge_state {
	SEED_MERGE_READING,
	SEED_MERGE_PAUSED, /* it waits until there is room */
	SEED_MERGE_FAILED, /* an error stopped it; see seed_retry */
	SEED_MERGE_OVER	   /* after its last key, or a conflict under `stop` */
};

struct seed {
	struct route_env *env;
	struct merge *merge;

	/* Batches of different keys, written at the same time in any order. */
	struct apply *window[SEED_WINDOW_MAX];
	uint32_t n_window; /* they are allocated when they are needed */
	uint32_t max_window;
	struct batch *writes;	/* being filled: keys to write */
	struct batch *rows;	/* being filled: rows to save, no writes */
	struct batch *reads;	/* being filled: keys to read again by name */
	struct list sealed;	/* full batches that wait for the window */
	struct backlog_put put; /* deletes on their way into the backlog */

	/* Keys that were lent before the merge reached them: see "lending"
	 * below. */
	struct key_table lent;

	bool dry;
	/* Dry run, set by the owner: intents that a killed agent left open,
	 * sorted by key. */
	const struct state_intent *intents;
	size_t n_intents;

	enum seed_state state;
	enum seed_merge_state merge_state;
	/* merge_close has not answered yet. An abort closes the merge in any of
	 * its states. */
	bool merge_closing;
	bool put_down; /* the backlog failed; see seed_retry */
	/* Set by `decision`: the owner takes no further
	 * key until it calls seed_go_on. */
	bool waits_for_owner;
	/* A conflict under the policy `stop` ended the pass early. In a dry run
	 * the pass goes on, and only the reason is set; but `decision` may set
	 * this. */
	bool stopped;
	char stop_reason[KV_ERR_TEXT_MAX];
	struct sched_task task;

	/* About the source's scan: see the functions below. */
	uint64_t source_low;
	bool source_is_one; /* all pages were read at the same index */
	uint64_t source_end;
	uint64_t source_count;
	struct merge_progress progress;
	struct pace pace; /* in thousandths of keys, see seed_progress() */

	/* Counters of this pass, in keys. */
	uint64_t scanned;
	bool has_released; /* a key that the filters now leave out */
	uint64_t
	    at_target; /* of these, keys of the route that the target has */
	/* The first keys that only the target has, and that are not mirrored or
	 * were deleted under `delete: never`:
	 * "/a, /b". */
	char unowned[SEED_UNOWNED_MAX];
	uint64_t extra; /* all such keys that neither store has on a lease */
	/* The source's keys without directories, and those among them that the
	 * target had before the route. */
	uint64_t names, met;
	uint64_t bare;	  /* keys that are read again; see bare.h */
	uint64_t deletes; /* mirrored, missing at the source */
	uint64_t lost;	  /* of these, neither leased nor held already */
	struct gone_directories directories; /* among `deletes` */
	/* Copies from before a restore, below keys that the source hides */
	uint64_t hidden_copies;
	uint64_t foreign_deletes; /* not mirrored; `delete: all` takes them */
	bool has_numbered_key;	  /* at the source: see store_name_number() */
	struct made_persistent made_persistent;
	uint64_t skipped; /* keys that `leases: skip` has left out */
	struct emptiness emptiness;
	bool has_new_filters;	   /* the owner sets it: see merge_params */
	struct filter_log filters; /* of a real run */
	struct forecast *forecast; /* of a dry run, else NULL */
	struct dropped dropped;	   /* goes on counting after the scan */

	/* The pass is over and saved. Only the deletes are left, in the
	 * backlog. See `stopped`. */
	void (*end)(struct seed *s);
	/* A batch was saved. */
	void (*moved)(struct seed *s);
	/* A store or the state failed. Call seed_retry later. */
	void (*trouble)(struct seed *s, const struct kv_err *err);
	/* seed_abort has finished. */
	void (*aborted)(struct seed *s);
	/* Dry run: called for each key about which something would be done.
	 * Set s->waits_for_owner to pause after this key. */
	void (*decision)(struct seed *s, const struct seed_decision *d);
	/* Is a key that seed_lend() has allowed being written at the moment? */
	bool (*is_borrowed)(struct seed *s, struct slice key);
	void *ctx;
};

/* Makes an idle seed that writes up to `window` batches at a time. The caller
 * then sets all callbacks. */
void seed_init(struct seed *s, struct route_env *env, uint32_t window,
	       void *ctx);
/* Frees what an idle seed holds. */
void seed_clear(struct seed *s);
/* Frees the window of an idle seed. Do not call it from one of its callbacks.
 */
void seed_trim(struct seed *s);
/* True before seed_start, and again when `end` or `aborted` is called. */
bool seed_is_idle(const struct seed *s);
/* Starts a pass; it must be idle. */
void seed_start(struct seed *s, bool dry);
/* Repeats what failed before `trouble` was called. */
void seed_retry(struct seed *s);
/* Continues a pass that has paused, either for `waits_for_owner`, or because a
 * rejoin had too many old values waiting to be saved (rescue_is_full). */
void seed_go_on(struct seed *s);
/* Gives up a running pass. `aborted` is called later. */
void seed_abort(struct seed *s);

/* ---- lending
 *
 * A pass can take long, and changes that arrive meanwhile should not wait for
 * its end. So the owner may borrow a key from the pass, and write its change
 * from the backlog. The two never work on one key at once (seed_lend.c). */

/* May the owner write this key of the target now? If so, the pass leaves it
 * alone while `is_borrowed` says so. Call seed_given_back() after the write. */
bool seed_lend(struct seed *s, struct slice key);
void seed_given_back(struct seed *s);
/* Was the key lent before the merge came to it? */
bool seed_has_lent(const struct seed *s, struct slice key);
/* Shows where the owner can stop asking: seed_lend() refuses all keys after
 * this one, because too many are lent. Valid until the next event. */
struct slice seed_lends_below(const struct seed *s);
/* Sends batches that are not full, so that their keys can be lent. */
void seed_flush(struct seed *s);

/* ---- results; the first four are valid once the pass has ended */

/* The scan has seen all changes of the source up to this index. Later ones may
 * be missing. */
uint64_t seed_source_low(const struct seed *s);
/* The source's index when the scan was over. */
uint64_t seed_source_end(const struct seed *s);
/* Were all pages of the source read at the same index, like a snapshot? */
bool seed_source_is_one(const struct seed *s);
/* Keys of the source that the filter let through. */
uint64_t seed_source_count(const struct seed *s);

/* How far the pass is. After its end this stays as it was, with a pace of 0. */
void seed_progress(const struct seed *s, struct merge_progress *out);

#endif /* KV_SEED_H */

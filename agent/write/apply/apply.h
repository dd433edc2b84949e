/* apply.h: an apply brings one batch to the target and saves the results. Each
 * key of the batch goes through the steps at its own pace. The usual path is:
 *
 *   start --> LOOKUP --> WRITE --> (written) --> SAVE --> (saved)
 *
 *   LOOKUP   read its row of the ledger, and save an intent: what is about to
 *            be written, so that a start after a crash knows it
 *   WRITE    write it with a guard: the target refuses if somebody else has
 *            changed the key
 *   SAVE     the whole batch in one transaction: ledger, checkpoint, end of the
 *            intents, and the lists (conflicts, quarantine and so on)
 *
 * If the row is not enough, the guard fails, or the answer is lost:
 *
 *   LOOKUP, CONFIRM or WRITE --> READ -+-> WRITE
 *                                      +-> SAVE     (nothing to write)
 *                                      `-> WAIT --> READ
 *
 *   READ     read both stores, and let reconcile() decide
 *   WAIT     a write without an answer may still land: wait until it cannot
 *
 * A transaction of the source must stay whole, so the batch's write waits for
 * the keys that are read. If a reported change is in no doubt, READ asks only
 * the target, because the source may have a later transaction's value by now.
 *
 * Five more steps come before WRITE, and only when they are needed:
 *
 *   CONFIRM  a listing of the source lacks the key: read it there by name
 *   ENDS     source and target may be one tree: read both to tell them apart
 *   FETCH    a copy is about to be deleted: read its value
 *   RESCUE   save that value, or one that is not superseded
 *   MARKS    the primary marks were read too long ago, or somebody else has
 *            changed the key: check that the route has not been switched
 *
 * A key that has to WAIT does not hold up its batch: the park, another apply of
 * the route, takes the key over, and the rest of the batch is saved.
 *
 * A failed guard takes out its own key only; the others go on. If it keeps
 * failing, the key is quarantined (agent/context/keys/contested.h). When a
 * store or the state fails in a way that may pass, the apply keeps what it has
 * done, calls `trouble` and stops until apply_retry().
 */
#ifndef KV_APPLY_H
#define KV_APPLY_H

#include "agent/context/dropped.h"
#include "agent/context/named.h"
#include "agent/write/apply/admission.h"
#include "agent/write/apply/batch.h"
#include "agent/write/ends/ends_look.h"
#include "agent/write/replaced/replaced.h"

struct apply;

/* Callbacks to the owner, on the loop thread. */
struct apply_events {
	/* Every key of the batch is done, or a conflict has stopped it; SAVE
	 * begins. The owner may start the next batch in another apply. */
	void (*written)(struct apply *a);
	/* The results are in the state. The batch is freed and the apply is
	 * idle. a->stopped: a conflict under `conflict: stop` ended it, and
	 * a->stop_reason says which. */
	void (*saved)(struct apply *a);
	/* A step failed. Call apply_retry() or apply_abort(). */
	void (*trouble)(struct apply *a, const struct kv_err *err);
	/* apply_abort() is done. The batch is freed and the apply is idle;
	 * intents of unfinished writes stay open in the state. */
	void (*aborted)(struct apply *a);
	/* The apply has begun to wait for a time, see apply_only_waits(). May
	 * be NULL. */
	void (*only_waits)(struct apply *a);
	/* Only in a window (apply_has_window): a write was sent or answered, or
	 * needs none. The next batch may be able to follow. */
	void (*advanced)(struct apply *a);
};

/* The job or request that an apply has under way. There is one at a time, and
 * no step starts until it has ended. */
enum apply_request {
	REQUEST_NONE,
	REQUEST_LOOKUP,	   /* the job of LOOKUP */
	REQUEST_CONFIRM,   /* the read of CONFIRM, at the source */
	REQUEST_ENDS,	   /* a look at both ends, or the wait after it */
	REQUEST_MARKS,	   /* a check of the primary marks */
	REQUEST_FETCH,	   /* the read of FETCH, at the target */
	REQUEST_RESCUE,	   /* values are saved before they are replaced */
	REQUEST_CONFLICTS, /* a save of conflicts, before their write */
	REQUEST_BUDGET,	   /* a write waits for its share of the limits */
	REQUEST_WRITE,	   /* a write is sent and not answered yet */
	REQUEST_READ,	   /* the reads of READ, at both stores */
	REQUEST_SAVE	   /* the job of SAVE, or the last save of an abort */
};

/* How the batch relates to the route's other batches. The owner sets it. */
enum apply_role {
	ROLE_PLAIN,
	/* Many batches of a scan are under way: what this one has to save may
	 * wait for the others (worker_submit_patient). */
	ROLE_PATIENT,
	/* It settles keys that already have open writes (RECOVER, the park), so
	 * it does not wait until those are settled. */
	ROLE_SETTLES,
	/* The next batch's write may be sent before this one's is answered.
	 * The batches that overlap in this way form a window. */
	ROLE_OPENS_WINDOW,
	/* The same, and it has no key in common with those before it. It is
	 * looked up and written without waiting for them (apply_turn.c). For
	 * all other steps it waits until it is the first. */
	ROLE_BESIDE
};

enum apply_progress {
	APPLY_WORKING,
	APPLY_WRITTEN, /* nothing but SAVE is left */
	APPLY_SAVING   /* also while a failed save waits for its retry */
};

/* What the batch waits for from other applies of the route. */
enum apply_wait {
	AWAITS_NOTHING,
	/* The save of `before`, or of the park or its siblings. This may stay
	 * set while later steps run, until a LOOKUP or SAVE begins. */
	AWAITS_SAVE,
	AWAITS_TURN /* its write cannot follow those before it yet */
};

enum apply_halt {
	HALT_NONE,
	HALT_TROUBLE,  /* a step failed: it waits for apply_retry() */
	HALT_ABORTING, /* apply_abort() was called */
	HALT_ABORTED   /* ... and the last save was begun, or there is none */
};

struct apply_save;

/* See apply_ends.c. */
struct apply_ends {
	struct ends_look look;
	/* The first write of the batch at the last look, and at how many looks
	 * before that it was the same. */
	struct kv_hash key;
	uint64_t put_index; /* 0: a delete */
	struct store_version expect;
	unsigned repeats;
	/* The next write is a trial: if it shows up at the source, both ends
	 * are one tree. */
	bool is_trial;
};

/* assert_state() in apply.c states which members depend on each other. */
struct apply {
	struct route_env *env;
	const struct apply_events *events;
	void *ctx;	     /* the owner's */
	struct batch *batch; /* NULL: idle */
	/* NULL, or set by the owner: it gets what is read of the source. */
	struct dropped *dropped;

	/* ---- other applies of the route, set by the owner */
	/* The apply of the batch before this one, or NULL. Its rows must be
	 * saved before this one saves any. Except with ROLE_BESIDE, they must
	 * also be saved before this one looks any up. */
	struct apply *before;
	enum apply_role role;
	/* The apply that takes over keys which have to wait, so that the others
	 * go on. NULL: all wait here. The park's own `park` is itself. */
	struct apply *park;
	/* Only in the park: the applies that fill it, which are the first two
	 * lanes (follow.h) and the apply of the stage RECOVER. Its save waits
	 * while one of them saves, or has parked keys and is not saved yet. */
	const struct apply *siblings[3];

	/* ---- what the batch is doing */
	enum apply_request request;
	enum apply_progress progress;
	enum apply_wait awaits;
	enum apply_halt halt;
	bool parked;  /* the park has taken over keys, and all intents */
	bool stopped; /* by a conflict under `conflict: stop` */
	char stop_reason[KV_ERR_TEXT_MAX];
	struct sched_timer timer;
	struct sched_task task; /* post it to run apply_step() */
	struct kv_err job_err;	/* of the last job on the worker */
	struct arena scratch;	/* for one step */

	/* ---- other routes */
	struct admission admission;
	/* The reverse route's pos.checked_to when the batch was admitted. */
	uint64_t reverse_checked_to;

	/* ---- LOOKUP */
	struct worker_job lookup_job;
	struct slice *lookup_keys;
	struct state_row *lookup_rows;
	size_t n_lookup;
	struct state_intent *intents; /* to be saved */
	size_t n_intents;
	uint64_t lookup_wall_ms;
	int64_t intent_id; /* under which they were saved */
	/* If `counts` is set, the job also counts the ledger's keys into
	 * n_keys. The limit on deletes (max_delete) needs that number. */
	bool counts;
	uint64_t n_keys;
	/* At a shared target, all routes' rows and open intents for each
	 * of lookup_keys; else NULL. */
	struct state_stakes *stakes;
	struct state_others others;

	/* ---- RESCUE; its pairs are those of `op_items` */
	struct replaced_request rescue;

	/* ---- WRITE */
	struct lease_wait lease_wait;
	struct budget_turn turn;
	struct budget *budget; /* for which `turn` waits */
	size_t bytes;	       /* of the write */
	struct store_write write;
	bool note_is_conclusive; /* of that write, see note.h */
	struct store_op *ops;
	size_t *op_items; /* ops[i] is for items[op_items[i]] */
	uint32_t limit; /* operations in a write; halved when the target finds a
			   write too large */
	unsigned n_writes;     /* that were sent for the batch */
	uint64_t lease_doubts; /* route_leases.doubts when it began */
	/* Of those, the ones in which a further key lost a race after its READ.
	 */
	unsigned n_raced;
	bool writes_all;      /* the write has every key that is not done */
	uint64_t target_was;  /* the target's greatest index before the write */
	uint64_t answered_ms; /* when the answer to the last write came */
	uint64_t sent_ms;     /* when the last write was sent */

	/* ---- READ: [0] is the source, [1] the target. CONFIRM uses [0],
	 * and FETCH [1]. */
	struct named read[2];
	unsigned reads_pending;
	uint64_t read_ms; /* when the reads started */

	struct apply_ends ends;
	struct marks_check marks;
	bool has_checked_marks;		  /* just now, for the next step */
	struct journal_wait journal_wait; /* before WRITE */

	/* ---- SAVE */
	struct worker_job save_job;
	struct apply_save *save;
};

static inline bool apply_is_aborting(const struct apply *a)
{
	return a->halt == HALT_ABORTING || a->halt == HALT_ABORTED;
}

/* May the next batch be written beside this one? */
static inline bool apply_has_window(const struct apply *a)
{
	return a->role == ROLE_OPENS_WINDOW || a->role == ROLE_BESIDE;
}

/* Makes an idle apply. `events` must last as long as the apply. */
void apply_init(struct apply *a, struct route_env *env,
		const struct apply_events *events, void *ctx);
/* Frees what an idle apply holds. */
void apply_clear(struct apply *a);

bool apply_is_idle(const struct apply *a);

/* Starts an idle apply with a batch, which it owns from here on. Ends with
 * `saved` or, after apply_abort(), with `aborted`. */
void apply_start(struct apply *a, struct batch *b);

/* Tries the step again that failed. Does nothing unless the apply stopped with
 * `trouble`. */
void apply_retry(struct apply *a);

/* Call this when another apply has saved or advanced: goes on if it waited for
 * that. */
void apply_wake(struct apply *a);

/* May a batch of this size start behind those of `last` and of the applies
 * before it? `deletes`: it has a delete. */
bool apply_may_start_behind(struct apply *last, size_t n_ops, size_t bytes,
			    bool deletes);

/* Does the apply only wait for a time? Then keys may be added to its batch, and
 * taken out. */
bool apply_only_waits(const struct apply *a);
/* Does its whole batch wait for an earlier write, and so the later batches? */
bool apply_is_held(const struct apply *a);

/* Call this before batch `b` starts. Where the park still works on one of its
 * keys, the key is either taken back into `b`, which has the newer change, or
 * left to the park. False: the batch cannot start yet, because the park is busy
 * with one of the keys. */
bool apply_unpark(struct apply *park, struct batch *b) KV_MUSTCHECK;

/* Gives the batch up. Cancels what is under way (a write only after a second,
 * as its answer is worth having), saves what is known of the keys by then, and
 * calls `aborted` on a later turn. */
void apply_abort(struct apply *a);

#endif /* KV_APPLY_H */

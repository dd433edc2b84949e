/* follow.h: follows the source's changes and brings them to the target in
 * order.
 *
 *   watch --> pull --> DRAIN: backlog, a table in the state
 *                 `--> LIVE:  filter, map --> open batch --> sealed batches
 *                                                                |
 *                                               target <-- lane <'
 *
 * LIVE is the usual mode. DRAIN is the mode while a reconcile scans both
 * stores: it drains the watch into the backlog, from which backlog.h writes the
 * changes. A pull is one call of store_watch_next().
 *
 * A lane is a struct apply (apply.h), which writes one batch at a time. The
 * target shows the changes in the source's order. A near target gets one write
 * at a time: while the results of one batch are saved, the next one is looked
 * up in the ledger. A distant target gets larger batches, and several of them
 * may be on their way (follow_window.c). A transaction of the source stays in
 * one batch if it fits.
 *
 * All calls and callbacks happen on the loop thread.
 */
#ifndef KV_FOLLOW_H
#define KV_FOLLOW_H

#include "agent/read/filter_log.h"
#include "agent/read/follow/backlog.h"
#include "agent/read/follow/permits.h"
#include "agent/read/follow/received.h"
#include "agent/write/apply/apply.h"

/* The most batches that are under way. */
#define FOLLOW_LANES 32

enum follow_mode { FOLLOW_OFF, FOLLOW_DRAIN, FOLLOW_LIVE };

struct follow {
	struct route_env *env;
	enum follow_mode mode;
	struct dropped *dropped; /* set by the owner: it gets all changes */

	/* The watch, and the pull that is under way. */
	struct store_watch *watch; /* NULL: closed */
	struct store_next next;
	bool is_opening; /* its first answer has yet to come */
	bool pulling;	 /* `next` is outstanding */
	bool paused;	 /* see follow_pause */
	bool no_pulls;	 /* see follow_stop_pulls */
	uint64_t want;	 /* see follow_want */

	/* How far it has come, as indexes of the source. */
	uint64_t position; /* everything up to here was pulled */
	/* The source's index when the watch was opened. What it reports up to
	 * there has happened during a gap. */
	uint64_t opened_at;
	uint64_t moved_to;   /* everything up to here is in a batch or done */
	uint64_t settled_at; /* the newest index at which store_batch.settled
				was set */
	struct received received; /* the last changes that were pulled */

	/* What was pulled last, until all of it is in a batch or in the
	 * backlog. */
	struct store_batch *pulled;
	uint64_t pulled_ms; /* when it came in */
	bool more;	    /* a transaction or a re-list is not complete: the
			       rest comes with the next pull */
	/* See stranded_may_begin(). The owner clears it. */
	bool has_stranded;
	struct backlog_put put; /* on its way into the backlog */
	bool put_failed;	/* follow_retry sends it again */

	/* Batches, from the one being filled to the one being written. */
	struct batch *open;
	uint64_t added_index; /* of the change that it got last */
	bool in_transaction;  /* the open batch ends within a transaction */
	bool transaction_is_split; /* that transaction is spread over several
				      batches */
	struct list sealed;
	size_t n_sealed;
	/* The first n_busy lanes have a batch, the oldest one first. Two lanes
	 * always exist; more are allocated when they are needed. */
	struct apply *lane[FOLLOW_LANES];
	size_t n_lanes;
	size_t n_busy;
	struct apply park; /* keys that must wait, so that the others need
			      not */
	/* For follow_window.c. */
	uint64_t trip_ms;    /* how long a quick write takes; 0: not known */
	uint64_t started_ms; /* when the last batch started */
	uint64_t gap_ms;     /* how long the next one waits unless it is full */
	bool window_is_shut; /* no batch can start until another one is saved */
	struct sched_timer gap_timer;

	/* For follow_permit.c. permit.all is NULL if there is no budget. */
	struct permit permit;
	bool has_used_permit; /* a portion was read with it */

	bool aborting;
	struct sched_task task;

	/* The watch is established: no change after `position` will be missed.
	 */
	void (*ready)(struct follow *f, const struct store_origin *origin);
	/* See store_watch_params. `asked` may be NULL. */
	void (*asked)(struct follow *f, uint64_t index, uint64_t asked_ms);
	void (*confirmed)(struct follow *f);
	/* May be NULL. The source has reported a change that the route mirrors.
	 */
	void (*heard)(struct follow *f, struct slice key);
	/* Something was pulled, applied or saved. */
	void (*moved)(struct follow *f);
	/* The watch ended with an error and is closed. Batches go on. Open it
	 * again with follow_open. */
	void (*lost)(struct follow *f, const struct kv_err *err);
	/* The same after follow_renew, without an error. */
	void (*closed)(struct follow *f);
	/* The target or the state failed. Call follow_retry later. */
	void (*trouble)(struct follow *f, const struct kv_err *err);
	/* A conflict under the policy `stop`: the route must stop. */
	void (*conflict)(struct follow *f, const char *reason);
	/* Other routes wait for memory that this one has held for long. */
	void (*delays_others)(struct follow *f);
	/* follow_abort has finished. */
	void (*aborted)(struct follow *f);
	void *ctx;
};

/* Makes an idle follow in mode OFF. The caller then sets all callbacks. */
void follow_init(struct follow *f, struct route_env *env, void *ctx);
/* Makes it keep to a budget that it shares with other routes. */
void follow_share_memory(struct follow *f, struct permits *permits);
/* Frees its memory. The watch must be closed and no batch under way: call
 * follow_abort first. */
void follow_clear(struct follow *f);

/* Opens a watch for the changes after index `after` (0: from the present on).
 * `ready` is called when it is established. Batches of an earlier watch go on.
 * `known`, which may be NULL, gives the watch the keys of the ledger (see
 * store_known). */
void follow_open(struct follow *f, enum follow_mode mode, uint64_t after,
		 struct store_known *known);
bool follow_is_open(const struct follow *f);
/* Closes the watch, if one is open. `lost` is not called; batches go on. */
void follow_close(struct follow *f);

/* LIVE: closes the watch so that the owner opens another one: see `closed`. */
void follow_renew(struct follow *f);

/* Asks the watch to answer as soon as everything up to `index` was handed out,
 * even if nothing changed. Without this, a quiet source may not answer for a
 * long time. `moved` is called when `position` gets there. The request ends
 * with follow_abort. */
void follow_want(struct follow *f, uint64_t index);
/* Stops pulling because the route leaves its stage: a scan is over, or the
 * route pauses or closes. The rest of a transaction that is partly in a batch
 * is still pulled, and batches go on to the target. follow_go_live or
 * follow_open ends the pause. */
void follow_pause(struct follow *f);
/* Stops pulling for a moment, so that held deletes can be counted (see
 * follow_is_idle_but_for_parked). Unlike follow_pause, it also lets a re-list
 * finish. A call with false ends this stop, but not a pause. */
void follow_stop_pulls(struct follow *f, bool stop);
/* Lets the part of a transaction that is here go to the target without the
 * rest. Call it when the watch was lost: the next watch reports the whole
 * transaction again. */
void follow_flush(struct follow *f);
/* Changes from DRAIN to LIVE and ends a pause. The backlog must be empty. */
void follow_go_live(struct follow *f);

/* Three ways to ask whether all that was pulled is saved. They differ in the
 * parked keys, which wait for a write of unknown outcome (see `park`). */

/* All is saved, and no key is parked. */
bool follow_is_idle(const struct follow *f);
/* What is left is just waiting for its time: parked keys, or a held batch. */
bool follow_only_waits(const struct follow *f);
/* All but parked keys are saved, whether or not there are any. In addition, no
 * transaction or re-list is incomplete. */
bool follow_is_idle_but_for_parked(const struct follow *f);

/* Does a lane work on the batch with this ID from reread_hand_over()? */
bool follow_carries(const struct follow *f, uint64_t reread_id);

/* Repeats what failed before `trouble` was called. */
void follow_retry(struct follow *f);
/* Closes the watch and gives up all batches. Open intents stay in the state.
 * `aborted` is called later, exactly once; the mode is OFF then. */
void follow_abort(struct follow *f);

/* When the oldest change that is not applied came in, in milliseconds of
 * sched_now(). 0: there is none. */
uint64_t follow_oldest_ms(const struct follow *f);
/* LIVE: the source's index up to which everything is at the target. A silent
 * watch counts when the store has confirmed it. */
uint64_t follow_reached(const struct follow *f);

#endif /* KV_FOLLOW_H */

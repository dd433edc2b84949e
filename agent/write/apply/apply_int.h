/* apply_int.h: functions that the apply_*.c files call in each other. Other
 * files use apply.h. Unless said otherwise, a function that starts a step
 * returns at once; the step ends with apply_step() or apply_trouble(). */
#ifndef KV_APPLY_INT_H
#define KV_APPLY_INT_H

#include "agent/write/apply/apply.h"
#include "agent/write/apply/decision_log.h"
#include "state/commit.h"
#include "store/base/job.h"

/* ---- apply.c */

/* Starts whatever the batch needs next. Does nothing while a request is under
 * way, so any callback may call it. */
void apply_step(struct apply *a);
/* Does the same on a later turn of the loop. */
void apply_step_later(struct apply *a);
/* Stops the apply and notifies its owner; an apply that is being aborted goes
 * on instead. */
void apply_trouble(struct apply *a, const struct kv_err *err);

/* Call this when a write was sent or answered, or when nothing is left to
 * write. In a window, it calls `advanced`: the next batch may be able
 * to follow. */
void apply_advanced(struct apply *a);

/* Frees the batch, and leaves the apply idle. */
void apply_end_batch(struct apply *a);

/* When the state's worker should start a lookup or a save of this batch. */
enum job_start apply_job_start(const struct apply *a);

/* Until when the item has to wait before it can be written or read; 0: it need
 * not wait. */
uint64_t apply_wait_until(const struct apply *a, const struct batch_item *it);

/* ---- apply_defer.c */

/* Moves the keys that have to wait to the park. False: the park is busy. */
bool apply_park(struct apply *a);

/* ---- apply_lookup.c: the step LOOKUP */

/* Does an item still need its row, or an intent in the state? */
bool apply_lookup_needed(const struct apply *a);
void apply_lookup_start(struct apply *a);

/* ---- apply_confirm.c: the step CONFIRM */

void apply_confirm_start(struct apply *a);

/* ---- apply_rescue.c: the steps RESCUE and FETCH */

/* Would a write destroy a value that has yet to be saved? */
bool apply_rescue_needed(const struct apply *a);
void apply_rescue_start(struct apply *a);
bool apply_fetch_needed(const struct apply *a);
void apply_fetch_start(struct apply *a);

/* ---- apply_write.c: the step WRITE */

/* Can the item be written at once? */
bool apply_is_ready(const struct apply *a, const struct batch_item *it);
void apply_write_start(struct apply *a);
/* The item's write is not carried out: quarantines its key. */
void apply_refuse(struct apply *a, struct batch_item *it,
		  enum state_cause cause, const char *reason);
/* Takes back a write that still waits for its share of the limits. */
void apply_write_withdraw(struct apply *a);

/* ---- apply_lease.c */

/* What the leased puts of one write cost: see store_caps.max_lease_checks. */
struct lease_load {
	uint64_t checks;
	uint64_t last_id;
	uint64_t run; /* earlier puts in a row with that lease */
};

/* Adds a leased put to the load. Is that still within the target's limit? */
bool apply_lease_has_room(const struct route_env *env,
			  const struct batch_item *it, struct lease_load *load);
/* The write is sent: counts the keys that it adds to leases. */
void apply_count_lease_keys(struct apply *a);
/* Has the write failed because a lease was lost, or may not be used? */
bool apply_needs_other_lease(struct apply *a);

/* ---- apply_session.c */

/* Does the target have the leases of all puts? If not, they are requested, and
 * the batch waits. */
bool apply_has_leases(struct apply *a);
/* Reserves room for the leased puts, and quarantines those that find none. */
void apply_session_reserve(struct apply *a);
/* Call this for each item that is done, when its batch is saved. */
void apply_session_record_use(struct route_env *env,
			      const struct batch_item *it);

/* ---- apply_turn.c */

/* Does the batch run beside earlier ones that are not saved yet? */
static inline bool apply_is_behind(const struct apply *a)
{
	return a->role == ROLE_BESIDE && a->before != NULL;
}
/* Puts a->write, which is filled, behind the writes of earlier batches. False:
 * it cannot be sent yet, and apply_wake() tries again. */
bool apply_take_turn(struct apply *a) KV_MUSTCHECK;

/* ---- apply_read.c: the step READ */

/* So many keys are read in one scan, if values are small. */
#define APPLY_READ_KEYS 128
/* So many scans of a store may be under way together. */
#define APPLY_READ_SCANS 8
/* Fewer keys are read if their values probably exceed this. */
#define APPLY_READ_BYTES ((size_t)4 * 1024 * 1024)

/* Indexes of apply.read. */
enum { APPLY_SOURCE, APPLY_TARGET };
void apply_read_start(struct apply *a);
void apply_cancel_reads(struct apply *a);
size_t apply_keys_in_scan(const struct route_env *env);
/* Notes the average size of the values just read, at the store that has the
 * larger ones. */
void apply_learn_size(struct apply *a);

/* ---- apply_decide.c */

/* Decides every key that READ has read. */
void apply_decide(struct apply *a);

/* ---- apply_save.c: the step SAVE */

void apply_save_start(struct apply *a);
/* For a batch that is given up: saves, once, the keys that are done. False:
 * nothing is saved. */
bool apply_save_known(struct apply *a);
/* A conflict that a write decides is saved in the conflict list before the
 * write is sent, as a crash after the write would else lose it. Is there one
 * that is not saved yet? */
bool apply_has_unsaved_conflicts(const struct apply *a);
void apply_save_conflicts(struct apply *a);

/* ---- apply_shared.c: other routes write the same tree */

/* Changes the item's next step if the stakes in its key call for that. `row` is
 * the ledger's. `is_change`: the item was decided by that row just now, and not
 * by a scan. */
void apply_shared_lookup(struct apply *a, struct batch_item *it,
			 const struct state_row *row,
			 struct state_stakes stakes, bool is_change);
/* Does the ledger of a later route account for what the target has, while ours
 * has no copy? */
bool apply_shared_is_later_routes(const struct batch_item *it,
				  const struct reconcile_in *in);
/* Sets in->share, and corrects it->row if the key is no longer ours. */
void apply_shared_read(struct batch_item *it, struct reconcile_in *in);
/* Call this when the verdict of that read is in the item. */
void apply_shared_decided(struct batch_item *it);
/* Adds to the commit which keys the batch takes or gives up. */
void apply_shared_save(const struct apply *a, struct arena *arena,
		       struct state_commit *c);
/* That commit is saved: notifies the other routes. */
void apply_shared_saved(const struct apply *a, const struct state_commit *c);

/* ---- apply_ends.c */

/* May the batch be written without the step ENDS? */
bool apply_ends_allow(const struct apply *a);
void apply_ends_start(struct apply *a);
void apply_ends_cancel(struct apply *a);
/* Call this before each write is sent. */
void apply_ends_note_write(struct apply *a);

/* The item's write was not done, and READ decides again. */
static inline void apply_read_instead(const struct apply *a,
				      struct batch_item *it, const char *reason)
{
	it->step = ITEM_READ;
	decision_log_item(a->env, it, reason);
	if (a->env->pair.active && it->tries.earlier != WRITES_OPEN) {
		/* The value that is there now is not ours, so the intents say
		 * nothing. */
		tries_forget_intents(it);
	}
}

#endif /* KV_APPLY_INT_H */

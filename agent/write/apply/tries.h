/* tries.h: what an item of a batch knows about the attempts to write its key:
 * their intents, and whether a write that got no answer was carried out, or
 * still may be. Only these functions write `struct tries`. What must outlive
 * the batch is kept in the env, see env_open_put_add().
 */
#ifndef KV_TRIES_H
#define KV_TRIES_H

#include "agent/context/env.h"
#include "agent/rules/reconcile.h"

struct batch;
struct batch_item;

/* What became of our earlier writes of the key? */
enum item_writes {
	WRITES_ANSWERED, /* each was answered */
	WRITES_UNKNOWN,	 /* an answer was lost: that write may have been done,
			    but can no longer land */
	WRITES_OPEN	 /* an answer was lost, and that write may still land */
};

/* Has the target shown what became of the writes without an answer? */
enum tries_check {
	TRIES_CHECKED, /* or there are none */
	TRIES_UNCHECKED,
	TRIES_CARRIED_OVER, /* it was not asked: see unchecked_carry_over() */
	TRIES_RECALLED /* no, and they are an earlier item's: see unchecked.h */
};

struct tries {
	enum item_writes earlier;
	enum tries_check check;
	/* Intents of this key that are open: what those writes were to do. */
	struct state_intent *intents;
	size_t n_intents;
	/* The batch id of the oldest intent in the state whose write surely was
	 * not carried out: it was refused, or never sent. The same holds for
	 * all later intents of the key. 0: there is none. */
	int64_t undone_from;
	/* How many puts, guarded by the key's absence, got no answer; see
	 * env_open_put_add(). */
	uint32_t open_puts;
	/* Some of these puts may be those of an earlier run. It is not checked
	 * yet whether they can still land. */
	bool recovered;
	bool recovered_unleased; /* one of that run's puts has no lease */
	/* Until when a put that is guarded by the key's absence may land, as
	 * known when READ began; 0: there is none. */
	uint64_t open_put_until_ms;

	unsigned lost_races; /* how often the guard has failed */

	/* ---- was our delete carried out? See batch_item_was_deleted(). */
	bool lost_delete; /* a delete that was sent got no answer */
	/* After a lost delete, the last READ found the key gone. */
	bool found_deleted;
	/* READ has counted the delete in the fuse's hour. If the delete is sent
	 * again, its answer does not count a second time. */
	bool counted_delete;
	/* READ has found a directory whose delete the fuse does not count. */
	bool is_exempt;
};

/* Reports the item's inferred delete to the fuse: see delete_count(). */
void tries_count_delete(struct route_env *env, const struct batch_item *it,
			bool ours);

/* ---- intents */

/* Is the write of the item different from those that its intents describe? */
bool tries_need_intent(const struct batch_item *it);
/* An intent of the item was saved under `id`; its write is not sent yet. */
void tries_note_saved(struct batch_item *it, int64_t id);
/* Adds an open intent to an item of `b`. */
void tries_add_intent(struct batch *b, struct batch_item *it,
		      const struct state_intent *intent);
/* Adds an intent that an earlier run left open. `settled`: its write is known
 * to be over. The item must have its row. */
void tries_recover(struct batch *b, struct batch_item *it,
		   const struct state_intent *intent, bool settled);
/* Keeps only the last of the recovered intents, for a later item. */
void tries_carry_over(struct batch_item *it);
/* Notes in the item's intents that no delete is on its way (unchecked.h). */
void tries_unguard_deletes(struct batch_item *it);
/* Adds the intents that an earlier item could not check. */
void tries_recall(struct batch *b, struct batch_item *it,
		  const struct state_intent *intents, size_t n, bool may_land);
/* The item's intents outlast it, although a read may have checked them. */
void tries_leave_unchecked(struct batch_item *it, enum tries_check check);
/* Does the ledger's row show that the intent's write is over? It does if the
 * row is of a later change, or if it says that this change was carried out. */
bool tries_intent_is_over(const struct state_intent *intent,
			  const struct state_row *row);
/* Forgets the intents for which the item's row shows that. */
void tries_forget_overtaken(struct batch_item *it);
/* The source may have another history: sets the indexes of the intents to 0. */
void tries_forget_indexes(struct batch_item *it);
/* Raises the lower ones to `index`. */
void tries_raise_indexes(struct batch_item *it, uint64_t index);
/* No write of ours was done: forgets all intents. */
void tries_forget_intents(struct batch_item *it);

/* ---- WRITE and WAIT */

/* The target has answered that the write is done. */
void tries_note_done(struct batch_item *it);
/* The guard has failed. True: the key is contested (context/keys/contested.h).
 */
bool tries_note_lost_race(const struct route_env *env, struct batch_item *it);
/* The answer was lost. `settled`: the write can no longer land. */
void tries_note_unanswered(struct batch_item *it, bool settled);
/* No earlier write of the key can land any more. */
void tries_close(struct batch_item *it);

/* ---- READ */

void tries_read_begins(struct route_env *env, struct batch_item *it);
void tries_note_read(struct batch_item *it,
		     const struct reconcile_side *target);
/* Call the first before the key is decided, and the second afterwards, with the
 * ledger's row. */
void tries_judge_puts(struct route_env *env, struct batch_item *it,
		      const struct reconcile_side *target);
void tries_judge_delete(struct route_env *env, struct batch_item *it,
			const struct state_row *row,
			const struct reconcile_side *target);
/* Until when can a write of ours without an answer still change what the target
 * has? 0: no write can. */
uint64_t tries_land_until(const struct route_env *env,
			  const struct batch_item *it,
			  const struct reconcile_side *target);
bool intents_have_delete(const struct state_intent *intents, size_t n);

/* ---- keys that move between batches */

/* An item of `b` continues the attempts of an item of another batch. */
void tries_take_over(struct batch *b, struct batch_item *it,
		     const struct tries *from);
/* Another item has taken the attempts over: this one reports nothing. */
void tries_drop(struct batch_item *it);

#endif /* KV_TRIES_H */

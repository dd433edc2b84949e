/* deletes.h: is a key gone at the source, so that it may be deleted at the
 * target? Every delete has one reason (enum delete_why), whether it comes from
 * the source's watch, from a scan or from another route.
 *
 *   the source's watch reported the delete ---------------------> delete it
 *   the source has the key leased, and `leases: skip` ----------> delete it
 *   a list of the source lacks the key --> read it there by name
 *        |-- it is there ---------------------------------------> keep it
 *        |-- the source does not let it be read ----------------> quarantine
 *        `-- it is absent --> few such keys --------------------> delete it
 *                         `-> too many --> wait for a person
 *
 * A delete that is concluded from a missing key is called inferred. A source
 * that was emptied, or a token that lost its rights, looks like many deletes at
 * once; therefore the fuse (`max_delete`) limits how many inferred deletes are
 * carried out within an hour. If a list of the source lacks more keys than the
 * fuse allows, all of these deletes wait, not only those above the limit. They
 * are kept in the state (state_held), and upkeep/held.c asks the fuse again for
 * all of them together. Everything else goes on meanwhile. What the fuse must
 * remember about them is in the checkpoint (struct state_hold).
 *
 * Whether the target's value may go is decided elsewhere: it depends on who
 * wrote it, and on the settings `delete` and `conflict`. A table in
 * by_row.c decides that if the ledger's row is enough, else reconcile().
 */
#ifndef KV_DELETES_H
#define KV_DELETES_H

#include "agent/context/env.h"

/* Why a key may be deleted at the target. From DELETE_ABSENT on the delete is
 * inferred. */
enum delete_why {
	DELETE_NOT,	 /* it may not: nothing says that the source lacks it */
	DELETE_REPORTED, /* the source's watch reported its delete */
	DELETE_SKIPPED,	 /* the source has it leased, and `leases: skip` */
	DELETE_GIVEN,	 /* the route that had it gave it up, and the source of
			    this one lacks it */
	DELETE_ABSENT,	 /* a list lacks it, and the fuse allowed the delete */
	/* The same, but only at the second count: see delete_judge_list(). */
	DELETE_RECOUNTED,
	DELETE_RELEASED, /* it has waited, and a person has released it */
	DELETE_DOUBTED,	 /* a list lacks it and too many others: it waits */
	DELETE_FOUND	 /* it was absent when it was read for another reason:
			    the fuse has not been asked yet */
};

/* The reason in words, for the log: "reported by the source". */
const char *delete_why_text(enum delete_why why);
enum state_deletion delete_why_kind(enum delete_why why);

/* Is the delete inferred? Then the source is read by name first, and the fuse
 * counts the delete. */
static inline bool delete_is_inferred(enum delete_why why)
{
	return why >= DELETE_ABSENT;
}

/* The reason of what the source's stream brought. `inferred`: a list lacks the
 * key. `skipped`: `leases: skip` leaves it out (filter_skips). */
enum delete_why delete_why_of(const struct route_env *env, bool is_delete,
			      bool inferred, bool skipped);

enum delete_verdict {
	DELETE_KEEP, /* keep the key; the watch may still report its delete */
	DELETE_HOLD, /* keep the key; its delete waits for a person */
	DELETE_GO    /* delete it */
};

/* The source lacks the key of this row, which may be NULL. Has it been hidden
 * ever since a restore, which has taken the row's index? Then the fuse becomes
 * as strict as it was right after that restore. */
bool delete_note_old_loss(struct route_env *env, const struct state_row *row);

/* Call this when the source was read by name and lacks the key. `ours`: the
 * ledger says that the target's key is ours. An inferred delete that may go
 * counts as pending until delete_count(). */
enum delete_verdict delete_judge(struct route_env *env, enum delete_why why,
				 const struct state_row *row, bool ours);

/* Call this once when an inferred delete was carried out: it counts for the
 * fuse for an hour. One that a person has released does not. */
void delete_count(struct route_env *env, enum delete_why why, bool ours);

/* A numeric `max_delete` ignores a directory that goes with its children. Up to
 * how many held deletes does that make no difference? May be UINT64_MAX. */
uint64_t delete_directories_matter_above(struct route_env *env);
/* The hash in the row of such a directory: that of null data. */
struct kv_hash delete_directory_hash(const struct route_env *env);
/* Is the delete of this row's key exempt if the key has children? `row` may be
 * NULL. */
bool delete_may_be_exempt(const struct route_env *env,
			  const struct state_row *row);
/* Call this instead of delete_count() for such a directory. */
void delete_count_exempt(struct route_env *env);

/* Inferred deletes that are to be carried out together. */
struct delete_load {
	uint64_t ours;	      /* of keys that are in the ledger */
	uint64_t directories; /* of them: see gone_directories.h */
	uint64_t foreign;     /* of others, which `delete: all` asks for */
	uint64_t keys;	      /* all keys in the ledger */
	uint64_t ignored;     /* of them: see delete_ignored_rows() */
	bool source_empty;
};

/* The rows that the source is empty in spite of: the keys that the target has
 * won, and the value at the prefix. */
uint64_t delete_ignored_rows(const struct state_list_counts *lists);

/* Must these deletes wait? Returns STATE_HOLD_NONE if not. Otherwise `reason`
 * says why, and what to do about it. */
enum state_hold_cause delete_must_wait(struct route_env *env,
				       const struct delete_load *load,
				       char *reason, size_t cap);

/* A watch has compared lists, and reports that so many keys are missing. Sets
 * env->fuse.tripped for them. */
void delete_judge_list(struct route_env *env, uint64_t missing);
/* The same for a source that has lost all keys, and has only its prefix's value
 * or the empty parents of skipped keys. Those are copied, so upkeep/held.c
 * could not tell later that the source was empty: the fuse remembers it at
 * once. */
void delete_judge_emptied(struct route_env *env, uint64_t ours,
			  uint64_t foreign);

/* Would the deletes wait if a reconcile found so many keys missing? */
bool delete_would_wait(const struct route_env *env, uint64_t missing);
/* Would they wait if all keys were lost, and one was created again? */
bool delete_can_hold_partial_loss(const struct route_env *env);
/* A list with changes up to `index` lacks too many keys. */
void delete_note_loss(struct route_env *env, uint64_t index, bool is_total);
/* Was the put at this index found together with such a loss? If its key was
 * lost too, the ways out of the hold offer the old value back. */
bool delete_came_with_loss(const struct route_env *env, uint64_t index);

/* A round has found so many keys missing. Returns the reason for their
 * deletes, which go or wait together. */
enum delete_why delete_judge_round(struct route_env *env, uint64_t missing);

/* Judges the deletes that a scan has found. True: they wait. `reason` is
 * set unless earlier deletes had tripped the fuse. */
bool delete_judge_scan(struct route_env *env, const struct delete_load *load,
		       char *reason, size_t cap);
/* Notes in the checkpoint why deletes wait. True: that has changed it. */
bool delete_remember(struct route_env *env, enum state_hold_cause cause);

/* In a pair: the delete of a revived key begins to wait (keys/revived.h). */
void delete_hold_revived(struct route_env *env);

/* Counts `n` more inferred deletes as allowed and not carried out yet. */
void delete_add_pending(struct route_env *env, uint64_t n);
/* No inferred delete is under way any more. */
void delete_clear_pending(struct route_env *env);

/* Call this when the checkpoint and the counts of the lists are loaded. */
void delete_loaded(struct route_env *env);
/* Could a reconcile delete copies whose keys were missing at the checkpoint
 * already? They are held, or were kept by an earlier `delete: never`. A replay
 * would not report those. */
bool delete_has_older(const struct route_env *env);
/* Notes whether the reconcile replaces a replay of a proven history. The fuse
 * then neither limits nor counts its deletes, and foreign keys stay. */
void delete_set_replaces_replay(struct route_env *env, bool replaces_replay);
/* Call these when a reconcile begins, and when it has ended. */
void delete_reconcile_begins(struct route_env *env);
void delete_reconcile_ends(struct route_env *env);

#endif /* KV_DELETES_H */

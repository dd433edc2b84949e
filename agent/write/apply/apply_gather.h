/* apply_gather.h: the commit of a batch while it is filled, item by item. */
#ifndef KV_APPLY_GATHER_H
#define KV_APPLY_GATHER_H

#include "agent/write/apply/apply_int.h"
#include "state/commit.h"

/* What the worker saves, and its results. It has its own arena, so that the
 * loop can go on using the batch's memory. */
struct apply_save {
	struct arena arena;
	struct state_commit commit;
	struct state_checkpoint cp;
	struct state_list_counts counts; /* after it */
	/* Not all of the batch is done: the checkpoint's index in the state
	 * stays as it is. */
	bool is_partial;
	bool keeps_tombstones; /* even those that the checkpoint has passed */
	/* See note_unnamed(): the greatest index of the items. */
	uint64_t unnamed_to;
	/* Keys that the reverse route has to read, and the intents of that in
	 * the state; NULL: none. */
	struct batch *rereads;
	int64_t reread_id;
	int64_t keep_id; /* of commit.keep_intents */
	/* Source keys that may have been hidden until now. The worker keeps
	 * those that were. */
	struct apply_revealed {
		struct slice source_key;
		bool is_key; /* else it is a mere parent, or gone */
	} *revealed;
	size_t n_revealed;
	/* How many of commit.close_intents are older ones. They come first. */
	size_t n_older;
	/* Until then the batch's own intents stay open; 0: they end now. */
	uint64_t open_until_ms;
};

/* ---- apply_gather.c */

/* Adds to the commit all that the items which are done have to save. */
void gather_batch(struct apply *a, struct state_commit *c);
/* Adds only the conflicts for which is_unsaved_conflict() holds. */
void gather_conflicts(struct apply *a, struct state_commit *c);

/* Is it a conflict that a write decides, and that is not in the conflict list
 * yet? */
static inline bool is_unsaved_conflict(const struct batch_item *it)
{
	return it->step == ITEM_WRITE && it->conflict &&
	       it->report != CONFLICT_SAVED;
}

/* ---- apply_intents.c */

/* Fills in the intents that end with this save, and those that it keeps. */
void gather_intents(struct apply *a, struct state_commit *c);
/* Fills in the writes that were refused or never sent. Their intents end even
 * if others of the batch stay open: if somebody changes the key in the same way
 * before the next start, that must not look like our write. `closed`: all
 * intents of the batch end anyway. */
void gather_undone(struct apply *a, struct state_commit *c, bool closed);
/* Is the batch stopped or given up, with intents that must stay open? */
bool intents_are_kept(const struct apply *a);
/* Until when do the batch's intents stay open? As long as a put that is guarded
 * by the key's absence may land, and until another batch has settled the keys
 * that it took over. 0: they end now. */
uint64_t intents_open_until(const struct apply *a, uint64_t now);
/* The commit is saved: notes in the env which intents are still open. */
void intents_note_saved(struct apply *a);

#endif /* KV_APPLY_GATHER_H */

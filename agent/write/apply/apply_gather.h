/* apply_gather.h: the commit of a batch while it is filled, item by item. */
#ifndef KV_APPLY_GATHER_H
#define KV_APPLY_GATHER_H

#include "agent/write/apply/apply_int.h"
#include "state/commit.h"

/* How many older intents, kept open for a while, one save ends at most. */
#define GATHER_OLDER 64

/* What the worker saves, and its results. It has its own arena, so that the
 * loop can go on using the batch's memory. */
struct apply_save {
	struct arena arena;
	struct state_commit commit;
	struct state_checkpoint cp;
	struct state_list_counts counts; /* after it */
	/* Not all of the batch is done: the checkpoint's index in the state
	 * stays as it is. */
	bool part;
	bool keeps_tombstones; /* even those that the checkpoint has passed */
	/* Nothing is saved but which writes were not carried out. */
	bool only_undone;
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
	} * revealed;
	size_t n_revealed;
	/* How many of commit.close_intents are older ones. They come first. */
	size_t n_older;
	/* Until then the batch's own intents stay open; 0: they end now. */
	uint64_t open_until_ms;
};

/* Room for the lists of the commit while they are filled. The commit has their
 * lengths. */
struct gather {
	struct state_row *rows;
	struct state_row *reverse_rows;
	struct state_conflict *conflicts;
	struct state_quarantined *quarantine;
	struct slice *unquarantine;
	struct slice *foreign;
	struct slice *unforeign;
	struct state_held *hold;
	struct slice *unhold;
	int64_t *intents;
	struct slice *rereads;
	struct state_deleted *deleted;
};

/* Adds the item's conflict to the conflict list. It is counted and logged once,
 * even if its save is tried again. */
void gather_conflict(struct apply *a, struct batch_item *it, struct gather *g,
		     struct state_commit *c);
/* Adds to the commit all that an item which is done has to save. */
void gather_item(struct apply *a, struct batch_item *it, struct gather *g,
		 struct state_commit *c);

#endif /* KV_APPLY_GATHER_H */

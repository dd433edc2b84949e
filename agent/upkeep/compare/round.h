/* round.h: one pass over source, target and ledger while the route follows. It
 * hands its findings to the owner in parts, so its memory stays flat.
 *
 *   LISTS     merge --> some keys do not match their rows: suspects
 *   CHECKS    are they sure? (suspects.h)
 *   FOREIGN   updates the list of foreign keys (read/foreign.h)
 *   COPIES    the stream rereads the keys that only need upkeep (reread.h)
 *   HAS_PART  until round_next()
 *
 * A key that is older than its row at the source ends the round with an error
 * (merge_witness.c). The listing also shows the source's parents, with their
 * ACLs and counters.
 *
 * Callbacks only wake the route. The owner then calls round_step(). */
#ifndef KV_UPKEEP_ROUND_H
#define KV_UPKEEP_ROUND_H

#include "agent/read/filter_log.h"
#include "agent/read/foreign.h"
#include "agent/upkeep/compare/suspects.h"

enum round_stage {
	ROUND_IDLE,
	ROUND_LISTS,
	ROUND_CHECKS,
	ROUND_FOREIGN,
	ROUND_COPIES,
	ROUND_HAS_PART,
	ROUND_INTERRUPTED /* it can continue after `place` */
};

struct round_finding {
	struct slice key, source_key;
	enum key_finding finding;
	enum state_difference_kind kind;
	bool was_empty; /* see containers_was_empty() */
};

struct round_params {
	bool with_values; /* also where names and versions prove equality */
	bool with_target;
	bool is_requested;  /* so it logs foreign keys, and deletes none */
	uint64_t part_keys; /* the most */
	/* For `has_old_copy`: the target had lost nothing at this index. */
	uint64_t intact_at;
	/* It continues an earlier one after this key, and so many keys. */
	struct slice after;
	uint64_t keys;
};

/* Fill it with zeros, and set the first two members. */
struct round {
	struct upkeep *u;
	struct filter_log *filters;
	struct upkeep *peer; /* see struct suspects; the owner may change it */
	struct round_params p;
	enum round_stage stage;
	/* The owner sets this if a reconcile will follow anyway. The round then
	 * only looks for signs of a restore. */
	bool only_lists;

	struct arena place_arena;
	struct slice place; /* the keys up to this one are done */
	uint64_t keys_at_place;
	bool is_whole; /* it has begun with the first key */

	struct merge *merge;
	struct scope_work listing; /* until the merge is closed */
	struct foreign *foreign;
	struct scope_work updating;
	struct suspects suspects;
	struct batch *upkeep; /* keys for the stream, or NULL */
	uint64_t handed;      /* see upkeep_is_reread() */

	/* The part. Its keys are in the arena. */
	struct arena arena;
	bool is_complete; /* it takes no more keys */
	bool is_last;
	uint64_t part_keys;
	struct slice
	    upto; /* its last key; empty: it has none, or is the last */
	bool can_continue; /* after `upto` */
	struct round_finding *found;
	size_t n_found, cap_found;

	/* Results. */
	struct kv_err err; /* why it is interrupted; KV_OK: by the owner */
	uint64_t keys;
	uint64_t bytes, wire_bytes; /* see merge_progress */
	uint64_t n_upkeep;
	uint64_t n_unchecked; /* suspects since `only_lists` */
	/* The target still has a copy from before p.intact_at, so it was not
	 * emptied. */
	bool has_old_copy;
	bool has_unlisted; /* see forecast_is_unlisted() */
};

/* It must be idle. */
void round_begin(struct round *round, const struct round_params *p);
/* Goes on as far as it can. */
void round_step(struct round *round);
/* The owner has taken a part that is not the last. */
void round_next(struct round *round);
/* Closes the listing, and gives up the present part. */
void round_interrupt(struct round *round);
/* After that, or an error. It must not be busy. */
void round_continue(struct round *round);
/* Is a request or a job under way, or the listing open? */
bool round_is_busy(const struct round *round);
/* About how many keys it has to compare in all; 0: not known. */
uint64_t round_total(const struct round *round);
/* Frees everything, also the results. It must not be busy. */
void round_clear(struct round *round);

#endif /* KV_UPKEEP_ROUND_H */

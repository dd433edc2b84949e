/* audit_pass.h: compares the source, or one directory of it, with the ledger
 * while the route follows, and has the stream copy what the watch has missed.
 *
 *   LISTS     merge --> some keys do not match their rows: suspects
 *   LOOKS_UP  their rows and list entries, as they are now
 *   WAITS     until the stream has passed what was read; then LOOKS_UP again
 *   READS     them at the source --+--> changed meanwhile: WAITS again
 *                                  `--> the same: missed
 *   COPIES    the stream reads both stores, and decides as usual (reread.h)
 *
 * A key whose ACL may have changed goes to the stream at once.
 *
 * A missed key was the same before and after the stream has passed it, so its
 * change is not on its way. The missed deletes are handed over together at the
 * end, because the fuse needs their number.
 *
 * Callbacks only wake the route. The owner then calls audit_pass_step(). */
#ifndef KV_UPKEEP_AUDIT_PASS_H
#define KV_UPKEEP_AUDIT_PASS_H

#include "agent/context/named.h"
#include "agent/read/filter_log.h"
#include "agent/upkeep/rights/missed.h"
#include "agent/upkeep/upkeep.h"

enum audit_stage {
	AUDIT_IDLE,
	AUDIT_LISTS,
	AUDIT_LOOKS_UP,
	AUDIT_WAITS,
	AUDIT_READS,
	AUDIT_COPIES,
	AUDIT_ENDS,	  /* the stream has the deletes */
	AUDIT_INTERRUPTED /* it can continue after `place` */
};

struct audit_suspect {
	struct slice key; /* see merge_item.item_key */
	struct slice source_key;
	struct sighting seen;
	struct missed_state state;
	/* Of the row when the key was listed. While the row keeps it, the
	 * stream has brought nothing. */
	uint64_t row_index;
};

/* How much a listing has read. */
struct audit_size {
	uint64_t keys;
	uint64_t skipped; /* znodes that are no keys */
	uint64_t key_bytes;
	uint64_t bytes; /* with those of the keys */
};

/* Fill it with zeros, and set the first two members. */
struct audit_pass {
	struct upkeep *u;
	struct filter_log *filters;
	enum audit_stage stage;
	struct slice dir; /* empty: the whole tree */
	bool with_target; /* it also finds copies whose ACL was changed */
	struct arena place_arena;
	struct slice place; /* the keys up to this one are done */
	bool has_advanced;  /* `place` has; the owner clears it */

	struct merge *merge;
	struct scope_work listing; /* until the merge is closed */
	bool is_listed;		   /* the merge has no more keys */

	/* The part of the keys that is being checked. */
	struct arena arena;
	struct audit_suspect *suspects;
	size_t n;
	uint64_t n_listed;
	struct slice upto; /* its last key, if a merge can begin after that */
	bool is_complete;  /* it takes no more keys */
	uint64_t read_at;  /* the stream has to pass this index */
	bool had_passed;   /* it had when the last lookup began */
	unsigned rounds;
	struct scope_job job;
	struct arena state_arena;
	struct kv_err job_err;
	struct named read;
	struct scope_work reading;
	struct batch *new_acls; /* keys whose ACL may have changed; or NULL */
	uint64_t handed;	/* see upkeep_is_reread() */

	/* Source keys whose deletes were missed. */
	struct arena deletes_arena;
	struct slice *deletes;
	size_t n_deletes;
	size_t deletes_at_place; /* of them, those up to `place` */

	/* Results. */
	struct kv_err err; /* why it is interrupted; KV_OK: by the owner */
	uint64_t missed;   /* changes; hidden keys do not count */
	bool has_unlisted; /* see forecast_is_unlisted() */
	struct audit_size size;
};

/* Starts a pass, and forgets the last one, which must not be busy. `dir` stays
 * the caller's. */
void audit_pass_begin(struct audit_pass *p, struct slice dir, bool with_target);
/* Goes on as far as it can. The pass is over when its stage is AUDIT_IDLE. */
void audit_pass_step(struct audit_pass *p);
/* Frees what the listing holds, and gives up the part that is being checked. */
void audit_pass_interrupt(struct audit_pass *p);
/* After that, or an error. It must not be busy. */
void audit_pass_continue(struct audit_pass *p);
/* Is a request or a job under way, or the merge open? */
bool audit_pass_is_busy(const struct audit_pass *p);
/* Frees everything, also the results. It must not be busy. */
void audit_pass_clear(struct audit_pass *p);

void audit_size_add(struct audit_size *size, const struct merge_progress *read);

#endif /* KV_UPKEEP_AUDIT_PASS_H */

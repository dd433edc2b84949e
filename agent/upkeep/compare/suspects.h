/* suspects.h: finds out whether keys that a listing has shown out of step with
 * their rows really are, while the route goes on writing.
 *
 *   LOOKS_UP  their rows, list entries and open writes, as they are now
 *   WAITS     until the stream has passed what was read; then LOOKS_UP again
 *   READS     them at both stores; then LOOKS_UP again
 *
 * A key is cleared as soon as its row moves, or a write of it is open: the
 * stream has it, and its guard meets whatever the target has. So a busy key
 * costs no request. A finding is sure if the key was the same before and after
 * the stream has passed it, and its row was the same before and after the read.
 *
 * Callbacks only wake the route. The owner then calls suspects_step(). */
#ifndef KV_UPKEEP_SUSPECTS_H
#define KV_UPKEEP_SUSPECTS_H

#include "agent/context/named.h"
#include "agent/upkeep/compare/finding.h"
#include "agent/upkeep/upkeep.h"
#include "state/ledger/stakes.h"

#define SUSPECTS_MAX 1000

struct suspect {
	struct slice key; /* see merge_item.item_key */
	struct slice source_key;
	struct state_row row; /* when the key was listed */
	struct key_view view; /* of the last read */
	size_t size;	      /* what its values probably take in a read */
	bool has_name;	      /* the target can be asked for it */
	bool is_being_read;
	unsigned reads;
	unsigned calm_reads; /* in a row */
	/* Of the last lookup. */
	struct key_state state;
	struct state_stakes stakes;
	bool has_open_write; /* of the reverse route */
	enum key_finding finding;
};

/* Fill it with zeros, and set `u`. */
struct suspects {
	struct upkeep *u;
	/* In a pair, the route that copies the target's changes; else NULL. */
	struct upkeep *peer;
	enum {
		SUSPECTS_NEW,
		SUSPECTS_LOOKS_UP,
		SUSPECTS_WAITS,
		SUSPECTS_READS
	} stage;
	struct arena arena;
	struct suspect *list;
	size_t n;
	size_t n_sure; /* those at the front */

	uint64_t source_at, target_at; /* the streams have to pass these */
	bool had_passed;	       /* when the last lookup began */
	struct scope_job job;
	struct state_others routes;
	int64_t reverse_route; /* or 0 */
	struct arena state_arena;
	struct kv_err job_err;
	struct named read[2]; /* source, target */
	struct scope_work reading[2];

	uint64_t bytes; /* that all reads have taken, about */
	struct kv_err err;
};

/* Empties the list. Nothing may be under way. */
void suspects_reset(struct suspects *s);
void suspects_add(struct suspects *s, const struct merge_item *item,
		  const struct key_view *view);
/* The listing that has shown them had reached this index of the source. */
void suspects_begin(struct suspects *s, uint64_t source_at);
/* True: only sure findings are left, or `err` is set. */
bool suspects_step(struct suspects *s);
bool suspects_are_busy(const struct suspects *s);
void suspects_cancel(struct suspects *s);
void suspects_clear(struct suspects *s);

#endif /* KV_UPKEEP_SUSPECTS_H */

/* held.h: deletes that wait for a person (agent/context/deletes.h).
 *
 * They are judged together: after a reconcile, when their number changes, and
 * from time to time, because the fuse also counts what was deleted within the
 * last hour. A job counts them in the state, and the fuse decides.
 *
 * If there are too many, the cause is saved and the route shows HELD, but keeps
 * following the source. Otherwise a page of them becomes a batch, and the rest
 * is judged again until none is left. */
#ifndef KV_UPKEEP_HELD_H
#define KV_UPKEEP_HELD_H

#include "agent/context/deletes.h"
#include "agent/context/named.h"
#include "agent/rules/advice/wait_reason.h"
#include "agent/rules/backoff.h"
#include "agent/upkeep/upkeep.h"

struct held {
	struct upkeep *u;
	struct apply *once; /* applies the deletes of a one-shot */
	bool source_empty;  /* the last scan found no key to mirror */

	enum wait_reason why;	      /* the route is HELD, or WAIT_NONE */
	char reason[KV_ERR_TEXT_MAX]; /* the same in words */
	bool keeps_doubt;	      /* see route_keep_doubt() */
	struct backoff backoff;
	struct scope_timer timer;
	/* How many waited when they were last judged. UINT64_MAX: judge them
	 * again, whatever their number. */
	uint64_t judged;
	bool unknown; /* some were saved, and have not been judged yet */

	struct scope_job job;
	uint32_t page_keys;	/* the most rows that the job reads */
	struct state_hold hold; /* the job saves it first, if `saves` */
	bool saves;
	/* If more keys than this are held, the job counts the directories among
	 * them, whose rows have this hash. */
	uint64_t directories_above;
	struct kv_hash directory_hash;
	/* Read by the job: all counts, and the first rows. */
	struct state_list_counts counts;
	uint64_t foreign;
	uint64_t directories;
	bool released; /* the rows are those that a person has released */
	struct state_orders orders; /* read when no such row is left */
	struct arena arena;
	struct state_held *rows;
	size_t n;
	struct kv_err err;

	/* Yielded keys, if only they can show that the
	 * source is not empty. They are read there by name. */
	struct state_row *yielded;
	size_t n_yielded;
	struct named read;
	struct scope_work reading;
};

void held_clear(struct held *h);
/* Notes why the route is HELD, and logs each hold once. */
void held_set(struct held *h, enum wait_reason why, const char *reason);
/* The route is not held any more. */
void held_end(struct held *h);
/* How long to wait before the cause is checked again. The time grows. */
uint64_t held_delay_ms(struct held *h);
/* Like delete_must_wait(), for keys whose absence a read by name has confirmed.
 * It works out load.source_empty itself. */
enum state_hold_cause held_cause(const struct held *h, struct delete_load load,
				 char *reason, size_t cap);

/* Judges the deletes of a route that begins to follow. For a one-shot, this is
 * the stage RELEASE; call it again when `once` has saved its batch. */
void held_begin(struct held *h);
/* Judges them if their number has changed. That number is known only when all
 * that the watch has read is saved, because a list of the source may add more.
 * True: the watch must read nothing more until the next call. */
bool held_maybe_judge(struct held *h);
/* Is a verdict on the deletes that wait, or their application, still to come?
 */
bool held_is_judging(const struct held *h);
/* Makes held_maybe_judge judge them in any case, as after a release. */
void held_judge_again(struct held *h);

#endif /* KV_UPKEEP_HELD_H */

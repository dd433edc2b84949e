/* doubt.h: must a route wait for a person before it writes anything?
 *
 *   cause       the route is in doubt when                it also ends when
 *   MARK        its target has taken over from a store    that mark no longer
 *               that may be its source under another name counts
 *   ROLLBACK    its source went back or was replaced,     a comparison finds
 *               under `rollback: hold`                    nothing to lose
 *   FIRST_COPY  the same before its first copy, or it has likewise
 *               no ledger to show that, under `strict`
 *
 *   doubt_judge --> a cause --> doubt_counted --> doubt_release
 *                                                       |
 *                          doubt_reconciled <-- a reconcile
 *
 * A release accepts one cause: that mark, or that history of the source.
 * `cutover --forget` counts as a release, too: the target's values may be the
 * primary's. These functions are pure; they change only the struct state_doubt.
 */
#ifndef KV_RULES_DOUBT_H
#define KV_RULES_DOUBT_H

#include "agent/rules/switch/mark.h"
#include "state/state.h"

/* What a check of both stores has found. */
struct doubt_facts {
	const struct mark *stranger; /* see struct marks */
	uint64_t forgotten;	     /* the same */
	bool releases_mark;	     /* the route releases that cause itself */
	bool has_run;		     /* it has a checkpoint */
	bool doubts_rollback;	     /* see ROLLBACK and FIRST_COPY above */
	const struct store_origin *source;
};

static inline bool doubt_is_of_source(const struct state_doubt *d)
{
	return d->cause == STATE_DOUBT_ROLLBACK ||
	       d->cause == STATE_DOUBT_FIRST_COPY;
}

static inline bool doubt_is_of_first_copy(const struct state_checkpoint *cp)
{
	return cp->doubt.cause == STATE_DOUBT_FIRST_COPY;
}

/* Lets the first copy begin. Unlike a release, this allows no deletes, and
 * causes no saves. */
void doubt_accept_first_copy(struct state_doubt *d);

/* Is the mark there, and not accepted? */
bool doubt_is_new_mark(const struct state_doubt *d, const struct mark *mark);

/* The cut row that is the cause, if one is. An agent that takes over the
 * journal may not have it in its own state file. */
struct mark doubt_cut_row(const struct state_doubt *d);

/* Sets d->cause. */
void doubt_judge(struct state_doubt *d, const struct doubt_facts *f);
/* A comparison has counted the keys that a reconcile would overwrite and
 * delete. Sets d->hold. */
void doubt_counted(struct state_doubt *d, uint64_t overwrites, uint64_t deletes,
		   uint64_t wall_ms);
void doubt_release(struct state_doubt *d);
/* A person has chosen to refill this history of the source. If the refill is
 * interrupted, equal keys do not show that its work is done. */
void doubt_begin_refill(struct state_doubt *d);
bool doubt_awaits_refill(const struct state_doubt *d);
/* Notes the history that a doubt of the source, and its release, are about. */
void doubt_note_source(struct state_doubt *d,
		       const struct store_origin *source);
/* Has a person agreed to so many deletes, by releasing the route? */
bool doubt_allows_deletes(const struct state_doubt *d, uint64_t n);
void doubt_reconciled(struct state_doubt *d);

#endif /* KV_RULES_DOUBT_H */

/* superseded.h: may a write destroy the target's value without saving it?
 *
 * Only if the value is superseded: the route wrote or adopted it, and the
 * source has since changed or deleted the key, within the same history and
 * without a hold. Whatever cannot be proved is not superseded.
 *
 * A key that was created again does not supersede its old copy either: it may
 * have been deleted by mistake, and the new value may be an application's
 * default. Copies of leased keys and of files come and go all the time, and
 * are exempt.
 *
 * These functions are pure.
 */
#ifndef KV_SUPERSEDED_H
#define KV_SUPERSEDED_H

#include "agent/rules/reconcile.h"

/* What the route as a whole contributes to the proof. */
struct superseded_route {
	/* The source is a folder. It has no history that could go back, so each
	 * of its changes counts. */
	bool has_no_history;
	bool never_deletes; /* `delete: never` */
	/* The route carries out the release of a doubt. */
	bool was_in_doubt;
	/* Its reconcile only replaces a replay, and no setting has changed. */
	bool replaces_replay;
	bool shares_target; /* other routes write the same keys */
	/* No delete waits for a person, or has been released by one. */
	bool holds_nothing;
};

/* A change that the watch has reported. */
struct superseded_change {
	bool is_delete;
	/* The rest is for a put. */
	uint64_t created;   /* as reconcile_in.source_created */
	bool repeats_value; /* it has the row's hash */
};

/* For a change of the source's present history, if the target has the value
 * that the row describes. */
bool superseded_by_change(struct superseded_route route,
			  const struct state_row *row,
			  struct superseded_change change);

/* For a key that the target has, and a verdict that writes it. */
bool superseded(struct superseded_route route, const struct reconcile_in *in,
		const struct reconcile_out *out);

/* Does the verdict delete the route's copy, or replace that of a key which was
 * created again? */
bool superseded_ends_copy(struct superseded_route route,
			  const struct reconcile_in *in,
			  const struct reconcile_out *out);

enum save_need {
	SAVE_NOT,
	/* The source has most likely superseded the value, but a mistaken
	 * delete, or a restore that left no trace, would look the same. It
	 * goes to the log of deleted values, and the write goes ahead even if
	 * that fails. */
	SAVE_ROUTINE,
	SAVE_REQUIRED,
	/* Required too: the source lost the key along with many others, and a
	 * client created it again before the route could hold its delete. */
	SAVE_LOST
};

/* For the same keys as superseded(). `may_be_lost`: a restore may have removed
 * the key from the source, even if it exists again. */
enum save_need superseded_save_need(struct superseded_route route,
				    const struct reconcile_in *in,
				    const struct reconcile_out *out,
				    bool may_be_lost);

#endif /* KV_SUPERSEDED_H */

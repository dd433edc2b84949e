/* superseded.h: may a write destroy the target's value without saving it?
 *
 * Only if the value is superseded: the route wrote or adopted it, and the
 * source has since changed or deleted the key, within the same history and
 * without a hold. Whatever cannot be proved is not superseded. These functions
 * are pure.
 */
#ifndef KV_SUPERSEDED_H
#define KV_SUPERSEDED_H

#include "agent/rules/reconcile.h"

/* What the route as a whole contributes to the proof. */
struct superseded_route {
	/* The source is a folder. It has no history that could go back, so each
	 * of its changes counts. */
	bool has_no_history;
	/* Rows of kind STALE are copies that `delete: never` has kept.
	 * Otherwise they may stand for a hold, or for an earlier history. */
	bool stale_is_kept;
	/* The route carries out the release of a doubt. */
	bool was_in_doubt;
};

/* For a change of the source's present history, if the target has the value
 * that the row describes. */
bool superseded_by_row(struct superseded_route route,
		       const struct state_row *row, bool is_delete);

/* For a key that the target has, and a verdict that writes it. */
bool superseded(struct superseded_route route, const struct reconcile_in *in,
		const struct reconcile_out *out);

enum save_need {
	SAVE_NOT,
	/* The source has most likely superseded the value, but a restore that
	 * left no trace would look the same. The write goes ahead even if the
	 * value cannot be saved. */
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

/* unfit.h: the values of the old store that the primary could not hold, because
 * of their size or their name. No application has deleted or replaced them at
 * the primary, so a rejoin must not do that at the old store.
 *
 * Two things show them: the primary's limits, and the state of the route that
 * ran before the failover. Only that state can tell a stale copy from a value
 * that an application has written. All keys are named as in the old store. */
#ifndef KV_UNFIT_H
#define KV_UNFIT_H

#include "agent/context/key_table.h"
#include "agent/read/merge/merge.h"

/* If it is all zero, it is empty. */
struct unfit {
	/* The keys whose values may be over a limit that only the server knows.
	 */
	struct slice *large;
	size_t n_large, cap_large;
	struct arena arena;

	struct key_table refused; /* the index of a quarantined value */
	/* For large and quarantined keys, what the route wrote last. */
	struct key_table copied_values; /* its hash */
	struct key_table copies;	/* its state_claim_hash() */

	const struct store *primary; /* valid while the pass runs */
};

void unfit_clear(struct unfit *u);

/* First, give it each key of the old store. */
void unfit_note(struct unfit *u, const struct store_pair *old);
/* Then, on the state's worker, read the state of the route `name`, if there is
 * one. `mapping` is that route's. */
int unfit_load(struct unfit *u, struct state *st, const char *name,
	       enum mapping_mode mapping, struct kv_err *err) KV_MUSTCHECK;
/* Call this before a rejoin's pass reads the primary. */
void unfit_set_primary(struct unfit *u, struct store *primary);

/* Did the route quarantine this very value? */
bool unfit_was_refused(const struct unfit *u, struct slice key, uint64_t index);
/* In a rejoin's pass, whose target is the old store: must the target's value
 * stay? */
bool unfit_stays(const struct unfit *u, const struct merge_item *item);

#endif /* KV_UNFIT_H */

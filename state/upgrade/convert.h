/* convert.h: the conversions that an old file and an old journal share. Their
 * texts and numbers are those that were stored, whatever the rest of the
 * program uses today. */
#ifndef KV_STATE_CONVERT_H
#define KV_STATE_CONVERT_H

#include "state/state_int.h"

/* The reason of a contested key, whose cause was STATE_CAUSE_NO_ROOM. */
#define OLD_CONTESTED_REASON                                                \
	"another client keeps changing this key at the target, so guarded " \
	"writes fail; stop that client, or exclude the key"

/* What a checkpoint had in another form. */
struct old_checkpoint {
	/* Adopted keys were checked for other clients' leases. */
	bool owners;
	/* An identity, "?IDENTITY@ADDRESS" if the store was replaced, or "??"
	 * if it was doubted. */
	const char *source, *target;
	const char *counters; /* "puts=1 deletes=2 ... example KEY" */
};

/* Completes `cp`, which has the other members already. The route's rows must be
 * converted. It may save former filters in the route's row. */
int convert_checkpoint(struct state *st, const char *name,
		       const struct old_checkpoint *old,
		       struct state_checkpoint *cp,
		       struct kv_err *err) KV_MUSTCHECK;

/* Gives a row of a base kind the kind that its numbers stood for. */
void convert_row(struct state_row *row);

/* Only its reason said what kind a delete was. */
enum state_deletion convert_deletion(const char *why);

/* Returns the present text of these filters, in the arena. */
const char *convert_filters(const char *stores, const char *filters,
			    struct arena *arena);

#endif /* KV_STATE_CONVERT_H */

/* stranded.h: decides which of the target's keys are listed because the
 * route leaves them out, although the user may expect them to be up to date or
 * gone.
 *
 * Such a "stranded" key is neither written nor deleted. Every comparison puts
 * it into the quarantine, and keeps its row, if it has one. So it is listed
 * until the cause has ended or the target lacks it, and is mirrored again
 * without a conflict. A following route asks the stores for it
 * (upkeep/rights/hidden.h). */
#ifndef KV_STRANDED_H
#define KV_STRANDED_H

#include "agent/read/merge/merge.h"

/* Sets `refused` and `cause` if the key is to be listed. The text is in the
 * arena. PRE: item->outside. */
void stranded_check(const struct merge_params *p, struct merge_item *item,
		    struct arena *arena);

/* Do the changes show that git has begun to ignore a file? Only a comparison
 * lists its keys. */
bool stranded_may_begin(const struct conf_route *conf,
			const struct store *source,
			const struct store_batch *batch);

/* Can the route have such keys at all? */
bool stranded_is_possible(const struct conf_route *conf,
			  const struct store *source);

#endif /* KV_STRANDED_H */

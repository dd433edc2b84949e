/* rejoin_flags.c: warns if a rejoin creates Consul keys without their Flags. */
#include "agent/context/dropped.h"
#include "agent/cutover/cutover_int.h"

enum cutover_result rejoin_check_flags(struct cutover *c)
{
	const struct adopt_replaced *found = &c->adopt->replaced;
	uint64_t created = found->created.n;
	bool may_need_them =
	    c->former.dropped.n > 0 || created >= found->at_both;

	if (created > 0 && may_need_them && dropped_lacks_flags(c->source)) {
		cutover_find(
		    c, FINDING_DROPPED, created,
		    "the primary has no Flags, so " DROPPED_FLAGS_ADVICE);
	}
	return CUTOVER_PROCEED;
}

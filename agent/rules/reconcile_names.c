/* reconcile_names.c: the words that a dry run prints for the verdicts. */
#include "agent/rules/reconcile.h"

const char *reconcile_verdict_name(enum reconcile_verdict v)
{
	static const char *const names[] = {[RECONCILE_NOTHING] = "nothing",
					    [RECONCILE_PUT] = "put",
					    [RECONCILE_DELETE] = "delete",
					    [RECONCILE_ADOPT] = "adopt",
					    [RECONCILE_FORGET] = "forget",
					    [RECONCILE_YIELD] = "yield",
					    [RECONCILE_KEEP] = "keep",
					    [RECONCILE_FOREIGN] = "foreign",
					    [RECONCILE_QUARANTINE] =
						"quarantine",
					    [RECONCILE_STOP] = "hold"};

	PRE((size_t)v < KV_COUNT(names));
	return names[v];
}

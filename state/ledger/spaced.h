/* spaced.h: keys that are evenly spaced over a ledger. */
#ifndef KV_STATE_SPACED_H
#define KV_STATE_SPACED_H

#include "state/ledger/ledger.h"

#define STATE_SPACED 16

/* Divides the OWNED rows without a lease, in the order of their keys, into
 * STATE_SPACED equal parts, and reads a row from about the middle of each. A
 * shorter ledger gives all such rows. The keys are in the arena. */
int state_ledger_spaced(struct state *st, int64_t route, struct arena *arena,
			struct state_row rows[STATE_SPACED], size_t *found,
			struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_SPACED_H */

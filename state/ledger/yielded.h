/* yielded.h: the rows of keys that were left to a client or to another route.
 */
#ifndef KV_STATE_YIELDED_H
#define KV_STATE_YIELDED_H

#include "state/ledger/ledger.h"

/* Like state_ledger_page, but reads only rows that are yielded. */
int state_yielded_page(struct state *st, int64_t route, struct slice after,
		       size_t limit, struct arena *arena,
		       struct state_row **rows, size_t *n,
		       struct kv_err *err) KV_MUSTCHECK;

/* The same for leased rows that are yielded or LEFT. It passes over the leased
 * rows, not over the whole ledger. */
int state_yielded_leased_page(struct state *st, int64_t route,
			      struct slice after, size_t limit,
			      struct arena *arena, struct state_row **rows,
			      size_t *n, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_YIELDED_H */

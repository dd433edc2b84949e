/* record_merge.h: what a replay keeps of the file that it replaces. */
#ifndef KV_STATE_RECORD_MERGE_H
#define KV_STATE_RECORD_MERGE_H

#include "state/record/record_code.h"

/* Adds the file's commands to those of a head. True: the file has a pause that
 * the journal lacks. */
bool merge_orders(const struct state_replay *in, const struct state_orders *own,
		  struct state_orders *head);

/* Call this when the segments are replayed, and before the rows that a base has
 * replaced are removed. `own` is what the file had before, or NULL. Sets
 * *has_claims if the ledger has claims that the journal lacks. */
int merge_ledger(struct state *st, const struct state_replay *in,
		 const struct state_stamp *was, const struct state_summary *own,
		 bool *has_claims, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STATE_RECORD_MERGE_H */

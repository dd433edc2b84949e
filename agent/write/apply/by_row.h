/* by_row.h: decides an item by the ledger's row, which is in `it->row`. Each
 * function sets the item's next step. */
#ifndef KV_BY_ROW_H
#define KV_BY_ROW_H

#include "agent/write/apply/batch.h"

/* Decides a change of the source, and sets `it->reason`. */
void by_row_decide(struct route_env *env, struct batch_item *it);

/* May the item's change stand for the source in the step READ? The source's
 * present value may belong to a later transaction, with which the watch will
 * report it. Ask only for an item that has its row. */
bool by_row_trusts_change(const struct route_env *env,
			  const struct batch_item *it);

/* The source was read by name, and lacks the key. Replaces `it->reason` unless
 * the delete is written next. */
void by_row_judge_absent(struct route_env *env, struct batch_item *it);

/* The target cannot have the source's newer value: the key is quarantined. The
 * target keeps our older value, and the row is marked as STALE. */
void by_row_quarantine(struct route_env *env, struct batch_item *it);

#endif /* KV_BY_ROW_H */

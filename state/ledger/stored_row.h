/* stored_row.h: a ledger row as the state file and the journal store it. Both
 * formats have only the base kinds, and show a special case by its numbers:
 *
 *   in memory    kind     source_index  version_a      version_b
 *   OVERRIDDEN   YIELDED  any           0              INT64_MAX
 *   CLAIM        STALE    0             0              0
 *   REVIVED      STALE    any           revived_index  INT64_MAX
 *
 * No store gives out these versions. */
#ifndef KV_STATE_STORED_ROW_H
#define KV_STATE_STORED_ROW_H

#include "state/ledger/ledger.h"

struct stored_row {
	struct slice key;
	enum state_row_kind kind; /* a base kind */
	uint64_t source_index;
	uint64_t version_a;
	uint64_t version_b;
	struct kv_hash hash;
	bool leased;
};

struct stored_row state_row_encode(const struct state_row *row);
struct state_row state_row_decode(const struct stored_row *stored);

#endif /* KV_STATE_STORED_ROW_H */

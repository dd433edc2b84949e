/* row_compare.h: compares a row of the ledger with the key that a store has.
 *
 * Within one history of a store, a key only gets newer. So every mirrored key
 * is a witness: if it is older than its row, the store went back. That holds
 * only if the key was read after the row was saved.
 *
 * These functions are pure. What follows from a finding is up to the caller. */
#ifndef KV_ROW_COMPARE_H
#define KV_ROW_COMPARE_H

#include "state/ledger/ledger.h"
#include "store/store.h"

/* Which part of a row describes the store. */
enum row_side {
	ROW_AT_SOURCE, /* its index */
	ROW_AT_TARGET, /* its version */
	/* Its version, which has no order: it is made of a file's time and
	 * content, and any client can set these. */
	ROW_AT_FOLDER
};

enum row_finding {
	ROW_UNKNOWN, /* the row is no witness, or the key cannot be read */
	ROW_MISSING,
	ROW_SAME,
	ROW_NEWER,
	ROW_OLDER
};

static inline enum row_side row_side_of_target(const struct store_caps *caps)
{
	return caps->local_indexes ? ROW_AT_FOLDER : ROW_AT_TARGET;
}

/* `row` may be NULL, and `pair` is if the store lacks the key. Its value is not
 * needed. */
enum row_finding row_compare(enum row_side side, const struct state_row *row,
			     const struct store_pair *pair);

/* Does the pair have the row's value and attributes? Its lease is ignored,
 * because the setting `leases` may have changed. */
bool row_has_content(const struct state_row *row,
		     const struct store_pair *pair);

/* Does the source have another value at the row's index than the one that was
 * copied? Then it has given out that index twice. The hashes cannot show this,
 * as they cover ACLs, which change without an index. The target's copy can.
 * Both pairs may be NULL; otherwise they need their values. */
bool row_index_is_reused(const struct state_row *row,
			 const struct store_pair *source,
			 const struct store_pair *target);

/* Should a watch that has reached `checkpoint` have reported the last change
 * of this source key? */
bool change_is_covered(const struct store_pair *pair, uint64_t checkpoint);

#endif /* KV_ROW_COMPARE_H */
